import assert from 'node:assert/strict';
import { test } from 'node:test';
import { growth, isLarge } from './growth';
import { entriesOf } from './names';

test('growth has a sign or a word', () => {
  for (const [now, before, text] of [[141, 100, '+41 %'], [100, 100, ''], [99, 100, ''], [1001, 1000, ''], [5, 0, 'new'], [1200, 100, '× 12'], [5, undefined, '']] as const) {
    assert.equal(growth(now, before), text);
  }
});

test('growth is large if it matters among all series', () => {
  assert.equal(isLarge(1410, 1000, 10_000), true);
  assert.equal(isLarge(1410, 1000, 1_000_000), false);
  assert.equal(isLarge(1100, 1000, 2000), false);
  assert.equal(isLarge(9, 1, 10), false);
  assert.equal(isLarge(500, 0, 1000), true);
  assert.equal(isLarge(500, undefined, 1000), false);
});

test('a value has the number of the day before, if that is known', () => {
  const count = (values: [string, number][]) => ({ headStats: { numSeries: 0 }, labelValueCountByLabelName: [], values: values.map(([value, series]) => ({ value, series })) });
  assert.deepEqual(entriesOf({ ...count([['a', 3], ['b', 2]]), before: count([['a', 1]]) }), [{ name: 'a', series: 3, before: 1 }, { name: 'b', series: 2, before: undefined }]);
  assert.deepEqual(entriesOf(count([['a', 3]])), [{ name: 'a', series: 3, before: undefined }]);
});
