// The grid of a large cluster. speed.mjs measures how fast it is drawn.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { launch, visit } from './browser.mjs';
import { showManySets } from './manysets.mjs';
import { start } from './server.mjs';

let browser;
let server;

before(async () => {
  server = await start();
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const visitGrid = (days, shards, steps) => visit(browser, server.base, async page => {
  await showManySets(page, days, shards);
  await page.goto(server.base + 'ui/cluster');
  await page.locator('[role=grid]').waitFor();
  await steps(page);
  if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/sets-${days * shards}.png`, fullPage: true });
});

test('each of 960 sets has a cell', () => visitGrid(60, 16, async page => {
  assert.equal(await page.locator('[role=gridcell]').count(), 960);
  assert.equal(await page.locator('[role=gridcell].short').count(), 9);
}));

test('9,984 sets share cells, and none that lacks a replica is hidden', () => visitGrid(156, 64, async page => {
  assert.ok(await page.locator('[role=gridcell]').count() <= 4200);
  assert.equal(await page.locator('[role=gridcell].short').count(), 102);
}));
