import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Alert, entriesOf, type Rule, verdictOf } from './alerts';

const rule = (name: string, more: Partial<Rule>): Rule => ({ name, query: 'up', type: 'alerting', health: 'ok', state: 'inactive', ...more });

test('what fires comes first, then what cannot be evaluated', () => {
  const groups = [{
    name: 'g', file: 'f', interval: 60, rules: [
      rule('quiet', {}), rule('new', { health: 'unknown', state: 'unknown' }), rule('recorded', { type: 'recording', state: undefined }), rule('pending', { state: 'pending' }),
      rule('broken', { health: 'err', lastError: 'many-to-many' }), rule('firing', { state: 'firing', health: 'err' }),
    ],
  }];
  assert.deepEqual(entriesOf(groups).map(e => [e.rule.name, e.status]), [
    ['firing', 'firing'], ['broken', 'broken'], ['pending', 'pending'], ['new', 'waiting'], ['quiet', 'quiet'], ['recorded', 'recording'],
  ]);
});

test('the title says no more than is known', () => {
  const alert = (state: Alert['state']): Alert => ({ labels: {}, annotations: {}, state, value: '1' });
  const fires = rule('fires', { state: 'firing', alerts: [alert('firing'), alert('firing'), alert('pending')] });
  const of = (rules: Rule[], partial = false) => {
    const { title, rules: text } = verdictOf(entriesOf([{ name: 'g', file: 'f', interval: 60, rules }]), 1, partial);
    return [title, text];
  };
  assert.deepEqual(of([rule('quiet', {})]), ['No alert fires', '1 rule in 1 group']);
  assert.deepEqual(of([fires]), ['2 alerts fire', '1 rule in 1 group; 1 fires']);
  assert.deepEqual(of([fires], true), ['At least 2 alerts fire', 'At least 1 rule in 1 group; 1 fires']);
  assert.deepEqual(of([rule('quiet', {})], true), ['No alert is known to fire', 'At least 1 rule in 1 group']);
  assert.deepEqual(of([rule('new', { health: 'unknown' })]), ['No alert is known to fire', '1 rule in 1 group; 1 not evaluated yet']);
});
