// Which metrics there are. Their names are never loaded as a whole: the server searches and counts.
import { type Answer, call, search } from '../api';
import { now } from '../now';
import { literal, quoted } from './selector';

/** most is the number of names or values that are listed at once. */
export const most = 200;

export interface Count { value: string; series: number }

/** Counted is the server's count of the series of a selector, with that of the day before if there was one. */
export interface Counted {
  headStats: { numSeries: number };
  labelValueCountByLabelName: { name: string; value: number }[];
  values?: Count[];
  before?: Counted;
}

export interface Entry {
  name: string;
  series?: number;
  before?: number;
}

/** Metric is what a search says of a metric. */
export interface Metric { name: string; type?: string; help?: string }

/** entriesOf returns the counted values, the largest first. */
export function entriesOf({ values = [], before }: Counted): Entry[] {
  const earlier = new Map(before?.values?.map(({ value, series }) => [value, series]));
  return values.map(({ value, series }) => ({ name: value, series, before: earlier.get(value) }));
}

/** named selects metrics by their names. */
function named(names: string[]): string {
  return `{__name__=~${quoted(names.map(literal).join('|'))}}`;
}

/** today is the time in which metrics are searched: that of the series that are counted. */
function today(): Record<string, string> {
  const end = now() / 1000;
  return { start: String(end - end % 86_400), end: String(end) };
}

/** describe asks what the metrics are. */
export async function describe(names: string[], signal?: AbortSignal): Promise<Answer<Metric[]>> {
  const found = await search<Metric>('metric_names', { ...today(), 'match[]': named(names), include_metadata: 'true', limit: String(most) }, signal);
  return { data: found.results, warnings: [], infos: [] };
}

export interface Found { entries: Entry[]; metrics: Metric[]; more: boolean }

/** find looks for a text in the names of metrics, and for its words in their help. */
export async function find(text: string, signal?: AbortSignal): Promise<Answer<Found>> {
  const found = await search<Metric>('metric_names', {
    ...today(), 'search[]': text, search_help: 'true', include_metadata: 'true', case_sensitive: 'false', fuzz_alg: 'jarowinkler', sort_by: 'score', limit: String(most),
  }, signal);
  const names = found.results.map(metric => metric.name);
  if (!names.length) return { data: { entries: [], metrics: [], more: false }, warnings: [], infos: [] };
  const counted = await call<Counted>('status/tsdb', { 'match[]': named(names), by: '__name__', limit: String(most) }, signal);
  const entries = entriesOf(counted.data);
  const known = new Set(entries.map(entry => entry.name));
  return { ...counted, data: { entries: [...entries, ...names.filter(name => !known.has(name)).map(name => ({ name }))], metrics: found.results, more: found.more } };
}
