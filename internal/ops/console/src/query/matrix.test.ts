import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMatrix } from './matrix';
import type { Series } from './result';

const odd = { values: '"values":[[1,"2"]]', samples: ']]\\' };
const histograms = [[1, { count: '1', sum: '2', buckets: [[0, '1', '2', '1']] }]];
const answer = {
  status: 'success',
  data: { resultType: 'matrix', result: [{ metric: odd, values: [[1.5, '-1e-7'], [2, 'NaN'], [3, '+Inf']] }, { metric: {}, histograms }, { metric: {}, values: [[-4, '5']], histograms }] },
  warnings: ['"values":[[ is text here'],
};

test('samples become numbers, and all else stays, however the answer is spaced', () => {
  for (const text of [JSON.stringify(answer), JSON.stringify(answer, null, 1)]) {
    const { data, warnings } = parseMatrix(text) as { data: { result: Series[] }; warnings: string[] };
    assert.deepEqual(data.result.map(s => [s.metric, s.samples, s.histograms]), [[odd, [1.5, -1e-7, 2, NaN, 3, Infinity], undefined], [{}, undefined, histograms], [{}, [-4, 5], histograms]]);
    assert.deepEqual(warnings, answer.warnings);
  }
  assert.deepEqual(parseMatrix('{"status":"error","error":"no"}'), { status: 'error', error: 'no' });
});

test('an answer that is cut off anywhere is refused', () => {
  const text = JSON.stringify(answer);
  for (let end = 0; end < text.length; end++) assert.throws(() => parseMatrix(text.slice(0, end)), SyntaxError);
});
