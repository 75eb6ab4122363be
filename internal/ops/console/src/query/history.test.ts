import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseHistory, withQuery } from './history';

test('the history has the newest 100 queries, each once', () => {
  assert.deepEqual(withQuery(['a', 'b', 'c'], ' b\n'), ['b', 'a', 'c']);
  const full = Array.from({ length: 150 }, (_, i) => String(i)).reduce(withQuery, [] as string[]);
  assert.deepEqual([full.length, full[0], full.at(-1)], [100, '149', '50']);
});

test('a damaged history does not break the page', () => {
  for (const text of ['', '["a', 'null', '{}', '"a"']) assert.deepEqual(parseHistory(text), [], text);
  assert.deepEqual(parseHistory('["a", 1, null, {}]'), ['a']);
});
