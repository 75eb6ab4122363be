import { useState } from 'preact/hooks';
import type { Vitals } from '../cluster/answers';
import { clock, DAY, MINUTE, SECOND, short, span } from '../format';

interface Signal {
  series: string;
  name: string;
  text: (value: number) => string;
  /** bad reports whether a value needs a look. */
  bad?: (value: number) => boolean;
}

const rate = (v: number) => short(v) + '/s';
const seconds = (v: number) => span(v * SECOND);
const some = (v: number) => v > 0;

const signals: Signal[] = [
  { series: 'written', name: 'Samples written', text: rate },
  { series: 'refused', name: 'Samples rejected', text: rate, bad: some },
  { series: 'write_p99', name: 'Write time, p99', text: seconds },
  { series: 'queries', name: 'Queries', text: rate },
  { series: 'query_p99', name: 'Query time, p99', text: seconds },
  { series: 'failed', name: 'Requests that failed', text: rate, bad: some },
  { series: 'short', name: 'Sets that lack a replica', text: short, bad: some },
  { series: 'disk', name: 'Fullest disk', text: v => Math.round(v * 100) + ' %' }, // a problem says when it is too full
];

/** shortest is the least number of steps that are shown. */
const shortest = 20;

/** known leaves out the time before the first value, since a server that has just started would show nothing but an empty space. */
export function known(vitals: Vitals): Vitals {
  const all = Object.values(vitals.series);
  const length = Math.max(0, ...all.map(values => values.length));
  const first = Math.min(...all.map(values => values.findIndex(v => v !== null)).map(i => (i < 0 ? length : i)));
  const cut = Math.max(0, Math.min(first, length - shortest));
  if (!cut) return vitals;
  return {
    ...vitals, start: new Date(Date.parse(vitals.start) + cut * vitals.step * SECOND).toISOString(),
    series: Object.fromEntries(Object.entries(vitals.series).map(([name, values]) => [name, values.slice(cut)])),
  };
}

/** dayBefore returns the values of a day before. Those come from an answer of its own, which may be older. Partial sums are left out. */
export function dayBefore(vitals: Vitals, earlier: Vitals): Vitals['series'] {
  const step = vitals.step * SECOND;
  const shift = Math.round((Date.parse(vitals.start) - DAY - Date.parse(earlier.start)) / step);
  const whole = earlier.missing?.length ? Infinity : (Date.parse(earlier.partial_until ?? earlier.start) - Date.parse(earlier.start)) / step;
  const value = (name: string, i: number) => (i < whole ? null : earlier.series[name]?.[i] ?? null);
  return Object.fromEntries(Object.entries(vitals.series).map(([name, values]) => [name, values.map((_, i) => value(name, i + shift))]));
}

/** lacking says what the values leave out, or nothing. */
export function lacking({ missing = [], partial_until: until }: Vitals): string {
  const sentences = [];
  if (missing.length) sentences.push(`These lines leave out what ${missing.join(', ')} measured.`);
  if (until) sentences.push(`Before ${clock(Date.parse(until))}, the figures lack nodes that have started since.`);
  return sentences.join(' ');
}

/** Signals are small lines over one axis of time, over those of the day before. Under the pointer, all say their values of that moment. */
export function Signals({ vitals: all, before: earlier, marks }: { vitals: Vitals; before?: Vitals; marks: number[] }) {
  const [at, setAt] = useState<number>();
  const vitals = known(all);
  const before = earlier && dayBefore(vitals, earlier);
  const start = Date.parse(vitals.start);
  const step = vitals.step * SECOND;
  const length = Math.max(2, ...Object.values(vitals.series).map(values => values.length));
  const part = (t: number) => (t - start) / ((length - 1) * step);
  const point = (event: PointerEvent) => {
    const line = (event.currentTarget as Element).querySelector('.spark')!.getBoundingClientRect();
    const x = (event.clientX - line.left) / line.width;
    setAt(x >= 0 && x <= 1 ? Math.round(x * (length - 1)) : undefined);
  };
  if (Object.values(vitals.series).every(values => values.every(v => v === null))) {
    return <section><div class="head"><h2>The last minutes</h2></div><p class="quiet">The server has just started. The first figures come within a minute.</p></section>;
  }
  const yesterday = before && Object.values(before).some(values => values.some(v => v !== null));
  const begun = marks.map(part).filter(x => x > 0 && x < 1);
  return (
    <section>
      <div class="head">
        <h2>The last {span((length - 1) * step)}</h2>
        <p class="small quiet">
          {at !== undefined ? `at ${clock(start + at * step)}` : (
            <>{yesterday && <span><i class="before" /> the day before</span>}{begun.length > 0 && <span><i class="begun" /> a problem began</span>}</>
          )}
        </p>
      </div>
      {lacking(vitals) && <p class={vitals.missing?.length ? 'small warn-ink' : 'small quiet'}>{lacking(vitals)}</p>}
      <dl class="signals" onPointerMove={point} onPointerLeave={() => setAt(undefined)}>
        {signals.filter(s => vitals.series[s.series]).map(s => {
          const values = vitals.series[s.series]!;
          const value = at === undefined ? lastOf(values) : values[at];
          const bad = value != null && !!s.bad?.(value);
          return (
            <div key={s.series}>
              <dt>{s.name}</dt>
              <dd class={bad ? 'now warn-ink' : 'now'}>{value == null ? <span class="quiet">unknown</span> : s.text(value)}</dd>
              <dd><Spark values={values} before={before?.[s.series] ?? []} length={length} marks={begun} at={at} bad={bad} /></dd>
            </div>
          );
        })}
        <div class="axis" aria-hidden="true">
          {[0, 1 / 3, 2 / 3].map(x => <span key={x}>{clock(start + Math.round(x * (length - 1) * step / MINUTE) * MINUTE)}</span>)}<span>now</span>
        </div>
      </dl>
    </section>
  );
}

/** lastOf returns the newest known value, unless it is older than two steps. */
export function lastOf(values: (number | null)[]): number | null | undefined {
  return values.slice(-3).findLast(v => v !== null);
}

const width = 600;
const height = 32;

/** line returns the path of values in the box of a Spark, up to the value top. It has a gap where a value is unknown. */
export function line(values: (number | null)[], length: number, top: number): string {
  let path = '';
  let pen = 'M';
  values.forEach((v, i) => {
    if (v === null) {
      pen = 'M';
      return;
    }
    path += `${pen}${(i / (length - 1) * width).toFixed(1)} ${(height - v / top * (height - 2)).toFixed(1)}`;
    pen = 'L';
  });
  return path;
}

function Spark({ values, before, length, marks, at, bad }: { values: (number | null)[]; before: (number | null)[]; length: number; marks: number[]; at?: number; bad: boolean }) {
  const top = Math.max(1e-9, ...values.map(v => v ?? 0), ...before.map(v => v ?? 0));
  const rule = (x: number, name: string) => <line key={name + x} class={name} x1={x * width} x2={x * width} y1={-4} y2={height + 4} />;
  return (
    <svg class={bad ? 'spark bad' : 'spark'} viewBox={`0 0 ${width} ${height + 2}`} preserveAspectRatio="none" aria-hidden="true">
      {marks.map(x => rule(x, 'begun'))}
      <path class="before" d={line(before, length, top)} />
      <path d={line(values, length, top)} />
      {at !== undefined && rule(at / (length - 1), 'at')}
    </svg>
  );
}
