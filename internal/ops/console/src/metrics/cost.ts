// What metrics cost, who uses them, and what a change would save, as the server reports it.
import { place, to } from '../address';
import { bytes, many } from '../format';

export interface Cost { series: number; samples: number; bytes: number }

export interface Use {
  /** unused means that nothing reads the metric by name. Scans do not count. */
  unused: boolean;
  queries: number;
  last_query?: string;
  rules: number;
  exports: number;
  scans: number;
  /** These are missing in the answers of older nodes. */
  last_by_name?: string;
  forwarders?: number;
}

/** Row is a metric of a tenant. A confined sender gets no use. */
export interface Row extends Cost { tenant: string; metric: string; use?: Use }

/** Coverage says since when use is counted, and what the counts lack. */
export interface Coverage { since?: string; incomplete?: string[] }

interface Total extends Cost { metrics: number }

export interface List extends Coverage { days?: number; total: Total; unused?: Total; matched: number; metrics: Row[] }

export interface Label {
  name: string;
  values: number;
  uses?: string[];
  /** kept means that a query returns the label without naming it. */
  kept?: boolean;
  unused?: boolean;
}

/** User is a panel, a rule or a client that reads a metric. */
export interface User { kind: string; text: string; via: string; scan?: boolean; stored?: boolean; count: number; last?: string; lookback_seconds?: number }

export interface Detail extends Coverage, Row { labels: Label[]; users?: User[] }

export interface Advice {
  summary: string;
  retention?: string;
  saving: Cost;
  affected: { user: string; effect: string }[];
  unaffected: number;
  rules?: { name: string; file: string; summary: string };
  /** command is missing if the tenants file would undo it. */
  command?: string;
  tenants_file: string;
}

/** withParameters returns the address of the page Metrics with some parameters changed. An empty value removes one. */
export function withParameters(changes: Record<string, string | string[]>): string {
  const next = new URLSearchParams(place.value.query);
  for (const [name, values] of Object.entries(changes)) {
    next.delete(name);
    for (const value of [values].flat()) if (value) next.append(name, value);
  }
  return to('metrics', next);
}

/** totalsOf says what all metrics cost, and the unused ones. */
export function totalsOf({ days, total, unused }: Pick<List, 'days' | 'total' | 'unused'>): string {
  const all = `${many(total.metrics, 'metric takes', 'metrics take')} ${bytes(total.bytes)}`;
  if (!unused?.metrics) return all + '.';
  const share = total.bytes ? ` (${Math.round(unused.bytes / total.bytes * 100)} %)` : '';
  const period = days ? ` for ${many(days, 'day', 'days')}` : '';
  return `${all}; ${many(unused.metrics, 'is', 'are')} unused${period}, with ${bytes(unused.bytes)}${share}.`;
}
