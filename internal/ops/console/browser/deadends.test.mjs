// Each dead end of the console has a next step.
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { launch, logIn, opened, violations, visit } from './browser.mjs';
import { createToken, post, send, start } from './server.mjs';
import { daily, until } from './wait.mjs';

let browser;
let server;

const times = (count, line) => Array.from({ length: count }, (_, i) => line(i));

const [minute, day] = [60_000, 86_400_000];

/** step is a past step of a graph with steps of two hours. The server looks back for one hour from each. */
const step = Math.floor(Date.now() / (120 * minute) - 1) * 120 * minute;
const old = step - 3 * day;

before(async () => { browser = await launch(); });

beforeEach(daily(async () => {
  await server?.stop();
  server = await start('multi_tenancy: {enabled: true}');
  await send(server, [
    `retired 7 ${old}`, ...times(10, i => `slow_total{pod="a"} ${i} ${step + (i - 10) * 5 * minute}`), `once 21.5 ${step + minute}`,
    ...times(5000, i => `sessions{user="user-${i}"} 1`),
  ], 'acme');
}));

after(async () => {
  await browser?.close();
  await server?.stop();
});

const addressOf = (expr, more = '') => `${server.base}ui/query?tenant=acme&g0.expr=${encodeURIComponent(expr)}${more}`;
const button = (page, name) => page.getByRole('button', { name });

for (const [expr, cause] of [
  ['sum(slow_totl)', 'There is no metric slow_totl.'],
  ['slow_total{pod="b"}', 'slow_total has no value that matches pod="b".'],
  ['slow_total{pdo="a"}', 'slow_total has no label pdo.'],
  ['slow_total > 100', 'the rest of the query leaves none'],
  ['slow_total > 100 unless maintenance', 'the rest of the query leaves none'],
  ['absent(maintenance) and slow_total > 100', 'the rest of the query leaves none'],
  ['rate(slow_total[1m])', 'The window [1m] never has the two samples of slow_total'],
]) {
  test(`${expr} says why it is empty`, () => visit(browser, addressOf(expr, `&g0.end_input=${step}`), page => page.getByText(cause).waitFor()));
}

test('a metric that has ended is found, and leads to its last sample', () => visit(browser, server.base + 'ui/metrics?tenant=acme&find=retired', async page => {
  await button(page, 'Search earlier days too').click();
  await button(page, 'retired none today').click();
  await page.getByText('It has no series today.').waitFor();
  await page.getByRole('link', { name: 'Graph it' }).click();
  await page.getByText(`retired has no sample at this time. The last one is at ${new Date(old).toISOString().slice(0, 16).replace('T', ' ')}`).waitFor();
  assert.deepEqual(await violations(page), []);
  await button(page, 'Go to that time').click();
  await page.locator('.entries .entry', { hasText: '7' }).waitFor();
}));

test('a limit on the length of queries does not hide why one is empty', async t => {
  await send(server, [`retired 7 ${old}`], 'brief');
  for (const [days, text] of [[30, 'The last one is at'], [2, 'retired has no sample at this time. Choose another time.']]) {
    await post(server.base + 'api/v1/admin/tenants/limits', new URLSearchParams({ tenant: 'brief', limit: `max_total_query_length=${days}d` }));
    const longer = `${server.base}api/v1/query_range?query=retired&start=0&end=${days * 86_400 + 3600}&step=1h`;
    await until('the limit', async () => (await fetch(longer, { headers: { 'X-Scope-OrgID': 'brief' } })).status === 422);
    const page = await opened(t, browser, server.base + 'ui/query?tenant=brief&g0.expr=retired');
    await page.getByText(text).waitFor();
  }
});

test("the README's sample is on a graph of one day", async t => {
  await send(server, ['room_celsius{room="2.01"} 21.5'], 'acme');
  const page = await opened(t, browser, addressOf('room_celsius', '&g0.range_input=1d'));
  await page.locator('.entries .entry', { hasText: '21.5' }).waitFor();
});

test('steps that miss a sample are named', () => visit(browser, addressOf('once', '&g0.range_input=1d&g0.step_input=7200'), async page => {
  await page.getByText('The steps of 2h miss the samples of once.').waitFor();
  await button(page, 'Go to that time').click();
  await page.locator('.entries .entry', { hasText: '21.5' }).waitFor();
}));

test('many series get a hint, and their table is searched', () => visit(browser, addressOf('last_over_time(sessions[1d])', '&g0.tab=1'), async page => {
  await page.getByText('5,000 series are hard to read. Aggregate them').waitFor();
  await page.getByLabel('Find series').fill('user="user-4999"');
  await page.getByText('1 of 5000').waitFor();
  assert.deepEqual(await page.locator('tbody .labels').allTextContents(), ['user=user-4999']);
}));

test('a query over a limit is to be made smaller, not tried again', async t => {
  await send(server, times(3, i => `up{pod="${i}"} 1`), 'small');
  await post(server.base + 'api/v1/admin/tenants/limits', new URLSearchParams({ tenant: 'small', limit: 'max_fetched_series_per_query=2' }));
  await until('the limit', async () => (await fetch(server.base + 'api/v1/query?query=up', { headers: { 'X-Scope-OrgID': 'small' } })).status === 422);
  const page = await opened(t, browser, server.base + 'ui/query?tenant=small&g0.expr=up&g0.tab=1');
  const failure = page.getByRole('alert');
  await failure.getByText('Make the query smaller').waitFor();
  assert.equal(await failure.getByRole('button').count(), 0);
  await page.route('**/v1/query?*', route => route.fulfill({ status: 503, json: { status: 'error', errorType: 'timeout', error: 'query timed out in expression evaluation' } }));
  await page.reload();
  await failure.getByText('Make the query smaller').waitFor();
  assert.equal(await failure.getByRole('button').count(), 0);
});

test('a problem leads to the page that explains it', () => visit(browser, server.base + 'ui/', async page => {
  const data = ['loss/1/labels', 'rules/1', 'near/1', 'retention/filters/1'].map(id => ({ id, tenant: 'acme', level: 'attention', what: id, effect: '', todo: '', since: new Date() }));
  await page.route('**/admin/problems*', route => route.fulfill({ json: { status: 'success', data } }));
  for (const [link, heading] of [
    ['See the ledger', 'Ledger of acme'], ['See the rules', 'There are no rules'], ['Change the limit', 'Limits of acme'], ['See the filters', 'filters of acme'],
  ]) {
    await page.goto(server.base + 'ui/');
    await page.getByRole('link', { name: link }).click();
    await page.getByRole('heading', { name: heading }).waitFor();
  }
}));

test("a new tenant's user sees how to connect", async () => {
  const token = await createToken(server, 'fresh');
  for (const path of ['ui/', 'ui/metrics']) {
    await visit(browser, server.base + path, async page => {
      await page.getByText('--scopes=write --tenant=fresh').waitFor();
      await page.getByText('headers: {X-Scope-OrgID: "fresh"}').waitFor();
      assert.deepEqual(await violations(page), []);
    }, { token });
  }
});

test('whoever has a token that is revoked can log in again', async t => {
  const [revoked, next] = [await createToken(server, 'revoked'), await createToken(server, 'acme')];
  const page = await opened(t, browser, server.base + 'ui/');
  await button(page, 'Log in').click();
  await logIn(page, revoked);
  await page.getByText('Ready for the first samples').waitFor();
  await post(server.admin + 'api/v1/admin/tokens/revoke?name=revoked');
  await button(page, 'Log in again').click();
  await logIn(page, next);
  await page.getByRole('heading', { name: 'you are within your limits' }).waitFor();
});
