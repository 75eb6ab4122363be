import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { ago } from './format';
import { correct, now } from './now';

const answered = (date?: string) => correct(new Response('', { headers: date ? { Date: date } : {} }));

test('the time is that of the last answer, not that of the browser', () => {
  mock.timers.enable({ apis: ['Date'], now: Date.parse('2026-12-23T05:10:00.900Z') });
  answered('Wed, 23 Dec 2026 05:10:00 GMT');
  assert.equal(now(), Date.now());
  answered('Wed, 23 Dec 2026 05:00:00 GMT');
  mock.timers.tick(2000);
  assert.equal(new Date(now()).toISOString(), '2026-12-23T05:00:02.500Z');
  answered();
  answered('yesterday');
  assert.equal(ago(Date.parse('2026-12-23T05:00:00Z')), '3 s ago');
  assert.equal(ago(Date.parse('2026-12-23T05:00:03Z')), '1 s ago');
  assert.equal(ago(Date.parse('2026-12-23T04:46:00Z')), '14 min ago');
  mock.timers.reset();
});
