import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bucketText, heatOf, ticksOf } from './buckets';
import type { Series } from './result';

const classic = (pod: string, counts: Record<string, number[]>): Series[] =>
  Object.entries(counts).map(([le, values]) => ({ metric: { le, pod }, samples: values.flatMap((value, second) => [second, value]) }));

const native = (...steps: [number | string, number | string, number][][]): Series => ({
  metric: {}, histograms: steps.map((buckets, second) => [second, { count: '', sum: '', buckets: buckets.map(([low, high, count]) => [0, `${low}`, `${high}`, `${count}`]) }]),
});

const cells = (...series: Series[]) => heatOf(series, [0, 1000]).columns.map(column => column.map(bucket => `${bucketText(bucket)}: ${bucket.count}`).join(', '));

test('a classic bucket has its own count, summed over all histograms', () => {
  assert.deepEqual(cells(...classic('a', { '+Inf': [10, 4], '10': [7, 4], '2.5': [1, 0] }), ...classic('b', { '2.5': [1], '10': [1], 'inf': [2] })),
    ['up to 2.5: 2, 2.5 to 10: 6, above 10: 4', '2.5 to 10: 4']);
});

test('equal bounds are added up, and falling counts and rounding errors are ignored', () => {
  assert.equal(cells(...classic('a', { '1': [2], '1.0': [3], '2': [4], '3': [5 + 1e-14], '+Inf': [6] }))[0], 'up to 1: 5, above 3: 1');
});

test('a missing bucket widens its neighbour, only at that step', () => {
  assert.deepEqual(cells(...classic('a', { '1': [1, 1], '2': [NaN, 2], '5': [4, 4] })), ['up to 1: 1, 1 to 5: 3', 'up to 1: 1, 1 to 2: 1, 2 to 5: 2']);
});

test('overlapping buckets become one cell', () => {
  assert.equal(cells(...classic('a', { '1': [1], '2': [2], '5': [3] }), ...classic('b', { '1': [1], '3': [2], '5': [3] }))[0], 'up to 1: 2, 1 to 5: 4');
  assert.deepEqual(cells(native([[1, 2, 1], [2, 4, 2], [4, 8, 3]], [[1, 2, 1]]), native([[1, 4, 10]])), ['1 to 4: 13, 4 to 8: 3', '1 to 2: 1']);
});

test('native buckets may be negative, zero or unbounded', () => {
  const series = native([[-2, -1, 1], ['-0', 0, 2], [1, 2, -3]], [['-Inf', -2, 4], [-1e-128, 1e-128, 5], [2, '+Inf', 6]]);
  assert.deepEqual(cells(series), ['-2 to -1: 1, 0: 2, 1 to 2: -3', 'up to -2: 4, 0: 5, above 2: 6']);
  assert.deepEqual([...ticksOf(heatOf([series], [0, 1000]).heights, 0.05).values()], ['-2', '-1', '0', '1', '2', '+Inf']);
});

test('classic buckets are equally high, and empty native buckets take space', () => {
  const heights = (...series: Series[]) => [...heatOf(series, [0]).heights.values()].map(height => Math.round(height * 100));
  assert.deepEqual(heights(...classic('a', { '1': [0], '2': [0], '90': [1], '+Inf': [1] })), [0, 25, 50, 75, 100]);
  assert.deepEqual(heights(native([[1, 2, 1], [512, 1024, 1]])), [0, 10, 90, 100]);
});

test('series that belong to no histogram are counted', () => {
  const empty: Series = { metric: {}, histograms: [[0, { count: '0', sum: '0' }]] };
  const { histograms, skipped, columns } = heatOf([{ metric: {}, samples: [0, 1] }, ...classic('a', { 'fast': [1], ' ': [1] }), empty], [0]);
  assert.deepEqual([histograms, skipped, columns], [1, 3, [[]]]);
});

test('a picture that may mislead says why', () => {
  const flaws = (...series: Series[]) => heatOf(series, [0]).flaws.map(text => text.split(/[,.]/)[0]);
  const sound = classic('a', { '1': [1], '+Inf': [2] });
  assert.deepEqual(flaws(...sound, ...classic('b', { '1': [3], '+Inf': [3 - 1e-14] })), []);
  assert.deepEqual(flaws(...sound, ...classic('b', { '2': [1], '+Inf': [2] })), ['The histograms have different bounds']);
  assert.deepEqual(flaws(...classic('a', { '1': [2], '2': [1] })), ['A histogram lacks the bucket le="+Inf"', 'Some counts fall as le rises']);
});
