import assert from 'node:assert/strict';
import { test } from 'node:test';
import { idsOf } from './panels';
import { newPanel } from './view';

const panels = (text: string) => [...text].map(expr => ({ ...newPanel, expr }));

test('a panel keeps its id while others come and go', () => {
  const ids = idsOf(panels('abc'), [], []);
  assert.equal(new Set(ids).size, 3);
  const [a, b, c] = ids;
  assert.deepEqual(idsOf(panels('bc'), panels('abc'), ids), [b, c]);
  assert.deepEqual(idsOf(panels('ac'), panels('abc'), ids), [a, c]);
  assert.deepEqual(idsOf(panels('axc'), panels('abc'), ids), ids);
  const [first, ...rest] = idsOf(panels('abc'), panels('bc'), [b!, c!]);
  assert.deepEqual(rest, [b, c]);
  assert.equal(ids.includes(first!), false);
  assert.equal(new Set(idsOf(panels('aaaa'), panels('aaa'), ids)).size, 4);
});
