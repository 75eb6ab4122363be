import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Shape, stack } from './stack';

const line = (...values: (number | null)[]): Shape => ({ values, smallest: Math.min(...values.map(Number)), largest: Math.max(...values.map(Number)) });

test('gaps and hidden lines add nothing to a stack', () => {
  const [first, , last] = stack([line(1, null, 3), line(50, 50, 50), line(10, 10, null)], [true, false, true]);
  assert.deepEqual(first!.values, [1, null, 3]);
  assert.deepEqual(last, { values: [11, 10, null], base: [1, 0, 3], smallest: 0, largest: 11 });
});

test('negative values stack downwards', () => {
  const shapes = stack([line(5, 5), line(-1, 2), line(-3, 0)], [true, true, true]);
  assert.deepEqual(shapes.map(shape => shape.values), [[5, 5], [-1, 7], [-4, 0]]);
  assert.equal(shapes[2]!.smallest, -4);
});
