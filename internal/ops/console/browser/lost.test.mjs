// Queries on a cluster that has really lost nodes.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch, opened } from './browser.mjs';
import { startCluster } from './cluster.mjs';
import { send } from './server.mjs';
import { until } from './wait.mjs';

let browser;

before(async () => { browser = await launch(); });
after(() => browser?.close());

const series = 300;

/** filled starts three nodes, and returns them when the first can read all series. */
async function filled(t, replicas) {
  const nodes = await startCluster('', ', shards: 6', replicas);
  t.after(() => Promise.all(nodes.map(node => node.crash().then(node.stop))));
  const now = Date.now();
  const lines = Array.from({ length: series }, (_, i) => `up{pod="${i}"} 1 ${now}`);
  await until('the samples', () => send(nodes[0], lines).then(() => true, () => false));
  await until('the samples on the first node', async () => {
    const { data } = await (await fetch(nodes[0].base + 'api/v1/query?query=count(up)&consistency=stale')).json();
    return data?.result[0]?.value[1] === String(series);
  });
  return nodes;
}

const counting = node => node.base + 'ui/query?g0.expr=count(up)&g0.tab=1';

async function runNext(page) {
  await page.locator('.cm-content').fill('sum(up)');
  await page.getByRole('button', { name: 'Run', exact: true }).click();
  await page.waitForURL(/expr=sum/);
}

test('without a majority, the nearest replica is read on request, but not for the next query', async t => {
  const [left, ...lost] = await filled(t, 3);
  await Promise.all(lost.map(node => node.crash()));
  await until('queries to fail', async () => (await fetch(left.base + 'api/v1/query?query=count(up)')).status === 503);
  const page = await opened(t, browser, counting(left));
  await page.getByRole('button', { name: 'Read what the nearest replica has' }).click();
  await page.getByRole('cell', { name: String(series), exact: true }).waitFor();
  await page.getByText('stale_read').waitFor();
  await runNext(page);
  assert.doesNotMatch(page.url(), /stale/);
});

test('lost shards are left out on request, but not from the next query', async t => {
  const [left, lost] = await filled(t, 1);
  await lost.crash();
  const page = await opened(t, browser, counting(left));
  await page.getByRole('button', { name: 'Leave out what cannot be read' }).click();
  await page.getByText('partial_answer').waitFor();
  const count = Number(await page.locator('.value').innerText());
  assert.ok(count > 0 && count < series, `${count} series`);
  await runNext(page);
  assert.doesNotMatch(page.url(), /partial/);
});
