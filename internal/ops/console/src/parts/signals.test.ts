import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dayBefore, lacking } from './signals';

const hour = (h: number, of: number[]) => ({ start: new Date(h * 3_600_000).toISOString(), step: 3600, series: { written: of } });

test('the line of the day before is that of the same time of day', () => {
  const late = dayBefore(hour(51, [9, 9, 9]), hour(24, [0, 1, 2, 3, 4, 5, 6]));
  assert.deepEqual(late.written, [3, 4, 5]);
  assert.deepEqual(dayBefore(hour(47, [9, 9, 9]), hour(24, [0, 1, 2])).written, [null, 0, 1]);
});

test('sums that lack a node say so, and are no measure for the next day', () => {
  const whole = hour(24, [1, 2, 3]);
  const restarted = { ...whole, partial_until: hour(26, []).start };
  const away = { ...whole, missing: ['n3'] };
  assert.deepEqual([whole, restarted, away].map(lacking), ['', 'Before 02:00, the figures lack nodes that have started since.', 'These lines leave out what n3 measured.']);
  assert.deepEqual([restarted, away].map(earlier => dayBefore(hour(48, [9, 9, 9]), earlier).written), [[null, null, 3], [null, null, null]]);
});
