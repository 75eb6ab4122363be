// The links of notifications, as somebody opens them who is paged.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { launch, visit } from './browser.mjs';
import { start } from './server.mjs';
import { until } from './wait.mjs';

const prefix = '/tools/quorate/';
const tenant = "it's(a)*.b!";
const selector = 'tide{at="<img src=x> &tenant=other#50%+ü"}';
const expr = selector + ' + 1 > 5';

let browser;

before(async () => { browser = await launch(); });
after(() => browser?.close());

/** paged starts a server below a path of a proxy, which is its Alertmanager too, and returns its first alert. */
async function paged(t, settings, named = { 'X-Scope-OrgID': tenant }) {
  let server;
  let alert;
  const proxy = createServer(async (asked, answer) => {
    if (asked.url === '/api/v2/alerts') {
      [alert] = await json(asked);
      return answer.end();
    }
    if (!asked.url.startsWith(prefix)) return answer.writeHead(404).end();
    const passed = request(server.base + asked.url.slice(prefix.length), { method: asked.method, headers: asked.headers });
    passed.on('response', got => got.pipe(answer.writeHead(got.statusCode, got.headers))).on('error', () => answer.destroy());
    asked.pipe(passed);
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  t.after(() => proxy.close());
  const origin = `http://127.0.0.1:${proxy.address().port}`;
  server = await start(`${settings}\nruler: {alertmanager_url: "${origin}", external_url: "${origin}${prefix}"}`, { adminAPI: false });
  t.after(server.stop);
  const post = async (address, body, headers) => {
    const answer = await fetch(address, { method: 'POST', body, headers });
    const text = await answer.text();
    assert.ok(answer.ok, text);
    return text;
  };
  const token = async (name, scopes) => JSON.parse(await post(`${server.admin}api/v1/admin/tokens/create?name=${name}&scopes=${scopes}&all_tenants=true`)).data.secret;
  const headers = { ...named, Authorization: 'Bearer ' + await token('operator', 'write,admin') };
  await post(server.base + 'api/v1/import/prometheus', selector + ' 4710', headers);
  const rules = [{ alert: 'Flood', expr, annotations: { table: `{{ $externalURL }}{{ tableLink ${JSON.stringify(expr)} }}` } }];
  await post(server.base + 'config/v1/rules/tides', JSON.stringify({ name: 'tides', interval: '1s', query_offset: '0s', rules }), headers);
  await until('an alert', () => alert);
  return { alert, base: origin + prefix, password: await token('reader', 'read') };
}

/** showsTheAlert waits for the result of the alert's expression. */
async function showsTheAlert(page, of) {
  await page.getByRole('cell', { name: /4,?711/ }).waitFor();
  assert.equal(await page.locator('.cm-content').innerText(), expr);
  assert.equal(await page.locator('main img').count(), 0);
  assert.deepEqual(await page.locator('header select').evaluateAll(all => all.map(select => select.value)), of ? [of] : []);
}

test('without named tenants, the link runs the expression', async t => {
  const { alert } = await paged(t, '', {});
  await visit(browser, alert.generatorURL, page => showsTheAlert(page));
});

test("the link has the alert's tenant where the header is optional", async t => {
  const { alert } = await paged(t, '');
  await visit(browser, alert.generatorURL, page => showsTheAlert(page, tenant));
});

test("the links have the alert's tenant, whichever was chosen before", async t => {
  const { alert, base } = await paged(t, 'multi_tenancy: {enabled: true, default_tenant: other}');
  await visit(browser, base + 'ui/query', async page => {
    await page.evaluate(() => localStorage.setItem('quorate-tenant', 'other'));
    for (const link of [alert.generatorURL, alert.annotations.table]) {
      await page.goto(link);
      await showsTheAlert(page, tenant);
    }
  });
});

test('new and old links work with a token as the password', async t => {
  const { alert, base, password } = await paged(t, 'multi_tenancy: {enabled: true}\naccess: {required: true}');
  await visit(browser, alert.generatorURL, page => showsTheAlert(page, tenant), { password });
  await visit(browser, `${base}api/v1/query?${new URLSearchParams({ query: expr })}`, async page => {
    await page.locator('input[name=tenant]').fill(tenant);
    await page.keyboard.press('Enter');
    await showsTheAlert(page, tenant);
  }, { password });
});
