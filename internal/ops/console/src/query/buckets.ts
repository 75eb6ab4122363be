// The cells of a heatmap, from classic and native histograms. No count is interpolated: where
// histograms have different bounds, overlapping buckets become one cell.
import { precise } from '../format';
import { noise } from './axis';
import { keyOf, type Line, linesOf, parseValue, type Series } from './result';

export interface Bucket { low: number; high: number; count: number }

export interface Heat {
  /** columns has the buckets of each step that are not empty, the lowest first. */
  columns: Bucket[][];
  /** heights says where each bound is drawn, from 0 to 1, the lowest first. */
  heights: Map<number, number>;
  /** histograms is how many were added up, and skipped how many series belong to none. */
  histograms: number;
  skipped: number;
  /** flaws say why the picture may mislead. */
  flaws: string[];
}

/** tiny is the least bound of a zero bucket. Senders use 0, 2^-128 or 1e-128, which a logarithmic axis cannot show. */
const tiny = 1e-30;

/** heatOf adds up all histograms of an answer. Times are in ms. */
export function heatOf(series: Series[], times: number[]): Heat {
  const isBucket = (s: Series) => !!s.samples && !Number.isNaN(boundOf(s));
  const classic = groupsOf(linesOf(series.filter(isBucket), times));
  const native = series.filter(s => s.histograms);
  const flaws = new Set<string>();
  if (classic.some(group => group.at(-1)!.bound !== Infinity)) flaws.add('A histogram lacks the bucket le="+Inf", so its largest observations may be missing.');
  const all = new Map(times.map((time, step) => [time, classic.flatMap(group => classicBuckets(group, step, flaws))]));
  for (const [seconds, { buckets = [] }] of native.flatMap(s => s.histograms!)) {
    const column = all.get(Math.round(seconds * 1000));
    for (const [, low, high, count] of buckets) column?.push(nativeBucket(parseValue(low), parseValue(high), parseValue(count)));
  }
  const bounds = new Set<number>();
  for (const column of all.values()) for (const { low, high } of column) bounds.add(low).add(high);
  return {
    columns: [...all.values()].map(column => merged(column, flaws)),
    heights: heightsOf([...bounds].sort((a, b) => a - b), native.length > 0),
    histograms: classic.length + native.length,
    skipped: series.filter(s => !s.histograms && !isBucket(s)).length,
    flaws: [...flaws],
  };
}

/** boundOf reads the label le. It returns NaN if that is not a number. */
function boundOf({ metric: { le = '' } }: Pick<Series, 'metric'>): number {
  return /^\+?inf$/i.test(le) ? Infinity : le.trim() ? Number(le) : NaN;
}

/** Group is a classic histogram, by ascending bounds. */
type Group = { bound: number; values: Line['values'] }[];

function groupsOf(lines: Line[]): Group[] {
  const groups = new Map<string, Group>();
  for (const line of lines) {
    const key = keyOf({ ...line.metric, le: '' });
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push({ bound: boundOf(line), values: line.values });
  }
  return [...groups.values()].map(group => group.sort((a, b) => a.bound - b.bound || 0));
}

/**
 * classicBuckets turns cumulative counts into those of each bucket. Like BucketQuantile in Prometheus' promql/quantile.go, it adds
 * up equal bounds (le="1" and le="1.0"), and ignores rounding errors and counts that fall.
 */
function classicBuckets(group: Group, step: number, flaws: Set<string>): Bucket[] {
  const totals = new Map<number, number>();
  for (const { bound, values } of group) {
    const value = values[step];
    if (value != null) totals.set(bound, (totals.get(bound) ?? 0) + value);
  }
  const buckets: Bucket[] = [];
  let below = 0;
  for (const [high, total] of totals) {
    if (below - total > below * noise) flaws.add('Some counts fall as le rises, so cells may be wrong. The query may add up histograms with different bounds.');
    const count = total - below > below * noise ? total - below : 0;
    buckets.push({ low: buckets.at(-1)?.high ?? -Infinity, high, count });
    below += count;
  }
  return buckets;
}

function nativeBucket(low: number, high: number, count: number): Bucket {
  return low === -high && high < tiny ? { low: -tiny, high: tiny, count } : { low, high, count };
}

function merged(buckets: Bucket[], flaws: Set<string>): Bucket[] {
  const cells: Bucket[] = [];
  for (const bucket of buckets.filter(({ count }) => count && Number.isFinite(count)).sort((a, b) => a.low - b.low || 0)) {
    const last = cells.at(-1);
    if (last && bucket.low < last.high) {
      if (bucket.low !== last.low || bucket.high !== last.high) flaws.add('The histograms have different bounds. Overlapping buckets are drawn as one cell.');
      last.high = Math.max(last.high, bucket.high);
      last.count += bucket.count;
    } else cells.push({ ...bucket });
  }
  return cells;
}

/** heightsOf spaces bounds evenly, or by their logarithm: native histograms omit empty buckets, which must still take space. */
function heightsOf(bounds: number[], logarithmic: boolean): Map<number, number> {
  const rows = bounds.slice(1).map((high, i) => {
    const low = bounds[i]!;
    const size = Math.abs(Math.log(high / low));
    return logarithmic && Number.isFinite(size) && Math.min(Math.abs(low), Math.abs(high)) > tiny ? size : 0;
  });
  const fallback = rows.reduce((sum, size) => sum + size, 0) / Math.min(rows.length, 20) || 1; // for rows that reach zero or infinity
  const tops = [0];
  for (const size of rows) tops.push(tops.at(-1)! + (size || fallback));
  return new Map(bounds.map((bound, i) => [bound, tops[i]! / tops.at(-1)!]));
}

export function boundText(bound: number): string {
  return Math.abs(bound) === tiny ? '0' : precise(bound, 4);
}

export function bucketText({ low, high }: Bucket): string {
  if (low === -Infinity) return `up to ${boundText(high)}`;
  if (high === Infinity) return `above ${boundText(low)}`;
  return low === -tiny && high === tiny ? '0' : `${boundText(low)} to ${boundText(high)}`;
}

/** ticksOf returns the labels of the axis by their height, at least gap apart. */
export function ticksOf(heights: Heat['heights'], gap: number): Map<number, string> {
  const ticks = new Map<number, string>();
  let last = -Infinity;
  for (const [bound, height] of heights) {
    if (bound === -Infinity || bound === -tiny || height - last < gap) continue;
    ticks.set(height, boundText(bound));
    last = height;
  }
  return ticks;
}
