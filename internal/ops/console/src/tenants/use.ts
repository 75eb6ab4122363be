// What tenants use of their limits.
import { whole } from '../format';

/** Exceeded is a limit over which samples are refused, or were in the last minutes. */
export interface Exceeded { limit: string; value: number; samples_per_second: number; since: string }

/** LedgerLine counts the samples of a tenant that have one reason. */
export interface LedgerLine { outcome: string; reason: string; samples: number; samples_per_second: number; last: string; example?: string }

export interface TenantUse {
  id: number;
  name: string;
  /** state is active, deleted or removing. */
  state: string;
  policy: string;
  /** kept_for is the retention that applies. */
  kept_for: string;
  /** retention_filters give some series another one, as in {env="dev"}:1w. */
  retention_filters?: string[];
  series: number;
  /** series_before are those of a day ago. It is missing if nobody knows. */
  series_before?: number;
  samples_per_second: number;
  exceeded?: Exceeded[];
  /** losses are the other reasons for which samples were rejected in the last minutes. */
  losses?: LedgerLine[];
  /** bytes are those of all replicas. */
  bytes: number;
  limits: { series?: number; samples_per_second?: number };
}

/** near is the part of a limit from which on a tenant is near it. */
export const near = 0.8;

/** used is the largest part of a limit that a tenant uses. */
export function used({ series, samples_per_second: rate, limits }: TenantUse): number {
  return Math.max(limits.series ? series / limits.series : 0, limits.samples_per_second ? rate / limits.samples_per_second : 0);
}

/** nearestFirst orders tenants: those that are refused samples, then by what they use of a limit. Deleted ones are last. */
export function nearestFirst(list: TenantUse[]): TenantUse[] {
  const key = (t: TenantUse) => (t.state !== 'active' ? -1 : used(t) + (t.exceeded || t.losses ? 1000 : 0));
  return list.map(t => ({ t, key: key(t) })).sort((a, b) => b.key - a.key || b.t.series - a.t.series).map(x => x.t);
}

/** sentence says who is near a limit. With only the anonymous tenant, there is nobody to tell apart: alone. */
export function sentence(list: TenantUse[], alone = false): string {
  const active = list.filter(t => t.state === 'active');
  const refused = active.filter(t => t.exceeded).length;
  const close = active.filter(t => !t.exceeded && used(t) >= near).length;
  const limited = active.some(t => t.limits.series || t.limits.samples_per_second);
  if (alone) return refused ? 'Samples are rejected over a limit.' : close ? 'A limit is near.' : limited ? 'No limit is near.' : 'There is no limit of series or samples.';
  const tenants = (n: number) => (n === 1 ? '1 tenant is' : `${n.toLocaleString('en-US')} tenants are`);
  if (refused && close) return `${tenants(refused)} over a limit, and ${close.toLocaleString('en-US')} more ${close === 1 ? 'is' : 'are'} near one.`;
  if (refused) return `${tenants(refused)} over a limit.`;
  if (close) return `${tenants(close)} near a limit.`;
  return limited ? 'No tenant is near a limit.' : 'No tenant has a limit of series or samples.';
}

/** growth says how much the number of series has changed in a day. It is empty if nobody knows. */
export function growth({ series, series_before: before }: TenantUse): string {
  if (before === undefined) return '';
  if (before === 0) return series ? 'new' : 'same';
  const percent = (series / before - 1) * 100;
  if (Math.abs(percent) < 0.5) return 'same';
  const digits = Math.abs(percent) < 10 ? 1 : 0;
  return (percent > 0 ? '+' : '−') + Math.abs(percent).toLocaleString('en-US', { maximumFractionDigits: digits }) + ' %';
}

/** growthFactor orders what growth says: unknown is the least, and new the most. */
export function growthFactor({ series, series_before: before }: TenantUse): number {
  if (before === undefined) return -1;
  if (before === 0) return series ? Infinity : 1;
  return series / before;
}

const reasons: Record<string, string> = {
  ingestion_rate: 'too fast', request_rate: 'too many requests',
  max_global_series_per_user: 'too many series', max_global_series_per_metric: 'too many of a metric',
  limits_per_label_set: 'too many of a label set',
};

/** rejectionsOf returns why samples are rejected, and how many a second. The server's own sum still has those over a limit that was raised since. */
export function rejectionsOf({ exceeded = [], losses = [] }: TenantUse): { rate: number; reasons: string[] } {
  return {
    rate: [...exceeded, ...losses].reduce((sum, { samples_per_second: rate }) => sum + rate, 0),
    reasons: [...exceeded.map(({ limit }) => reasons[limit] ?? limit), ...losses.map(({ reason }) => reason)],
  };
}

const outcomes: Record<string, string> = { copy: 'already stored', dropped_by_rule: 'dropped by a rule', dropped_for_ha: 'dropped for an HA pair', retry: 'to be sent again' };

/** outcomeOf says in a few words what became of samples. */
export function outcomeOf({ outcome }: LedgerLine): string {
  return outcomes[outcome] ?? outcome;
}

/** balanceOf sums up a ledger by its outcomes. */
export function balanceOf(lines: LedgerLine[]): string {
  const sums = new Map([['stored', 0], ['rejected', 0]]);
  for (const line of lines) sums.set(outcomeOf(line), (sums.get(outcomeOf(line)) ?? 0) + line.samples);
  const offered = lines.reduce((sum, line) => sum + line.samples, 0);
  return `Samples: ${whole(offered)} offered = ${[...sums].map(([outcome, sum]) => `${whole(sum)} ${outcome}`).join(' + ')}.`;
}
