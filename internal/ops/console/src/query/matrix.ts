// Reads the answer of a range query. JSON.parse would make an array and a string of each sample,
// and with that garbage, 200 series of 250 points take a quarter longer to draw.
import { parseValue, type Series } from './result';

/** opening begins the samples of a series. It cannot stand within a JSON string, where quotes are escaped. */
const opening = '"values":[[';

/** parseMatrix is JSON.parse, but a series has its floats in "samples", as time, value, time, value. */
export function parseMatrix(text: string): unknown {
  const all: number[][] = [];
  let rest = '';
  let from = 0;
  for (let at = text.indexOf(opening); at >= 0; at = text.indexOf(opening, from)) {
    const end = text.indexOf(']]', at);
    if (end < 0) break; // it is cut off, which JSON.parse says
    rest += `${text.slice(from, at)}"samples":${all.length}`;
    all.push(samplesOf(text, at + opening.length, end));
    from = end + 2;
  }
  const body = JSON.parse(rest + text.slice(from));
  for (const series of body.data?.result ?? []) {
    if (typeof series.samples === 'number') series.samples = all[series.samples];
    else if (series.values) series.samples = (series as Series).values!.flatMap(([time, value]) => [time, parseValue(value)]); // written with spaces
  }
  return body;
}

/** samplesOf reads 1,"2"],[3,"4" from a part of a text. */
function samplesOf(text: string, from: number, to: number): number[] {
  const samples: number[] = [];
  while (from < to) {
    const open = text.indexOf('"', from);
    const close = text.indexOf('"', open + 1);
    if (open < 0 || close < 0 || close > to) throw new SyntaxError('a sample has no value');
    samples.push(Number(text.slice(from, open - 1)), parseValue(text.slice(open + 1, close)));
    from = close + '"],['.length;
  }
  return samples;
}
