import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ctlOfTenant } from '../commands';
import { changesOf, rowsOf, textOf } from './limits';
import { balanceOf, growth, growthFactor, nearestFirst, rejectionsOf, sentence, type TenantUse } from './use';

const tenant = (name: string, use: Partial<TenantUse> = {}): TenantUse => ({
  id: 1, name, state: 'active', policy: 'default', kept_for: '30d', series: 50, samples_per_second: 1, bytes: 0, limits: { series: 100 }, ...use,
});
const exceeded = [{ limit: 'ingestion_rate', value: 1, samples_per_second: 1, since: '' }];

test('the nearest to a limit come first', () => {
  const list = [
    tenant('gone', { state: 'deleted', series: 99 }), tenant('free', { limits: {} }), tenant('half'), tenant('fast', { limits: { series: 100, samples_per_second: 1.1 } }),
    tenant('refused', { exceeded, series: 1 }),
  ];
  assert.deepEqual(nearestFirst(list).map(t => t.name), ['refused', 'fast', 'half', 'free', 'gone']);
  assert.equal(sentence(list), '1 tenant is over a limit, and 1 more is near one.');
  assert.equal(sentence(list.slice(0, 3)), 'No tenant is near a limit.');
  assert.equal(sentence([tenant('free', { limits: {} })]), 'No tenant has a limit of series or samples.');
  assert.equal(sentence([tenant('anonymous')], true), 'No limit is near.');
  assert.equal(sentence([tenant('a', { series: 80 }), tenant('b', { series: 120 })]), '2 tenants are near a limit.');
});

test('the growth of a day has a sign', () => {
  const texts = [undefined, 0, 50, 49, 20, 82].map(before => growth(tenant('a', { series_before: before })));
  assert.deepEqual(texts, ['', 'new', 'same', '+2 %', '+150 %', '−39 %']);
  assert.deepEqual([undefined, 100, 50, 25, 0].map(before => growthFactor(tenant('a', { series_before: before }))), [-1, 0.5, 1, 2, Infinity]);
});

test('only what differs is changed, and the command does the same', () => {
  const rows = rowsOf([{ name: 'ingestion_rate', value: 5, of: 'all' }, { name: 'drop_labels', value: ['a', 'b'], of: 'tenant' }, { name: 'max_query_duration', value: '30s', of: 'tenant' }]);
  assert.deepEqual(rows, [
    { name: 'max_global_series_per_user', own: '' }, { name: 'ingestion_rate', own: '', common: '5' },
    { name: 'drop_labels', own: '["a","b"]' }, { name: 'max_query_duration', own: '30s' },
  ]);
  const changes = changesOf(rows, { max_global_series_per_user: ' 100', ingestion_rate: '', drop_labels: "['a']", max_query_duration: '' }, 'request_rate=5 ');
  assert.deepEqual(changes, ['max_global_series_per_user=100', "drop_labels=['a']", 'max_query_duration=', 'request_rate=5']);
  assert.equal(ctlOfTenant('limits', "-it's", ...changes.slice(1, 3)), `quorate ctl tenants limits -- '-it'\\''s' 'drop_labels=['\\''a'\\'']' max_query_duration=`);
  assert.deepEqual(['true', '7', 'a: b', '1h30m'].map(textOf), ['"true"', '"7"', '"a: b"', '1h30m']);
});

const line = (outcome: string, reason: string, samples: number) => ({ outcome, reason, samples, samples_per_second: 2, last: '' });

test('only rejections with a reason are shown, and all of those', () => {
  assert.deepEqual(rejectionsOf(tenant('raised')), { rate: 0, reasons: [] });
  assert.deepEqual(rejectionsOf(tenant('both', { exceeded, losses: [line('rejected', 'labels', 9)] })), { rate: 3, reasons: ['too fast', 'labels'] });
});

test('the sum of a ledger has every outcome', () => {
  const lines = [line('copy', 'duplicate', 5), line('stored', 'new', 1000), line('stored', 'unchecked', 1), line('retry', 'unavailable', 2)];
  assert.equal(balanceOf(lines), 'Samples: 1,008 offered = 1,001 stored + 0 rejected + 5 already stored + 2 to be sent again.');
});
