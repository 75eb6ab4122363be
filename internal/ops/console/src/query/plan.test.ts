import assert from 'node:assert/strict';
import { test } from 'node:test';
import { linesOf } from './plan';

test('a plan is listed from its root down, with what is special about each part', () => {
  const part = { seconds: 0.0123, series: 2000, samples: 0 };
  const lines = linesOf({
    ...part, name: '/', inputs: [
      { ...part, name: 'abs', inputs: [{ ...part, name: 'a', samples: 1440000, narrowedBy: ['ns', 'pod'] }] },
      { ...part, name: 'b', fallback: 'native_histograms' },
    ],
  });
  assert.deepEqual(lines.map(line => [line.depth, line.name]), [[0, '/'], [1, 'abs'], [2, 'a'], [1, 'b']]);
  assert.deepEqual(lines[2]!.numbers, ['12.3 ms', '2,000', '1,440,000']);
  assert.deepEqual(lines.map(line => line.note.split(/: | of /)[1] ?? ''), ['', '', 'ns, pod', 'native histograms']);
});
