import assert from 'node:assert/strict';
import { test } from 'node:test';
import { linkOf, rangeText, type Running, senderText, sentence } from './queries';

const query = (seconds: number, more: Partial<Running> = {}): Running => ({
  id: 'a1', node: 'b', tenant: 'acme', query: 'up', start: '2026-12-23T04:00:00Z', end: '2026-12-23T05:00:00Z', step: 15, since: '2026-12-23T05:00:20Z', seconds, ...more,
});

test('the first sentence says whether a query takes long', () => {
  assert.equal(sentence([]), 'No query takes long');
  assert.equal(sentence([query(3), query(74)]), 'One query has run for 74 s');
  assert.equal(sentence([query(12), query(74)]), '2 queries take long, one for 74 s');
});

test('a sender has its client, token and address', () => {
  assert.equal(senderText(query(1, { from: 'curl', who: 'token report', address: '10.0.0.7:51744' })), 'curl, token report, 10.0.0.7:51744');
  assert.equal(senderText(query(1, { who: 'nobody', address: '10.0.0.7:51744' })), '10.0.0.7:51744');
  assert.equal(senderText(query(1, { from: 'rules' })), 'rules');
});

test('a range and its step are short', () => {
  assert.equal(rangeText(query(1)), '1h, 15s');
  assert.equal(rangeText(query(1, { start: '2026-11-23T04:59:59Z', step: 3600 })), '30d, 1h');
  assert.equal(rangeText(query(1, { start: '2026-12-23T05:00:00Z', step: 0 })), 'one moment');
});

test('a link shows the same query of the same tenant', () => {
  assert.equal(String(linkOf(query(1), 'acme')), 'g0.expr=up&g0.tab=0&g0.range_input=1h&tenant=acme');
  assert.equal(linkOf(query(1, { since: '2026-12-25T05:00:20Z' }), '')!.get('g0.end_input'), '2026-12-23 05:00:00');
  assert.equal(linkOf({ query: 'up', tenant: '', runs: 1, seconds: 1, longest: 1, samples: 1, failed: 0 }, '')!.get('g0.expr'), 'up');
  for (const text of ['export up', 'federate up', 'count series up', 'count series']) assert.equal(linkOf(query(1, { query: text }), ''), undefined);
  assert.equal(linkOf(query(1, { query: 'up + …' }), ''), undefined);
});
