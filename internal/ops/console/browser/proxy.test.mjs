// The console behind proxies: one serves it below a path, another one names the tenant.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { after, before, test } from 'node:test';
import { launch, loaded, newPage, violations, visit } from './browser.mjs';
import { start, write } from './server.mjs';

const prefix = '/tools/quorate/';

let browser;
let server;
let proxy;
let base;
let password;

/** pass does what the manual's example for nginx does. */
function pass(asked, answer) {
  if (!asked.url.startsWith(prefix)) return answer.writeHead(404).end();
  const passed = request(server.base + asked.url.slice(prefix.length), { method: asked.method, headers: asked.headers });
  passed.on('response', got => got.pipe(answer.writeHead(got.statusCode, got.headers))).on('error', () => answer.destroy());
  asked.pipe(passed);
}

before(async () => {
  browser = await launch();
  server = await start('access: {required: true}');
  proxy = createServer(pass).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  base = `http://127.0.0.1:${proxy.address().port}${prefix}`;
  const answer = await fetch(server.admin + 'api/v1/admin/tokens/create?name=operator&scopes=read,admin&all_tenants=true', { method: 'POST' });
  const { data, error } = await answer.json();
  assert.ok(answer.ok, error);
  password = data.secret;
});

after(async () => {
  await browser?.close();
  proxy?.close();
  await server?.stop();
});

test('a browser without a token is asked for a password', async () => {
  const answer = await fetch(base + 'ui/', { headers: { Accept: 'text/html' } });
  assert.equal(answer.status, 401);
  assert.match(answer.headers.get('WWW-Authenticate'), /Basic/);
});

test('every page works with a token as the password', () => visit(browser, base, async page => {
  const links = page.locator('#pages a');
  await links.filter({ hasText: 'Tenants' }).waitFor();
  const addresses = await links.evaluateAll(all => all.map(link => link.href));
  assert.equal(addresses.length, 7);
  for (const address of addresses) {
    assert.ok(address.startsWith(base + 'ui/'), address);
    await page.goto(address, { waitUntil: 'networkidle' });
    await loaded(page);
    assert.equal(await page.getByRole('alert').count(), 0, await page.locator('main').innerText());
  }
}, { password }));

test("Prometheus' links and the editor stay below the path", () => visit(browser, base + 'graph?g0.expr=vector(4711)&g0.tab=1', async page => {
  await page.getByRole('cell', { name: /4,?711/ }).waitFor();
  await page.locator('.cm-content').waitFor();
}, { password }));

test('the cluster is changed through the proxy', () => visit(browser, base + 'ui/cluster', async page => {
  await page.getByRole('button', { name: /^Drain/ }).click();
  await page.getByRole('button', { name: 'Drain it' }).click();
  await page.getByRole('button', { name: /^Undrain/ }).waitFor();
}, { password }));

test('without a token, the header says whose queries are shown', async t => {
  const apart = await start('multi_tenancy: {enabled: true}', { adminAPI: false });
  t.after(apart.stop);
  for (const tenant of ['acme', 'globex']) {
    await write(apart.base, tenant);
    await (await fetch(`${apart.base}api/v1/query?query=of_${tenant}`, { headers: { 'X-Scope-OrgID': tenant } })).text();
  }
  await visit(browser, apart.base + 'ui/queries', async page => {
    const showsOnly = async tenant => {
      await page.locator('code.query', { hasText: 'of_' + tenant }).waitFor();
      assert.equal(await page.locator('code.query').count(), 1);
      assert.equal(await page.locator('header select').inputValue(), tenant);
    };
    for (const tenant of ['acme', 'globex']) {
      await page.locator('input[name=tenant]').fill(tenant);
      await page.keyboard.press('Enter');
      await showsOnly(tenant);
      await page.locator('header select').selectOption('Another …');
    }
    await page.goto(apart.base + 'ui/cluster');
    await page.getByText('need an admin token').waitFor();

    await page.route('**/api/**', (route, asked) => route.continue({ headers: { ...asked.headers(), 'x-scope-orgid': 'acme' } })); // as a proxy does
    await page.goto(apart.base + 'ui/queries?tenant=globex');
    await showsOnly('acme');
  });
});

test('with tenants and optional tokens, the console offers a login', async t => {
  const apart = await start('multi_tenancy: {enabled: true}', { adminAPI: false });
  t.after(apart.stop);
  const tokens = async request => (await (await fetch(`${apart.admin}api/v1/admin/tokens/${request}`, { method: 'POST' })).json()).data;
  const { secret } = await tokens('create?name=operator&scopes=read,admin&all_tenants=true');
  const page = await newPage(browser); // the browser reports each 401, which visit would take for a failure
  t.after(() => page.close());
  const button = name => page.locator('.right > button', { hasText: name });
  const enter = async text => {
    await page.getByLabel('Token', { exact: true }).fill(text);
    await page.keyboard.press('Enter');
  };
  await page.goto(apart.base + 'ui/cluster?tenant=a-tenant-with-a-rather-long-name');
  await button('Log in').click();
  await enter('operator');
  await page.getByText('begins with qrt_').waitFor();
  const [rejection] = await Promise.all([page.waitForResponse('**/whoami'), enter(secret + 'x')]);
  assert.equal(await rejection.headerValue('WWW-Authenticate'), null, 'the browser would ask for a password');
  await page.getByText('the token is unknown').waitFor();
  assert.deepEqual(await violations(page), []);
  if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/login.png` });

  await enter(` ${secret} `);
  await page.getByRole('cell', { name: /node-1/ }).first().waitFor();
  assert.ok(!await page.evaluate(text => JSON.stringify([localStorage, location.href]).includes(text), secret));
  for (const width of [390, 821, 1001]) {
    await page.setViewportSize({ width, height: 500 });
    if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/logged-in-${width}.png` });
    assert.ok(await page.locator('.bar').evaluate(bar => bar.scrollWidth <= innerWidth && bar.clientHeight === 48), `the bar does not fit ${width}`);
  }

  await tokens('revoke?name=operator');
  await page.reload();
  await page.getByText('may have been revoked').waitFor();
  await button('Log out').click();
  await page.getByText('need an admin token').waitFor();
  await button('Log in').waitFor();
});

test('the console opens with the default tenant, and offers others', async t => {
  const apart = await start('multi_tenancy: {enabled: true, default_tenant: acme}', { adminAPI: false });
  t.after(apart.stop);
  await write(apart.base);
  await visit(browser, apart.base + 'graph?g0.expr=max(room_celsius)&g0.tab=1', async page => {
    await page.getByRole('cell', { name: '31', exact: true }).waitFor();
    assert.equal(await page.locator('header select').inputValue(), 'acme');
    await page.locator('header select').selectOption('Another …');
    await page.locator('input[name=tenant]').fill('globex');
    await page.keyboard.press('Enter');
    await page.getByText('No series').waitFor();
    assert.equal(await page.locator('header select').inputValue(), 'globex');
  });
});
