// The queries of the cluster, as api/v1/admin/cluster/queries has them.
import { DAY, HOUR, MINUTE, promSpan, SECOND, span } from './format';
import { newPanel, queryOf } from './query/view';

export interface Running {
  id: string;
  node: string;
  tenant: string;
  query: string;
  start: string;
  end: string;
  /** step is in seconds, and 0 for a query at one time. */
  step: number;
  since: string;
  seconds: number;
  /** samples are those read until now, if that is known. */
  samples?: number;
  /** from is who asks, as far as the request says so. */
  from?: string;
  /** who is the token or user, or "nobody". A rule has neither who nor address. */
  who?: string;
  address?: string;
}

export interface Ended {
  query: string;
  tenant: string;
  from?: string;
  who?: string;
  address?: string;
  runs: number;
  seconds: number;
  longest: number;
  samples: number;
  failed: number;
}

export interface Queries {
  running: Running[];
  ended: Ended[];
  /** busiest has the fewest free places for queries. */
  busiest: { node: string; taken: number; of: number; waiting: number };
  missing: string[];
}

/** long is the time from which on a query takes long, in seconds. The server logs such queries, unless it is told otherwise. */
export const long = 10;

/** sentence says whether a query takes long. */
export function sentence(running: Running[]): string {
  const slow = running.filter(q => q.seconds >= long);
  if (!slow.length) return 'No query takes long';
  const longest = span(Math.max(...slow.map(q => q.seconds)) * SECOND);
  return slow.length === 1 ? `One query has run for ${longest}` : `${slow.length} queries take long, one for ${longest}`;
}

/** senderText says who asks: curl, token report, 10.0.0.7:51744. */
export function senderText(q: Ended | Running): string {
  return [q.from, q.who !== 'nobody' && q.who, q.address].filter(Boolean).join(', ');
}

/** rangeOf returns the time that a query is about, in ms. */
export function rangeOf(q: Running): number {
  return Date.parse(q.end) - Date.parse(q.start);
}

/** rangeText writes range and step: 7d, 10m. */
export function rangeText(q: Running): string {
  if (!q.step) return 'one moment';
  const range = rangeOf(q);
  const unit = range > 2 * DAY ? HOUR : range > 2 * HOUR ? MINUTE : SECOND;
  return `${promSpan(Math.round(range / unit) * unit)}, ${promSpan(q.step * SECOND)}`;
}

/** linkOf returns the parameters of the query page for a query, or nothing if it cannot be run there: its text is cut, or it is not PromQL. */
export function linkOf(q: Ended | Running, tenant: string): URLSearchParams | undefined {
  if (q.query.endsWith('…') || /^(export|federate|count series)( |$)/.test(q.query)) return undefined;
  const panel = { ...newPanel, expr: q.query };
  if (!('start' in q)) return queryOf({ panels: [panel], range: HOUR }, tenant);
  const end = Date.parse(q.end);
  const recent = Math.abs(Date.parse(q.since) - end) < 5 * MINUTE;
  return queryOf({ panels: [{ ...panel, table: !q.step }], range: rangeOf(q) || HOUR, end: recent ? undefined : end }, tenant);
}
