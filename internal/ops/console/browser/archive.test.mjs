// A real server with an archive and cold days.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { close, launch, newPage, violations, visit } from './browser.mjs';
import { start } from './server.mjs';

const DAY = 86_400_000;
const dir = mkdtempSync(join(tmpdir(), 'console-archive-'));
let browser;
let server;

before(async () => {
  server = await start(`archive: {url: "file://${dir}", every: 1s}\nbuckets: {local_for: 2d}`);
  browser = await launch();
  const now = Date.now();
  const timestamps = [5, 4, 2, 0].map(days => now - days * DAY);
  const written = await fetch(server.base + 'api/v1/import', { method: 'POST', body: JSON.stringify({ metric: { __name__: 'm' }, timestamps, values: [1, 2, 3, 4] }) });
  assert.ok(written.ok, await written.text());
  for (const at of timestamps.slice(0, 3)) execFileSync(process.env.QUORATE ?? 'quorate', ['ctl', 'buckets', 'seal', String(Math.floor(at / 1000)), '--url', server.admin]);
});

after(async () => {
  await browser?.close();
  await server?.stop();
  rmSync(dir, { recursive: true });
});

const sectionOf = page => page.locator('section', { has: page.getByRole('heading', { name: 'Archive', exact: true }) });

test('cold days are striped, and say so', async () => {
  for (const [width, dark] of [[1280, false], [390, true]]) {
    await visit(browser, server.base + 'ui/cluster', async page => {
      const cell = page.getByRole('gridcell', { name: /, cold/ }).first();
      await cell.click();
      assert.match(await cell.evaluate(e => getComputedStyle(e).backgroundImage), /repeating-linear-gradient/);
      await page.locator('.card').getByText('serves from the archive').waitFor();
      await sectionOf(page).getByText(/The backup is complete until .* ago/).waitFor();
      assert.deepEqual(await violations(page), []);
      if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/archive-${width}.png`, fullPage: true });
    }, { width, dark });
  }
});

test('the overview has the age of the backup', () => visit(browser, server.base, page => page.getByText(/The backup is complete until .* ago/).waitFor()));

test('the reason of an unreachable archive stays text', () => visit(browser, server.base, async page => {
  const why = '<img src=x> does not exist';
  await page.route('**/admin/archive', async route => {
    const json = await (await route.fetch()).json();
    json.data.unreachable = { n1: why };
    await route.fulfill({ json });
  });
  await page.goto(server.base + 'ui/cluster');
  await sectionOf(page).getByText(`n1: ${why}`).waitFor();
}));

test('a node of an older version shows no archive, and no error', async () => {
  const page = await newPage(browser); // visit would fail for the 404
  await page.route('**/admin/archive', route => route.fulfill({ status: 404, contentType: 'text/plain', body: '404 page not found' }));
  await Promise.all([page.waitForResponse('**/admin/archive'), page.goto(server.base + 'ui/cluster')]);
  await page.locator('.card .facts').waitFor();
  assert.equal(await sectionOf(page).count(), 0);
  assert.equal(await page.getByRole('alert').count(), 0);
  await close(page);
});
