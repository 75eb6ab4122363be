import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addNewest, common, dotsOf, linesOf, parseValue, rowsOf, type Series, telling } from './result';

test('lines have a value for each step, the largest first', () => {
  const lines = linesOf([
    { metric: { a: 'small' }, samples: [0, 1, 30, 3] },
    { metric: { a: 'large' }, samples: [0, 5, 150, 7] },
    { metric: { a: 'histogram' }, histograms: [[0, { count: '1', sum: '2' }]] },
  ], [0, 15, 30, 45, 60, 75, 90].map(s => s * 1000));
  assert.deepEqual(lines.map(l => [l.metric.a, l.values, l.last, l.mean, l.largest, l.until]), [
    ['large', [5, null, null, null, null, null, null], 5, 5, 5, 0],
    ['small', [1, null, 3, null, null, null, null], 3, 2, 3, 30_000],
  ]);
});

test('the last value is the real one, also where the chart has a gap', () => {
  const of = (...texts: string[]) => linesOf([{ metric: {}, samples: texts.flatMap((text, i) => [i, parseValue(text)]) }], texts.map((_, i) => i * 1000))[0]!;
  const [mixed, infinite, undefinedRatio] = [of('4', '-Inf', '2', 'NaN', '+Inf'), of('+Inf', '+Inf'), of('1', 'NaN', 'NaN', 'NaN', 'NaN')];
  assert.deepEqual([mixed.values, mixed.last, mixed.mean, mixed.largest, mixed.smallest], [[4, null, 2, null, null], Infinity, 3, 4, 2]);
  assert.deepEqual([infinite.last, Number.isFinite(infinite.mean), Number.isFinite(infinite.largest)], [Infinity, false, false]);
  assert.deepEqual([undefinedRatio.last, undefinedRatio.until], [NaN, undefined]);
});

test('what is too short for a line is drawn as dots', () => {
  const times = Array.from({ length: 10 }, (_, i) => i * 1000);
  const dots = (...steps: number[]) => dotsOf(linesOf([{ metric: {}, samples: steps.flatMap(i => [i, 0]) }], times)[0]!);
  assert.deepEqual(dots(8, 9), [8, 9]);
  assert.deepEqual(dots(0, 2, 3, 4, 5, 7, 9), [0, 7, 9]);
  assert.deepEqual(dots(0, 1, 2, 3, 4, 5, 6, 7, 8, 9), []);
});

test('the newest moment is added to the steps before it', () => {
  const series: Series[] = [{ metric: { a: '1' }, samples: [0, 1, 60, 2] }, { metric: { a: 'gone' }, samples: [0, 9] }];
  addNewest({ resultType: 'matrix', result: series }, { resultType: 'vector', result: [{ metric: { a: 'new' }, value: [70.5, '4'] }, { metric: { a: '1' }, value: [70.5, '3'] }] });
  assert.deepEqual(linesOf(series, [0, 60_000, 70_500]).map(l => [l.metric.a, l.values, l.last]), [['gone', [9, null, null], 9], ['new', [null, null, 4], 4], ['1', [1, 2, 3], 3]]);
  const constant: Series[] = [{ metric: {}, samples: [0, 1] }];
  addNewest({ resultType: 'matrix', result: constant }, { resultType: 'scalar', result: [1, '1'] });
  assert.deepEqual(constant, [{ metric: {}, samples: [0, 1, 1, 1] }]);
});

test('labels that all have stand once, the most telling come first', () => {
  const metrics = [{ env: 'p', pod: 'a', code: '1' }, { env: 'p', pod: 'b', code: '2' }, { env: 'p', pod: 'c', code: '1' }];
  assert.deepEqual(common(metrics), { env: 'p' });
  assert.deepEqual(common(metrics.slice(0, 1)), {});
  assert.deepEqual(telling(metrics), ['pod', 'code', 'env']);
});

test('a table shows every type of result', () => {
  assert.deepEqual(rowsOf({ resultType: 'scalar', result: [1, '2'] }), [{ id: 0, metric: {}, text: '2', value: 2 }]);
  const texts = (series: object) => rowsOf({ resultType: 'vector', result: [{ metric: {}, ...series }] }).map(r => r.text);
  assert.deepEqual(texts({ value: [1, '-Inf'] }), ['-Inf']);
  assert.deepEqual(texts({ histogram: [1, { count: '3', sum: '4.5' }] }), ['histogram: count 3, sum 4.5']);
  assert.deepEqual(texts({ values: [[1, '2'], [3, '4']] }), ['2 @1\n4 @3']);
  assert.deepEqual(texts({ values: Array.from({ length: 22 }, (_, i) => [i, '0']) })[0]!.split('\n').at(-1), 'and 2 more');
});
