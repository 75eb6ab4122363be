import assert from 'node:assert/strict';
import { test } from 'node:test';
import { marksOf } from './marks';

test('marks are where problems began, in the order of time', () => {
  const event = (at: string, kind: string, text: string) => ({ at, kind, text });
  const events = [event('2026-12-23T05:00:02Z', 'begun', 'b'), event('2026-12-23T05:00:01Z', 'ended', 'a'), event('2026-12-23T05:00:00Z', 'begun', 'a')];
  assert.deepEqual(marksOf(events), [{ at: 1798002000000, text: 'a' }, { at: 1798002002000, text: 'b' }]);
});
