// Metrics of different cost and use, for tests and pictures.
const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;

/** ask sends a request as a tenant, and returns the data of the answer. */
export async function ask(url, tenant, { headers, ...init } = {}) {
  const answer = await fetch(url, { ...init, headers: { 'X-Scope-OrgID': tenant, ...headers } });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${url}: ${answer.status} ${text}`);
  return text.startsWith('{') ? JSON.parse(text).data : text;
}

/** writeSeries writes counters that rise by about 1 a second, in the last 20 minutes and for some hours ten days ago. */
export async function writeSeries(base, tenant, series) {
  const now = Date.now();
  for (const [start, length] of [[now - now % DAY - 10 * DAY, 300], [now - 20 * MINUTE, 21]]) {
    const timestamps = Array.from({ length }, (_, i) => start + i * MINUTE);
    const lines = series.map((metric, n) => JSON.stringify({ metric, timestamps, values: timestamps.map((_, i) => i * 60 + Math.sin(i + n) / 100) }));
    await ask(base + 'api/v1/import', tenant, { method: 'POST', body: lines.join('\n') });
  }
}

/** writeCosts writes metrics of the tenants checkout and search. Two panels and a rule read orders_total. */
export async function writeCosts(base) {
  const seriesOf = (name, length, label = 'pod') => Array.from({ length }, (_, i) => ({
    __name__: name, [label]: `${label}-${i}`, namespace: i % 2 ? 'shop' : 'garden', status: i % 3 ? 'ok' : 'failed',
  }));
  await writeSeries(base, 'checkout', [...seriesOf('orders_total', 120, 'customer'), ...seriesOf('cache_lookups_total', 40), ...seriesOf('refunds_total', 8)]);
  await writeSeries(base, 'search', [...seriesOf('index_reads_total', 70), ...seriesOf('searches_total', 20)]);
  const panel = (tenant, title, query, days) => {
    const end = Date.now() / 1000;
    return ask(`${base}api/v1/query_range?${new URLSearchParams({ query, start: end - days * DAY / 1000, end, step: 3600 })}`, tenant,
      { headers: { 'X-Dashboard-Title': 'Shop', 'X-Panel-Title': title } });
  };
  await panel('search', 'Searches', 'sum(rate(searches_total[5m]))', 1);
  await panel('checkout', 'Orders today', 'sum by (status) (rate(orders_total[5m]))', 1);
  await panel('checkout', 'Orders this month', 'sum(rate(orders_total{namespace="shop"}[1h]))', 30);
  await ask(base + 'config/v1/rules/orders.yml', 'checkout', { method: 'POST', body: 'groups: [{name: orders, rules: [{alert: NoOrders, expr: "sum(rate(orders_total[5m])) == 0"}]}]' });
}
