import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answering, isEmpty, type Node, type Problem, silent } from '../cluster/answers';
import { known, lastOf, line } from '../parts/signals';
import { sender } from '../tenant';
import { describeLink, linkOf, verdict } from './overview';

const problem = (level: Problem['level'], id = level as string): Problem => ({ id, level, what: '', effect: '', todo: '', since: '', nodes: ['n1'] });

test('the first sentence is about what is most urgent', () => {
  const want: [Problem['level'][], string][] = [
    [[], 'Everything is all right.'],
    [['mending'], 'Everything works. 1 thing is being repaired.'],
    [['attention', 'attention', 'mending'], 'Samples are written and read. 2 things need you.'],
    [['broken', 'attention'], '1 thing does not work.'],
  ];
  for (const [levels, text] of want) assert.equal(verdict(levels.map(l => problem(l))).text, text);
});

test('nothing is promised while the status does not know', () => {
  for (const id of ['unheard/n1/0', 'electing', 'unopened/default']) {
    assert.equal(verdict([problem('attention'), problem('mending', id)]).text, 'It is not known yet whether everything works.');
  }
  assert.equal(verdict([problem('broken'), problem('mending', 'electing')]).kind, 'bad');
});

test('a broken link has a direction', () => {
  assert.equal(describeLink({ from: 'n1', to: 'n2', fault: 'large_requests_lost', bypassed: true }), 'n1 → n2: large requests lost (bypassed)');
  assert.equal(describeLink({ from: 'n2', to: 'n1', fault: 'no_answer' }), 'n2 → n1: no answer');
});

test('a tenant near its limit is not mended', () => {
  assert.equal(verdict([problem('mending', 'near/7')]).text, 'Everything works. A tenant is near a limit.');
  assert.equal(verdict([problem('mending', 'near/7'), problem('mending')]).text, 'Everything works. 1 thing is being repaired.');
});

test('who sees only some tenants reads about those, and whether the cluster works', () => {
  assert.equal(verdict([], false).text, 'The cluster works, and you are within your limits.');
  assert.equal(verdict([problem('attention', 'excess/1/ingestion_rate')], false).text, '1 thing needs you.');
  assert.equal(verdict([problem('broken', 'cluster'), problem('attention')], false).kind, 'bad');
});

test('nodes that do not answer are known by their problems, or nobody knows them', () => {
  const node = (name: string, heard: string, state = 'active') => ({ name, heard, state }) as Node;
  const nodes = [node('n1', '2m ago'), node('n2', '1s ago'), node('n0', '', 'removed')];
  const blind = nodes.map(n => ({ ...n, heard: 'unknown' }));
  const away = [problem('attention', 'silent/n1/0'), problem('attention', 'clock/n2/0')];
  const want: [Problem[] | undefined, Node[], string][] = [
    [[], nodes, '2 of 2 nodes answer.'],
    [away, nodes, '1 of 2 nodes answer.'],
    [[], [node('n1', '1s ago')], '1 of 1 node answers.'],
    [[], blind, 'Nobody knows which nodes answer.'],
    [[problem('broken', 'metadata'), ...away], blind, '1 of 2 nodes answer.'],
    [undefined, nodes, 'Nobody knows which nodes answer.'],
  ];
  for (const [problems, list, text] of want) assert.equal(answering(list, silent(problems, list)), text);
});

test('a cluster is empty only if that is certain', () => {
  const bucket = { bucket: 1, policy: '', start: '', end: '', state: '', sets: 2, sealed: 0, overlays: 0 };
  assert.equal(isEmpty([{ ...bucket, samples: 0 }]), true);
  assert.equal(isEmpty([{ ...bucket, samples: 0 }, { ...bucket, samples: null }]), false);
});

test('a line has a gap where nothing is known', () => {
  assert.equal(line([1, 2, null, 0], 4, 2), 'M0.0 17.0L200.0 2.0M600.0 32.0');
  assert.equal(lastOf([1, 2, null]), 2);
  assert.equal(lastOf([1, null, null, null]), undefined);
});

test('the time before a server knows anything is left out', () => {
  const values = (unknown: number, count: number) => [...Array(unknown).fill(null), ...Array(count - unknown).fill(1)];
  const of = (...series: (number | null)[][]) => known({ start: '2026-12-01T00:00:00.000Z', step: 30, series: Object.fromEntries(series.entries()) });
  assert.equal(of(values(0, 360), values(360, 360)).start, '2026-12-01T00:00:00.000Z');
  const short = of(values(300, 360), values(310, 360));
  assert.deepEqual([short.start, short.series[0]!.length, short.series[1]!.indexOf(1)], ['2026-12-01T02:30:00.000Z', 60, 10]);
  assert.equal(of(values(359, 360)).series[0]!.length, 20);
});

test('a problem with a limit leads to the limits of its tenant, or else to its metrics', () => {
  const full = { ...problem('attention', 'excess/1/x'), tenant: 'acme' };
  const who = { user: '', may: ['query', 'admin'], all_tenants: true, tenants: [], header: 'X-Scope-OrgID' };
  sender.value = who;
  assert.deepEqual(linkOf(full), { text: 'See its metrics', address: 'metrics?tenant=acme' });
  sender.value = { ...who, admin_api: true };
  assert.deepEqual(linkOf(full), { text: 'Change the limit', address: 'tenants?limits=acme' });
  assert.equal(linkOf({ ...full, id: 'near/1' })!.text, 'Change the limit');
  sender.value = undefined;
});

test('a problem leads to the page that explains it, if the sender may see that', () => {
  const problems = [
    ...['rules/1', 'loss/1/labels', 'retention/filters/1', 'retention/rules/1', 'retention/unconfirmed/1'].map(id => ({ ...problem('attention', id), tenant: 'acme' })),
    ...['alerts/own', 'silent/n1/0', 'archive/late', 'certificate/peer/n1'].map(id => problem('attention', id)),
  ];
  const addresses = (...may: string[]) => {
    sender.value = { user: '', may, all_tenants: true, tenants: [], header: 'X-Scope-OrgID' };
    return problems.map(p => linkOf(p)?.address ?? '');
  };
  assert.deepEqual(addresses('query', 'admin'), ['alerts?tenant=acme', 'tenants?ledger=acme', 'tenants?filters=acme', 'alerts?tenant=acme', 'tenants?find=acme', 'alerts', 'cluster?node=n1', 'cluster', '']);
  assert.deepEqual(addresses('query'), ['alerts?tenant=acme', '', '', 'alerts?tenant=acme', '', 'alerts', '', '', '']);
  sender.value = undefined;
});
