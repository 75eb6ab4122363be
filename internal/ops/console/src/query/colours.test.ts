import assert from 'node:assert/strict';
import { test } from 'node:test';
import { colourOf, slotsOf } from './colours';

test('each series has its own colour', () => {
  assert.equal(new Set(Array.from({ length: 1000 }, (_, i) => colourOf(i))).size, 1000);
});

test('a series keeps its colour while others come and go', () => {
  const before = slotsOf(['a', 'b', 'c'], new Map());
  assert.deepEqual(Object.fromEntries(slotsOf(['d', 'c', 'e', 'a'], before)), { a: 0, d: 1, c: 2, e: 3 });
});
