// Takes the pictures of the manual, from a cluster with four tenants and 26 days of samples:
//
//   QUORATE=../../../../bin/quorate node pictures.mjs ../../../../docs/console
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { launch } from './browser.mjs';
import { startCluster } from './cluster.mjs';
import { writeHistograms } from './server.mjs';

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const to = process.argv[2] ?? '.';
const days = 26;

// Tenants with the number of their pods, and their limits.
const tenants = {
  checkout: { pods: 40, series: 420, rate: 500 },
  payments: { pods: 24, series: 400, rate: 500 },
  platform: { pods: 60, series: 2000, rate: 1000 },
  search: { pods: 12, series: 400, rate: 15 },
};
const paths = ['/cart', '/pay', '/orders/{id}'];

/** rate is how many requests a pod gets a second: most in the afternoon, few at weekends. */
function rate(pod, path, at) {
  const hour = at % DAY / DAY * 24;
  const weekend = [0, 6].includes(new Date(at).getUTCDay()) ? 0.5 : 1;
  return (20 + pod % 7 * 6) / (path + 1) * weekend * (1.3 + Math.sin((hour - 9) / 12 * Math.PI) + 0.08 * Math.sin(at / MINUTE / 7 + pod));
}

/** totals are the counters, which never fall. */
const totals = new Map();

/** linesOf has the samples of a tenant's pods in a time, as JSON lines. */
function linesOf(tenant, from, until, step) {
  const timestamps = [];
  for (let t = from; t < until; t += step) timestamps.push(t);
  const lines = [];
  for (let pod = 0; pod < tenants[tenant].pods; pod++) {
    paths.forEach((path, p) => {
      for (const [code, part] of [['200', 0.97], ['404', 0.02], ['500', 0.01]]) {
        const name = [tenant, path, code, pod].join();
        const values = timestamps.map(t => {
          totals.set(name, (totals.get(name) ?? 0) + Math.round(rate(pod, p, t) * part * step / 1000));
          return totals.get(name);
        });
        lines.push(JSON.stringify({ metric: { __name__: 'http_requests_total', code, path, pod: `api-${pod}` }, timestamps, values }));
      }
    });
  }
  return lines.join('\n');
}

async function post(url, { body, tenant } = {}) {
  const answer = await fetch(url, { method: 'POST', body, headers: tenant ? { 'X-Scope-OrgID': tenant } : {} });
  if (!answer.ok) throw new Error(`${url}: ${answer.status} ${await answer.text()}`);
}

const rules = `groups:
- name: requests
  interval: 5s
  query_offset: 0s
  rules:
  - {record: "pod:http_requests:rate5m", expr: "sum by (pod) (rate(http_requests_total[5m]))"}
  - {alert: ManyErrors, expr: "sum(rate(http_requests_total{code='500'}[5m])) > 1", annotations: {summary: "Requests fail with status 500.", runbook_url: "https://wiki.example/errors"}}
  - {alert: NoRequests, expr: "sum(rate(http_requests_total[5m])) == 0", for: 5m}
`;

const nodes = await startCluster('multi_tenancy: {enabled: true}\nalerting: {alert_relabel_configs: [{action: drop}]}', ', shards: 8');
const { base } = nodes[0];
const admin = base + 'api/v1/admin/';
const browser = await launch({ full: true });
try {
  const today = Math.floor(Date.now() / DAY) * DAY;
  for (const tenant of Object.keys(tenants)) {
    for (let day = today - days * DAY; day < today; day += DAY) {
      await post(base + 'api/v1/import', { tenant, body: linesOf(tenant, day, day + DAY, 10 * MINUTE) });
    }
    await post(base + 'config/v1/rules/requests.yml', { tenant, body: rules });
  }
  for (let day = today - days * DAY; day < today; day += DAY) await post(`${admin}seal?start=${day / 1000}`);
  for (const [tenant, { series, rate }] of Object.entries(tenants)) {
    await post(base + 'api/v1/import', { tenant, body: linesOf(tenant, Math.max(today, Date.now() - 190 * MINUTE), Date.now(), 30_000) });
    await post(`${admin}tenants/limits?tenant=${tenant}&limit=max_global_series_per_user=${series}&limit=ingestion_rate=${rate}`);
  }
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, deviceScaleFactor: 1 });
  const page = await context.newPage();
  await page.goto(base + 'ui/query');
  await page.evaluate(() => localStorage.setItem('quorate-tenant', 'checkout'));
  const fresh = setInterval(() => { // somebody goes on to write and to ask
    const now = Date.now();
    for (const tenant of Object.keys(tenants)) {
      post(base + 'api/v1/import', { tenant, body: linesOf(tenant, now - 5000, now, 5000) }).catch(() => {});
      fetch(base + 'api/v1/query_range?' + new URLSearchParams({ query: 'sum by (path) (rate(http_requests_total[5m]))', start: (now - 10 * DAY) / 1000, end: now / 1000, step: 3600 }), {
        headers: { 'X-Scope-OrgID': tenant, 'User-Agent': 'Grafana/12.3.0' },
      }).then(answer => answer.text()).catch(() => {});
    }
  }, 5000);
  const take = async (name, path, height = 1000) => {
    await page.goto(base + 'ui/' + path);
    await page.waitForLoadState('networkidle');
    await pause(1500);
    await page.setViewportSize({ width: 1280, height });
    await page.screenshot({ path: join(to, name + '.png'), clip: { x: 0, y: 0, width: 1280, height: Math.min(height, await page.evaluate(() => document.documentElement.scrollHeight)) } });
  };
  await pause(Number(process.env.WATCH ?? 5) * MINUTE); // the overview needs a past
  await take('query', 'query?g0.expr=' + encodeURIComponent('sum by (pod) (rate(http_requests_total{path="/pay"}[5m]))') + '&g0.range_input=3h');
  await take('metrics', 'metrics?metric=http_requests_total&label=pod', 800);
  await take('tenants', 'tenants', 500);
  await take('queries', 'queries', 900);
  await take('alerts', 'alerts?show=all', 700);
  const { data: sets } = await (await fetch(admin + 'cluster/sets')).json();
  await take('cluster', 'cluster?set=' + sets.findLast(set => set.state === 'sealed').set);
  await writeHistograms(base, 'gateway');
  await take('heatmap', 'query?g0.expr=sum(rate(native_seconds[1m]))&g0.display_mode=heatmap&tenant=gateway', 600);
  nodes[2].freeze();
  await pause(15_000);
  await take('overview', '');
  clearInterval(fresh);
} finally {
  await browser.close();
  await Promise.all(nodes.map(node => node.stop()));
}
