// Selectors of PromQL, made of a metric and chosen values of labels.

/** Choice has the chosen values of each label. */
export type Choice = Map<string, string[]>;

const plain = /^[a-zA-Z_:][\w:]*$/;

/** quoted returns a string of PromQL. */
export function quoted(text: string): string {
  return JSON.stringify(text);
}

/** literal returns a regular expression that matches only the text. */
export function literal(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}

export function selector(metric: string, choice: Choice): string {
  const parts = plain.test(metric) ? [] : [quoted(metric)];
  for (const [label, values] of choice) {
    const name = plain.test(label) && !label.includes(':') ? label : quoted(label);
    parts.push(values.length === 1 ? `${name}=${quoted(values[0]!)}` : `${name}=~${quoted(values.map(literal).join('|'))}`);
  }
  return (plain.test(metric) ? metric : '') + (parts.length ? `{${parts.join(', ')}}` : '');
}

/** graphOf returns the query that shows a metric best. */
export function graphOf(metric: string, choice: Choice = new Map()): string {
  const text = selector(metric, choice);
  if (metric.endsWith('_bucket')) return `histogram_quantile(0.99, sum by (le) (rate(${text}[5m])))`;
  return /_(total|count|sum)$/.test(metric) ? `rate(${text}[5m])` : text;
}

/** choiceOf reads the chosen values from an address, where each is written as label=value. */
export function choiceOf(query: URLSearchParams): Choice {
  const choice: Choice = new Map();
  for (const text of query.getAll('where')) {
    const at = text.indexOf('=');
    if (at > 0) choice.set(text.slice(0, at), [...choice.get(text.slice(0, at)) ?? [], text.slice(at + 1)]);
  }
  return choice;
}

/** toggled returns the query of an address with a value chosen, or no longer chosen. */
export function toggled(query: URLSearchParams, label: string, value: string): URLSearchParams {
  const next = new URLSearchParams(query);
  const text = `${label}=${value}`;
  const chosen = next.getAll('where');
  next.delete('where');
  for (const other of chosen) if (other !== text) next.append('where', other);
  if (!chosen.includes(text)) next.append('where', text);
  return next;
}
