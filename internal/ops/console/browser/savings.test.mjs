// Cost and use of metrics, the settings that save, and senders who see only some series. The tests
// really apply the lines that the console shows. With PICTURES=DIR, they keep pictures there.
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, test } from 'node:test';
import { assertFits, gone, launch, violations, visit } from './browser.mjs';
import { ask, writeCosts, writeSeries } from './costs.mjs';
import { start, writeHistograms } from './server.mjs';
import { daily, until } from './wait.mjs';

const dir = mkdtempSync(join(tmpdir(), 'console-savings-'));
const tenantsFile = join(dir, 'tenants.yml');

let browser;
let server;

before(async () => { browser = await launch(); });

beforeEach(daily(async () => {
  await server?.stop();
  writeFileSync(tenantsFile, 'tenants: {}');
  server = await start(`multi_tenancy: {enabled: true, tenants_file: ${tenantsFile}}`);
  await writeCosts(server.base);
}));

after(async () => {
  await browser?.close();
  await server?.stop();
  rmSync(dir, { recursive: true });
});

/** paste runs a line in a shell, in which ctl reaches the server. */
function paste(line) {
  return execSync(`quorate() { command "\${QUORATE:-quorate}" "$@" --url=${server.admin}; }; ${line}`, { cwd: dir, encoding: 'utf8', stdio: 'pipe' });
}

const costsOf = parameters => `${server.base}ui/metrics?${new URLSearchParams({ view: 'cost', ...parameters })}`;
const line = (page, hasText) => page.locator('.savings > div:not([inert]) .copy code', { hasText }).first().textContent();

async function valueOf(tenant, query) {
  const { result } = await ask(`${server.base}api/v1/query?${new URLSearchParams({ query })}`, tenant);
  return Number(result[0]?.value[1] ?? 0);
}

/** inspect checks a page on a phone, and in both colours. */
async function inspect(page, name) {
  for (const [width, colorScheme] of [[390, 'light'], [1280, 'dark'], [1280, 'light']]) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, `${name}-${colorScheme}-${width}.png`), fullPage: true });
    await assertFits(page);
    if (width === 390 || colorScheme === 'dark') assert.deepEqual(await violations(page), []);
  }
}

test('an admin sorts the metrics of all tenants, and sees who uses one', () => visit(browser, server.base + 'ui/metrics', async page => {
  const lists = names => until(names, async () => (await page.locator('tbody a').allInnerTexts()).join(' ').replaceAll('_total', '') === names);
  await page.getByRole('link', { name: 'Cost and use of all' }).click();
  await lists('orders index_reads cache_lookups searches refunds');
  await page.getByText(/3 are unused.*counted since \d{4}-/).waitFor();
  await page.getByRole('link', { name: 'orders_total' }).click();
  for (const name of [/customer 120 unused/, /status 2 group/, /Orders today/, /NoOrders/]) await page.getByRole('row', { name }).waitFor();
  assert.match(await page.locator('.savings li').innerText(), /Orders this month.*\nLooks back 30d, and would get 1w/);
  await page.getByText(/^Saves \d/).waitFor();
  await inspect(page, 'savings');
  await page.getByRole('link', { name: 'customer' }).click();
  await page.getByRole('button', { name: /^customer-0 / }).waitFor();
  if (process.env.PICTURES) await page.screenshot({ path: join(process.env.PICTURES, 'series.png') });
  await page.getByRole('link', { name: 'Its cost and use' }).click();
  await page.getByRole('link', { name: 'All metrics' }).click();
  await page.getByRole('link', { name: 'refunds_total' }).waitFor();
  await inspect(page, 'costs');
  await page.getByRole('button', { name: 'Last query' }).click();
  await lists('index_reads cache_lookups refunds searches orders');
  await page.getByRole('button', { name: 'This tenant' }).click();
  await page.getByLabel('Only unused').check();
  await lists('cache_lookups refunds');
  await page.getByRole('button', { name: '30 days' }).click();
  await page.getByText(/2 are unused for 30 days/).waitFor();
  await page.getByLabel('Find metrics').fill('FUND');
  await lists('refunds');
}));

for (const tenant of ['by-command', 'by-file']) {
  test(`a metric with an odd name is kept for less long and dropped, ${tenant}`, async () => {
    const metric = `größe.<b> "it's" $HOME \\d`;
    const similar = metric.replace('.', 'x');
    const samples = (name, labels = '') => valueOf(tenant, `sum(count_over_time({${JSON.stringify(name)},${labels}}[20d]))`);
    const settings = async () => JSON.stringify(await ask(`${server.admin}api/v1/admin/describe/tenant?tenant=${tenant}`, tenant));
    await writeSeries(server.base, tenant, [{ __name__: metric }, { __name__: similar }, { __name__: 'short' }]);
    paste(`quorate ctl retention add --tenant=${tenant} short:3d`);
    paste(`quorate ctl tenants limits ${tenant} ingestion_rate=2000000 'metric_relabel_configs=[{action: drop, source_labels: [__name__], regex: noise}]'`);
    await visit(browser, costsOf({ tenant, metric }), async page => {
      const apply = async (text, stored) => {
        if (tenant === 'by-command') return paste(await line(page, new RegExp(`^quorate.*${text}`)));
        writeFileSync(tenantsFile, await line(page, new RegExp(`^tenants:[^]*${text}`)));
        await ask(server.admin + '-/reload', tenant, { method: 'POST' });
        await until('the file to apply', async () => stored.test(await settings()));
      };
      await page.getByLabel('Keep for').fill('5d');
      await page.keyboard.press('Enter');
      await page.getByText('300 samples of 1 series').waitFor();
      assert.equal(await samples(metric), 321);
      await apply(':5d', /:5d/);
      assert.deepEqual([await samples(metric), await samples(similar), await samples('short')], [21, 321, 21]);
      await page.getByRole('button', { name: 'Drop' }).click();
      await apply('metric_relabel_configs', /metric_relabel_configs.*HOME/);
    });
    await writeSeries(server.base, tenant, [metric, similar, 'noise'].map(name => ({ __name__: name, later: 'yes' })));
    assert.deepEqual(await Promise.all([metric, similar, 'noise'].map(name => samples(name, 'later="yes"'))), [0, 321, 0]);
    assert.match(await settings(), /2000000/);
  });
}

