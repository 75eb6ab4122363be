import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare } from './compare';

const sum = (replica: number, applied_index: number, checksum: string, error?: string) => ({ replica, node: '', applied_index, checksum, error });

test('checksums of the same entries are compared', () => {
  const verdicts = (...list: ReturnType<typeof sum>[]) => [...compare(list).values()];
  assert.deepEqual(verdicts(sum(1, 7, 'a'), sum(2, 7, 'b'), sum(3, 7, 'a')), ['equal', 'differs', 'equal']);
  assert.deepEqual(verdicts(sum(1, 7, 'a'), sum(2, 7, 'b')), ['differs', 'differs']);
  assert.deepEqual(verdicts(sum(1, 7, 'a'), sum(2, 8, 'b'), sum(3, 7, 'a')), ['equal', 'elsewhere', 'equal']);
  assert.deepEqual(verdicts(sum(1, 7, 'a'), sum(2, 8, 'b'), sum(3, 0, '', 'no answer')), ['elsewhere', 'elsewhere', 'unknown']);
  assert.deepEqual(verdicts(), []);
});
