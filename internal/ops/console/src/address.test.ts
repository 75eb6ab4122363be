import assert from 'node:assert/strict';
import { test } from 'node:test';
import { place, placeOf, to } from './address';

test('a page is the last part of the path, below any prefix', () => {
  for (const [url, page] of [['http://a/ui/', ''], ['http://a/ui/query?g0.expr=a/b', 'query'], ['https://a/some/where/ui/cluster', 'cluster']] as const) {
    assert.equal(placeOf(new URL(url)).page, page);
  }
});

test('addresses are relative', () => {
  assert.equal(to(''), './');
  assert.equal(to('query', { 'g0.expr': 'up{a="b&c"}' }), 'query?g0.expr=up%7Ba%3D%22b%26c%22%7D');
});

test('a link keeps the tenant unless it names one', () => {
  place.value = placeOf(new URL('http://a/ui/metrics?metric=up&tenant=globex'));
  assert.deepEqual([to(''), to('query', { 'g0.expr': 'up' }), to('metrics', { tenant: 'acme' })], ['./?tenant=globex', 'query?g0.expr=up&tenant=globex', 'metrics?tenant=acme']);
});
