import assert from 'node:assert/strict';
import { test } from 'node:test';
import { place } from '../address';
import { totalsOf, withParameters } from './cost';

test('the totals name unused metrics only if there are some', () => {
  const of = (metrics: number, bytes: number) => ({ metrics, bytes, series: 0, samples: 0 });
  assert.equal(totalsOf({ total: of(1, 10) }), '1 metric takes 10 B.');
  assert.equal(totalsOf({ total: of(3, 40), unused: of(2, 10) }), '3 metrics take 40 B; 2 are unused, with 10 B (25 %).');
  assert.equal(totalsOf({ total: of(3, 0), unused: of(1, 0) }), '3 metrics take 0 B; 1 is unused, with 0 B.');
  assert.equal(totalsOf({ days: 30, total: of(3, 0), unused: of(1, 0) }), '3 metrics take 0 B; 1 is unused for 30 days, with 0 B.');
});

test('a change of parameters keeps the others', () => {
  place.value = { page: 'metrics', query: new URLSearchParams('view=cost&keep=2d&without=a') };
  assert.equal(withParameters({ keep: '', without: ['b', 'c&d'] }), 'metrics?view=cost&without=b&without=c%26d');
});
