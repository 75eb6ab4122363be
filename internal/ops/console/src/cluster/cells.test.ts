import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Bucket, ReplicaSet } from './answers';
import { describe, layout, sizesOf, troublesOf } from './cells';

const day = (n: number) => new Date(Date.UTC(2026, 11, n)).toISOString();
const bucket = (id: number, sets = 1): Bucket => ({ bucket: id, policy: 'default', start: day(id), end: day(id + 1), state: 'open', sets, sealed: 0, overlays: 0, samples: 0 });
const set = (id: number, state: string, more: Partial<ReplicaSet> = {}): ReplicaSet => ({ set: id, bucket: id, shard: 0, start: day(id), end: day(id + 1), state, members: ['1@n1', '2@n2'], broken: null, ...more });

test('a cell says what is the matter with its set', () => {
  const sets = [
    set(1, 'sealed', { bytes: 2048, checked_at: day(2) }), set(2, 'disputed'), set(3, 'sealed', { members: ['1@n1', '2@gone'], base: 77 }),
    set(4, 'open', { broken: ['1@n1: no disk'], change: 'adds 5@n3', lag: { 2: 412 } }), set(5, 'open', { lag: { 2: 3 } }), set(6, 'sealed', { differing: [2] }), set(90, 'open', { bucket: 1, base: 1 }),
  ];
  const now = Date.parse(day(4)) + 1;
  const silent = new Set(['gone']);
  const laid = layout([6, 5, 4, 3, 2, 1].map(id => bucket(id)), sets, silent, now);
  assert.deepEqual(laid.cells.map(c => [c.mark, c.short, c.late, c.behind, describe(c, silent, now)]), [
    ['sealed', false, true, 0, 'Set 1, 2026-12-01, shard 0: sealed on n1, n2, takes late samples, 2.0 KiB, checked 2 days ago'],
    ['differs', false, false, 0, 'Set 2, 2026-12-02, shard 0: disputed on n1, n2'],
    ['sealed', true, false, 0, 'Set 3, 2026-12-03, shard 0: sealed on n1, gone, gone does not answer'],
    ['open', true, false, 412, 'Set 4, 2026-12-04, shard 0: open on n1, n2, broken: 1@n1: no disk, a follower is 412 entries behind, adds 5@n3'],
    ['planned', false, false, 0, 'Set 5, 2026-12-05, shard 0: planned on n1, n2'],
    ['differs', false, false, 0, 'Set 6, 2026-12-06, shard 0: sealed on n1, n2, 1 replica differs'],
  ]);
  assert.deepEqual(laid.columns.map(c => c.when), ['past', 'past', 'past', 'today', 'ahead', 'ahead']);
});

test('a cell stands for several sets where there are too many, and shows the worst', () => {
  const buckets = Array.from({ length: 202 }, (_, i) => bucket(i + 1, 128));
  const sets = buckets.flatMap(({ bucket: id }) => Array.from({ length: 128 }, (_, shard) => set(id * 128 + shard, 'sealed', { bucket: id, shard, bytes: 1, differing: id === 200 && shard === 3 ? [1] : undefined })));
  const laid = layout(buckets, sets, new Set(), Date.parse(day(201)) + 1);
  assert.equal(laid.rows.length, 64);
  assert.equal(laid.shards, 2);
  assert.equal(laid.cells.length <= 4000, true);
  assert.equal(laid.sets, 202 * 128);
  assert.equal(laid.cells.reduce((sum, cell) => sum + 1 + cell.others.length, 0), 202 * 128);
  assert.deepEqual(laid.cells.filter(c => c.mark === 'differs').map(c => [c.set.set, c.others.length]), [[200 * 128 + 3, 7]]);
  assert.deepEqual(laid.columns.slice(-3).map(c => [c.when, c.buckets.length, c.bytes]), [['past', 4, 512], ['today', 1, 128], ['ahead', 1, 128]]);
});

test('the shade of a cell says whether its shard is even, or how long ago it was checked', () => {
  const sizes = [100, 100, 210, 50, 0];
  const sets = sizes.map((size, shard) => set(shard, 'sealed', { bucket: 1, shard, bytes: size, checked_at: day(8 - 2 * shard) }));
  const levels = (view: 'size' | 'checked') => layout([bucket(1, 6)], [...sets, set(9, 'sealed', { bucket: 1, shard: 5 })], new Set(), Date.parse(day(8)), view).cells.map(c => c.level);
  assert.deepEqual(levels('size'), [3, 3, 5, 1, 1, 0]);
  assert.deepEqual(levels('checked'), [1, 2, 3, 5, 5, 0]);
});

test('no trouble is hidden: in another policy, in late samples, or as a replica that is gone', () => {
  const buckets = [{ ...bucket(1), replicas: 3 }, bucket(2), { ...bucket(3), replicas: 3, state: 'dropping' }, { ...bucket(4), policy: 'year' }];
  const sets = [set(1, 'sealed'), set(2, 'sealed'), set(90, 'disputed', { bucket: 2, base: 2 }), set(3, 'sealed'), set(4, 'open', { broken: ['1@n1: no disk'] })];
  const silent = new Set<string>();
  assert.deepEqual(troublesOf(buckets, sets, silent), { differ: 1, short: 2, policies: ['default', 'year'] });
  assert.equal(troublesOf(buckets, sets, new Set(['n2'])).short, 4);
  const { cells } = layout(buckets.slice(0, 3), sets, silent, Date.parse(day(9)));
  assert.deepEqual(cells.map(c => [c.set.set, c.mark, c.short]), [[1, 'sealed', true], [90, 'differs', false], [3, 'sealed', false]]);
  assert.equal(describe(cells[0]!, silent, 0), 'Set 1, 2026-12-01, shard 0: sealed on n1, n2, 1 replica is missing');
});

test('a cold set is marked, and takes no disk space', () => {
  const sets = [set(1, 'sealed', { cold: true, bytes: 1024 }), set(2, 'sealed', { bytes: 100 })];
  const { cells } = layout([bucket(1), bucket(2)], sets, new Set(), Date.parse(day(9)));
  assert.deepEqual(cells.map(c => c.cold), [true, false]);
  assert.equal(describe(cells[0]!, new Set(), 0), 'Set 1, 2026-12-01, shard 0: sealed on n1, n2, cold, 1.0 KiB');
  assert.deepEqual(sizesOf(sets), { disks: 200, cold: 1024 });
});

test('a cell of several sets is cold if all of them are', () => {
  const sets = Array.from({ length: 128 }, (_, shard) => set(shard + 1, 'sealed', { bucket: 1, shard, cold: shard < 3 }));
  const { cells } = layout([bucket(1, 128)], sets, new Set(), Date.parse(day(9)));
  assert.deepEqual(cells.slice(0, 3).map(c => c.cold), [true, false, false]);
});
