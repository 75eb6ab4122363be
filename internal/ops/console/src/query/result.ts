// The results of PromQL, made ready to be drawn.

import type { Part } from './plan';

export type Metric = Record<string, string>;
type Point = [number, string];

export interface Histogram {
  count: string;
  sum: string;
  /** buckets are those that are not empty. */
  buckets?: [inclusion: number, low: string, high: string, count: string][];
}

export interface Series {
  metric: Metric;
  value?: Point;
  values?: Point[];
  /** samples are the values of a range query, as parseMatrix has them. */
  samples?: number[];
  histogram?: [number, Histogram];
  histograms?: [number, Histogram][];
}

export interface Result {
  resultType: 'matrix' | 'vector' | 'scalar' | 'string';
  result: Series[] | Point;
  stats?: { timings: { execTotalTime: number }; samples: { totalQueryableSamples: number }; sets?: { read: number; nodes: number }; plan?: Part };
}

/** Line is a series of a graph, with what its legend says. */
export interface Line {
  metric: Metric;
  /** values has one for each step, or null. */
  values: (number | null)[];
  /** last is the last value, which may be NaN or infinite. The chart has no place for such values. */
  last: number;
  /** mean, largest and smallest are those of the finite values. Without any, they are infinite. */
  mean: number;
  largest: number;
  smallest: number;
  /** whole means that there is a finite value for each step. */
  whole: boolean;
  /** until is when the last value was, in ms, if there is none later on. */
  until?: number;
}

/** keyOf tells series apart, also in a later answer. */
export function keyOf(metric: Metric): string {
  return JSON.stringify(metric);
}

/** addNewest adds the result of an instant query to that of a range query that ended before. */
export function addNewest(all: Result, { resultType, result, stats }: Result): void {
  const series = all.result as Series[];
  if (all.stats && stats) all.stats.samples.totalQueryableSamples += stats.samples.totalQueryableSamples;
  const known = new Map(series.map(s => [keyOf(s.metric), s]));
  const newest = resultType === 'scalar' ? [{ metric: {}, value: result as Point }] : result as Series[];
  for (const { metric, value, histogram } of newest) {
    let one = known.get(keyOf(metric));
    if (!one) series.push(one = { metric });
    if (value) (one.samples ??= []).push(value[0], parseValue(value[1]));
    if (histogram) (one.histograms ??= []).push(histogram);
  }
}

/** onlyNative reports whether a range query found native histograms, and nothing to draw a line of. */
export function onlyNative({ result }: Result): boolean {
  return result.length > 0 && (result as Series[]).every(s => !s.samples);
}

/** linesOf returns the series of a graph by their mean, the largest first. Times are in ms. */
export function linesOf(result: Series[], times: number[]): Line[] {
  return result.filter(s => s.samples).map(s => lineOf(s, times)).sort((a, b) => b.mean - a.mean || 0);
}

function lineOf(series: Series, times: number[]): Line {
  // Without null, an array has bare numbers, which takes a third of the time: so gaps are filled as they come.
  const values: (number | null)[] = [];
  let last = NaN;
  let until = -1;
  let sum = 0;
  let known = 0;
  let largest = -Infinity;
  let smallest = Infinity;
  const samples = series.samples!;
  for (let at = 0; at < samples.length; at += 2) {
    const time = Math.round(samples[at]! * 1000);
    while (times[values.length]! < time) values.push(null);
    if (times[values.length] !== time) continue;
    last = samples[at + 1]!;
    until = values.length;
    const value = Number.isFinite(last) ? last : null;
    values.push(value);
    if (value === null) continue;
    sum += value;
    known++;
    if (value > largest) largest = value;
    if (value < smallest) smallest = value;
  }
  while (values.length < times.length) values.push(null);
  return {
    metric: series.metric, values, last, mean: known ? sum / known : -Infinity, largest, smallest, whole: known === times.length,
    until: until < times.length - 3 ? times[until] : undefined,
  };
}

/** few is the number of values up to which a line is too short to be noticed. */
export const few = 5;

/** dotsOf returns the steps that are drawn as dots: all of a short line, else those without a neighbour to draw a line to. */
export function dotsOf({ values, whole }: Line): number[] {
  if (whole) return [];
  const known: number[] = [];
  values.forEach((value, i) => { if (value !== null) known.push(i); });
  return known.length <= few ? known : known.filter(i => values[i - 1] == null && values[i + 1] == null);
}

export function parseValue(text: string): number {
  return text === '+Inf' ? Infinity : text === '-Inf' ? -Infinity : Number(text);
}

/** common returns the labels that all series have in common. */
export function common(metrics: Metric[]): Metric {
  const first = metrics[0];
  if (!first || metrics.length < 2) return {};
  return Object.fromEntries(Object.entries(first).filter(([name, value]) => metrics.every(m => m[name] === value)));
}

/** long is the mean length from which on values come last, since they push all others away. */
const long = 60;

/** telling returns the names of labels, those with the most values first. */
export function telling(metrics: Metric[]): string[] {
  const values = new Map<string, Set<string>>();
  for (const metric of metrics) {
    for (const [name, value] of Object.entries(metric)) {
      if (!values.has(name)) values.set(name, new Set());
      values.get(name)!.add(value);
    }
  }
  const weight = (name: string) => {
    const all = [...values.get(name)!];
    const length = all.reduce((sum, value) => sum + value.length, 0) / all.length;
    return all.length * (length > long ? 0.01 : 1);
  };
  const weights = new Map([...values.keys()].map(name => [name, weight(name)]));
  return [...weights.keys()].sort((a, b) => weights.get(b)! - weights.get(a)!);
}

/** Row is a series in a table. */
export interface Row {
  id: number;
  metric: Metric;
  text: string;
  value: number;
}

/** most is how many samples of one series a table shows. */
const most = 20;

export function rowsOf({ resultType, result }: Result): Row[] {
  if (resultType === 'scalar' || resultType === 'string') {
    const [, text] = result as Point;
    return [{ id: 0, metric: {}, text, value: parseValue(text) }];
  }
  return (result as Series[]).map((series, id) => {
    if (series.value) return { id, metric: series.metric, text: series.value[1], value: parseValue(series.value[1]) };
    if (series.histogram) return { id, metric: series.metric, ...histogramText(series.histogram[1]) };
    const points = [
      ...(series.values ?? []).map(([time, text]) => `${text} @${time}`),
      ...(series.histograms ?? []).map(([time, histogram]) => `${histogramText(histogram).text} @${time}`),
    ];
    const left = points.length - most;
    return { id, metric: series.metric, text: points.slice(0, most).join('\n') + (left > 0 ? `\nand ${left} more` : ''), value: points.length };
  });
}

function histogramText({ count, sum }: Histogram): { text: string; value: number } {
  return { text: `histogram: count ${count}, sum ${sum}`, value: parseValue(count) };
}
