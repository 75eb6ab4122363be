// The range and the labels of a chart's axes.
import { clock, date, DAY, MINUTE, moment, precise } from '../format';

/** noise is the relative difference up to which values count as equal. Sums and rates have such rounding errors. */
export const noise = 1e-12;

const maxDigits = 15;

/** rangeOf returns the ends of an axis for values from low to high. It leaves space for the texts of marks, but adds no negative part for that. */
export function rangeOf(low: number, high: number, withZero: boolean): [number, number] {
  if (low > high || low === 0 && high === 0) return [0, 1];
  if (withZero) [low, high] = [Math.min(0, low), Math.max(0, high)];
  const spread = isFlat(low, high) ? Math.abs(high) : high - low;
  return [Math.max(low - spread * 0.08, low < 0 ? -Infinity : 0), high + spread * 0.08];
}

function isFlat(low: number, high: number): boolean {
  return high - low <= Math.abs(high) * noise;
}

/** digitsOf returns how many significant digits show a change by a tenth of the way from low to high, or less. */
export function digitsOf(low: number, high: number): number {
  if (isFlat(low, high)) return 3;
  return Math.max(3, Math.ceil(Math.log10(Math.max(-low, high) / (high - low))) + 2);
}

/** multiplesOf returns the ticks from low to high. uPlot's own rounds a first tick like 0.9999999 to 1, and so omits those below. */
export function multiplesOf(gap: number, low: number, high: number): number[] {
  const first = Math.ceil(low / gap);
  return Array.from({ length: Math.floor(high / gap) - first + 1 }, (_, i) => (first + i) * gap);
}

/** tickTexts writes evenly spaced values with as many digits as they have. */
export function tickTexts(ticks: number[], gap: number): string[] {
  let count = 3;
  while (count < maxDigits && ticks.some(tick => Math.abs(+tick.toPrecision(count) - tick) > gap / 100)) count++;
  return ticks.map(tick => precise(tick, count));
}

/** timeText is a label of the axis of time. A new day says its date. */
export function timeText(t: number, gap: number): string {
  if (t % DAY === 0 || gap >= DAY) return date(t).slice(5);
  return gap < MINUTE ? moment(t).slice(11) : clock(t);
}
