// The browser of the tests. CHROMIUM is its program.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { chromium } from 'playwright-core';
import { deadline } from './wait.mjs';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
const quiet = ['--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'];

export function launch() {
  const executablePath = process.env.CHROMIUM ?? execFileSync('sh', ['-c', 'command -v chromium chromium-browser google-chrome'], { encoding: 'utf8' }).split('\n')[0];
  return chromium.launch({ executablePath, args: quiet });
}

/** newPage opens a page with its own storage. */
export async function newPage(browser, options) {
  const page = await browser.newPage(options);
  page.setDefaultTimeout(deadline);
  return page;
}

/** visit opens an address, takes the steps, and fails if the browser reports an error: what the policy refuses is one. */
export async function visit(browser, address, steps, { width = 1280, dark = false, token, password, timezoneId } = {}) {
  const page = await newPage(browser, {
    viewport: { width, height: 900 }, colorScheme: dark ? 'dark' : 'light', bypassCSP: false, timezoneId,
    extraHTTPHeaders: token && { Authorization: 'Bearer ' + token }, httpCredentials: password && { username: 'anybody', password },
  });
  const errors = [];
  page.on('pageerror', error => errors.push(error.stack));
  page.on('console', m => m.type() === 'error' && errors.push(`${m.text()} ${m.location().url}`));
  try {
    await page.goto(address);
    await page.locator('h1').first().waitFor();
    await page.locator('.boot').waitFor({ state: 'hidden' });
    await steps(page);
    assert.deepEqual(errors, []);
  } finally {
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await page.close();
  }
}

/** violations are what axe-core finds on a page. */
export async function violations(page) {
  // By the debugger, since the policy refuses it as a script of the page.
  if (!await page.evaluate('!!window.axe')) await page.evaluate(`${axe}; 0`);
  const found = await page.evaluate(`axe.run(document, { resultTypes: ['violations'], runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'] })`);
  assert.ok(found.passes.length > 10, 'axe-core has checked little');
  return found.violations.map(v => `${v.id}: ${v.nodes.map(n => n.html).slice(0, 3).join('  ')}`);
}
