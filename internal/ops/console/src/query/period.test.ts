import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { HOUR } from '../format';
import { type Period, withEnd, withStart } from './period';

const at = (hour: number) => Date.UTC(2026, 11, 23, hour);
const last = (hours: number): Period => ({ range: hours * HOUR, end: undefined });
const between = (from: number, to: number): Period => ({ range: (to - from) * HOUR, end: at(to) });

test('a typed start or end changes the range', () => {
  mock.timers.enable({ apis: ['Date'], now: at(12) + 400 });
  for (const [before, change, text, after] of [
    [last(1), withStart, 'now - 6h', last(6)],
    [last(1), withStart, '08:00', between(8, 12)],
    [between(4, 6), withStart, 'now-9h', between(3, 6)],
    [between(4, 6), withStart, '06:00', between(6, 8)],
    [last(1), withEnd, 'now-2h', between(9, 10)],
    [between(4, 6), withEnd, '09:00', between(4, 9)],
    [between(4, 6), withEnd, '04:00', between(2, 4)],
    [between(4, 6), withEnd, 'now', last(2)],
  ] as const) assert.deepEqual(change(before, text, false), after, text);
  mock.timers.reset();
});

test('a text that is not a time changes nothing', () => {
  for (const text of ['yesterday', 'now-60', 'now-1M', 'now-999999y', '2026-02-30', '8000000000000000']) {
    assert.deepEqual([withStart(last(1), text, false), withEnd(last(1), text, false)], [undefined, undefined], text);
  }
});
