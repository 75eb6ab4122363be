// Measures how fast the console is, by the browser's own clock:
//
//   QUORATE=…/quorate node speed.mjs [RUNS]
//
// The samples and sets are made up, so that only the browser's work counts. Each measurement
// begins on an idle machine. Compare figures only with those of the same minute.
import { cpus } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { launch } from './browser.mjs';
import { showManySets } from './manysets.mjs';
import { start } from './server.mjs';

const runs = Number(process.argv[2] ?? 9);
const series = 200;
const points = 250;
const step = 15;

/** answer is what query_range returns: series with the labels of a usual Kubernetes cluster. */
function answer(url) {
  const from = Number(new URL(url).searchParams.get('start'));
  const result = Array.from({ length: series }, (_, i) => ({
    metric: {
      __name__: 'http_requests_total', env: 'production', namespace: `shop-${i % 7}`, pod: `checkout-${(i * 7919).toString(16)}-${i}`,
      container: 'checkout', path: `/api/v1/orders/${i % 13}`, method: i % 3 ? 'GET' : 'POST', status: String(200 + i % 5),
    },
    values: Array.from({ length: points }, (_, at) => [from + at * step, String(100 + i + 20 * Math.sin(at / 9 + i))]),
  }));
  return { status: 'success', data: { resultType: 'matrix', result } };
}

/** watch runs in the page before its scripts. It notes when the answer is there, and when the first frame with it is. */
function watch() {
  const read = Response.prototype.text;
  Response.prototype.text = async function text() {
    const got = await read.call(this);
    if (this.url.includes('/query_range')) performance.mark('answer');
    return got;
  };
  new MutationObserver((_, observer) => {
    if (!document.querySelector('.legend .entry i') || !document.querySelector('.chart canvas')) return;
    observer.disconnect();
    requestAnimationFrame(() => {
      const { port1, port2 } = new MessageChannel(); // its message comes after the frame
      port1.onmessage = () => performance.mark('drawn');
      port2.postMessage(0);
    });
  }).observe(document, { childList: true, subtree: true });
}

/** expect has a page report a mark. Playwright's own ways to wait run scripts in the page, which would count as its work. */
async function expect(page, name) {
  await page.addInitScript(wanted => {
    new PerformanceObserver(marks => marks.getEntriesByName(wanted).length && console.debug(wanted)).observe({ type: 'mark' });
  }, name);
  return { marked: page.waitForEvent('console', { predicate: message => message.text() === name, timeout: 120_000 }) };
}

/** idle waits until the machine rests. Chromium works for a second after it has opened or closed a window, and takes a core from the page. */
async function idle() {
  const worked = () => cpus().reduce((ms, { times }) => ms + times.user + times.nice + times.sys, 0);
  for (let look = 0; look < 40; look++) {
    const before = worked();
    await setTimeout(250);
    if (worked() - before <= 50) return;
  }
  throw new Error('the machine has been busy for ten seconds; measure when nothing else runs');
}

/** between returns the ms from one event of a trace to another, and for how many of them the page's thread had a processor. */
const between = (from, to) => [(to.ts - from.ts) / 1000, (to.tts - from.tts) / 1000];

async function measureGraph(browser, base) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 } }); // with an empty cache
  const page = await context.newPage();
  await page.addInitScript(watch);
  const { marked } = await expect(page, 'drawn');
  const asked = new Promise(done => page.route('**/query_range?*', done));
  await browser.startTracing(page, { categories: ['blink.user_timing', 'loading', 'toplevel'] });
  await idle();
  await page.goto(`${base}ui/query?g0.expr=http_requests_total&g0.range_input=1h`);
  const route = await asked;
  await page.locator('.cm-content').waitFor(); // the editor takes time from the first chart only
  await idle();
  await route.fulfill({ json: answer(route.request().url()) });
  await marked;
  const { traceEvents } = JSON.parse(await browser.stopTracing());
  const [paint, requests] = await page.evaluate(() => {
    const { startTime } = performance.getEntriesByName('first-contentful-paint')[0];
    return [startTime, 1 + performance.getEntriesByType('resource').filter(r => r.responseEnd < startTime).length];
  });
  await context.close();
  const [answered, drawn, painted] = ['answer', 'drawn', 'firstContentfulPaint'].map(name => traceEvents.find(event => event.name === name));
  const loading = traceEvents.filter(({ name, pid, tid, ts }) => name === 'ThreadControllerImpl::RunTask' && pid === drawn.pid && tid === drawn.tid
    && ts > painted.ts - paint * 1000 && ts < painted.ts);
  return {
    'first paint': [paint, loading.reduce((sum, task) => sum + task.tdur / 1000, 0)],
    'requests before the first paint': [requests],
    [`${series} series of ${points} points`]: between(answered, drawn),
  };
}

async function measureGrid(browser, base, days, shards) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  await showManySets(page, days, shards);
  const { marked } = await expect(page, 'sets drawn');
  await page.goto(base + 'ui/');
  await page.locator('h1').waitFor();
  await browser.startTracing(page, { categories: ['blink.user_timing'] });
  await idle();
  await page.getByRole('link', { name: 'Cluster' }).click();
  await marked;
  const { traceEvents } = JSON.parse(await browser.stopTracing());
  await page.close();
  const [arrived, drawn] = ['sets arrived', 'sets drawn'].map(name => traceEvents.find(event => event.name === name));
  return { [`${days * shards} sets`]: between(arrived, drawn) };
}

const server = await start();
const browser = await launch({ full: true });
try {
  const all = [];
  const { base } = server;
  for (let i = 0; i < runs; i++) {
    all.push({ ...await measureGraph(browser, base), ...await measureGrid(browser, base, 60, 16), ...await measureGrid(browser, base, 156, 64) });
  }
  console.log(`median of ${runs} runs`);
  const median = values => Math.round(values.sort((a, b) => a - b)[runs >> 1]);
  for (const name of Object.keys(all[0])) {
    const [value, busy] = all[0][name].map((_, i) => median(all.map(figures => figures[name][i])));
    console.log(busy === undefined ? `${name}: ${value}` : `${name}: ${value} ms, of which its thread had a processor for ${busy} ms`);
  }
} finally {
  await browser.close();
  await server.stop();
}