test('recording rules and a short retention replace a label', () => visit(browser, costsOf({ tenant: 'checkout', metric: 'orders_total' }), async page => {
  const record = async offset => {
    const command = await line(page, /^curl/);
    writeFileSync(join(dir, command.split('@')[1]), (await line(page, /^groups:/)).replace('rules:', `interval: 1s\n    query_offset: ${offset}\n    rules:`));
    paste(command + ' --fail');
  };
  await page.getByRole('button', { name: 'Remove labels' }).click();
  await page.getByLabel('Type').selectOption('gauge');
  await line(page, 'count without (customer)');
  await page.getByLabel('Type').selectOption('counter');
  await line(page, 'rate(orders_total');
  await page.getByText('120 series of the last day become 4').waitFor();
  await inspect(page, 'rules');
  await record('12m'); // into the samples, however long the earlier tests took
  assert.ok(paste('quorate ctl metrics savings orders_total --tenant=checkout --without=customer').includes(await line(page, /^groups:/)));
  paste(await line(page, /^quorate/));
  assert.equal(await valueOf('checkout', 'max(count_over_time(orders_total[20d]))'), 21);
  await until('recorded rates', async () => await valueOf('checkout', 'count(without_customer:orders_total:rate5m)') === 4);

  await writeHistograms(server.base, 'gateway');
  for (const metric of ['classic_seconds_bucket', 'native_seconds']) {
    await page.goto(costsOf({ tenant: 'gateway', metric, change: 'aggregate', without: 'pod' }));
    await record('1m');
    await until('a recorded median', async () => Math.abs(await valueOf('gateway', `histogram_quantile(0.5, without_pod:${metric}:rate5m)`) - 0.1) < 0.03);
  }
}));

test('the page Tenants shows retention filters, and edits lists of rules', async () => {
  paste(`quorate ctl retention add --tenant=search '{namespace="garden"}:3d' '{__name__=~"slo:.*"}:2y'`);
  paste(`quorate ctl tenants limits search 'blocked_queries=[{pattern: "count(up)", reason: "too slow"}]' 'limits_per_label_set=[{label_set: {namespace: shop}, limits: {max_series: 500}}]'`);
  await visit(browser, server.base + 'ui/tenants', async page => {
    await page.getByRole('button', { name: /2 filters.*search/ }).click();
    assert.match(await page.getByRole('dialog').innerText(), /garden"}\s+3d\s+{__name__=~"slo:\.\*"}\s+2y\s+All other series/);
    paste(await page.locator('.copy code').innerText());
    await inspect(page, 'filters');
    await page.keyboard.press('Escape');
    await gone(page.locator('dialog'));
    await page.getByRole('button', { name: /Limits .*search/ }).click();
    const field = page.getByRole('textbox', { name: 'limits_per_label_set' });
    await field.fill((await field.inputValue()).replace('500', '700'));
    await inspect(page, 'limits');
    await page.getByRole('button', { name: 'Change the limits' }).click();
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
  });
  assert.match(paste('quorate ctl tenants limits search'), /too slow[^]*700/);
});

/** useConfined uses all that a sender is offered who sees only the namespace shop. */
async function useConfined(page) {
  await page.getByText('You see only series that match {namespace="shop"}.').waitFor();
  assert.deepEqual(await page.locator('#pages a').allInnerTexts(), ['Query', 'Metrics']);
  await page.getByRole('button', { name: 'refunds_total' }).click();
  await page.getByRole('img', { name: /^4 series/ }).waitFor();
  await page.getByRole('link', { name: 'Metrics' }).click();
  await page.getByLabel('Find metrics').fill('refund');
  await page.waitForURL(/find=/);
  await page.getByRole('button', { name: /^refunds_total/ }).click();
  await page.getByRole('button', { name: /^namespace 1/ }).waitFor();
  await page.getByRole('button', { name: 'Cost and use' }).click();
  await page.getByRole('link', { name: 'refunds_total' }).click();
  await page.getByRole('row', { name: 'pod 4' }).waitFor();
  assert.doesNotMatch(await page.locator('main').innerText(), /Savings|Panels|unused/);
}

test('a token with a selector is offered only what works', async () => {
  const token = paste(`quorate ctl tokens create shop --scopes=read --tenant=checkout --selector='{namespace="shop"}'`).trim();
  await visit(browser, server.base + 'ui/', async page => {
    await useConfined(page);
    await inspect(page, 'confined');
    await page.goto(server.base + 'ui/alerts');
    await page.getByText('It is about all series, and you see only some.').waitFor();
  }, { token });
});

test('so is a sender behind a proxy that adds a filter', () => visit(browser, server.base + 'ui/query', async page => {
  await page.waitForLoadState('networkidle');
  await page.route(() => true, (route, asked) => {
    const url = new URL(asked.url());
    url.searchParams.append('extra_label', 'namespace=shop');
    return route.continue({ url: url.href });
  });
  await page.goto(server.base + 'ui/?tenant=checkout');
  await useConfined(page);
}));
