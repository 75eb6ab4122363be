import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbersOf } from './numbers';

const numbers = (...names: string[]) => numbersOf(names.map((name, i) => ({ name, number: i + 1 }))).map(([, number]) => number);

test('a node is shown by the number in its name', () => {
  assert.deepEqual(numbers('node-1', 'node-3', 'node-2'), [1, 3, 2]);
  assert.deepEqual(numbers('quorate-0', 'db0010.eu1.example.org'), [0, 10]);
  assert.deepEqual(numbers('node-2', 'node-1', 'node-2'), [2, 1, 2]); // one has lost its disk
});

test("the cluster's numbers are shown if names do not tell the nodes apart", () => {
  assert.deepEqual(numbers('node-7', 'spare'), [1, 2]);
  assert.deepEqual(numbers('east-7', 'west-7'), [1, 2]);
  assert.deepEqual(numbers('node-7', 'node-48213'), [1, 2]);
});
