// How the fields for the start and the end change the time range. Each function returns undefined for a text that is not a time.
import { parseMoment, parseSpan, SECOND } from '../format';
import { now } from '../now';
import type { View } from './view';

export type Period = Pick<View, 'range' | 'end'>;

/** An address has whole seconds. */
const floored = (t: number) => Math.floor(t / SECOND) * SECOND;

/** maxTime is the end of the years with four digits. */
const maxTime = Date.UTC(9999, 11, 31);

/** parseAge reads now-6h. */
function parseAge(text: string): number | undefined {
  return parseSpan(/^now *- *(\w+[a-z])$/i.exec(text.trim())?.[1] ?? '');
}

function parseTime(text: string, local: boolean): number | undefined {
  const age = parseAge(text);
  const t = age ? now() - age : parseMoment(text, local);
  return t !== undefined && t >= 0 && t < maxTime ? floored(t) : undefined;
}

/** withStart keeps the end. A start after the end moves the whole range, so that the two can be typed in any order. */
export function withStart({ range, end }: Period, text: string, local: boolean): Period | undefined {
  const start = parseTime(text, local);
  if (start === undefined) return undefined;
  const age = parseAge(text);
  if (age && !end) return { range: age, end };
  end ??= floored(now()); // or the start would move with the clock
  return start < end ? { range: end - start, end } : { range, end: start + range };
}

/** withEnd keeps a fixed start that is before the new end. Otherwise, and for "now", it keeps the length of the range. */
export function withEnd({ range, end }: Period, text: string, local: boolean): Period | undefined {
  if (/^(now)?$/i.test(text.trim())) return { range, end: undefined };
  const next = parseTime(text, local);
  if (!next) return undefined;
  return { range: end && end - range < next ? next - (end - range) : range, end: next };
}
