import type { Signal } from '@preact/signals';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { clock, date, DAY, MINUTE, moment, SECOND, short } from '../format';
import { Labels } from './labels';
import { drawMarks, marks } from './marks';
import { dotsOf, few, type Line, type Metric } from './result';
import { local, zoned, zoneName } from './zone';

/** coloured is the number of lines with a colour of their own: not every eye tells more apart. */
export const coloured = 6;

export function colourOf(index: number): string {
  return index < coloured ? `--s${index + 1}` : '--rest';
}

interface Props {
  lines: Line[];
  times: number[];
  /** shown says which lines are drawn. */
  shown: boolean[];
  /** hot is the line that is pointed at, in the chart or in its legend. */
  hot: Signal<number | null>;
  but: Metric;
  order: string[];
  zoom: (from: number, to: number) => void;
}

interface Tip { line: Line; at: number; value: number; left: number; top: number; right: boolean }

/** Chart draws lines over time, from zero. The largest six have colours, the others are grey. */
export function Chart({ lines, times, shown, hot, but, order, zoom }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [tip, setTip] = useState<Tip>();
  const dark = useDark();
  const start = times[0]!;
  const end = times.at(-1)!;
  const latest = useRef(zoom);
  latest.current = zoom;

  useLayoutEffect(() => { // in the same frame as the legend
    const element = box.current!;
    // The largest are drawn last, over all others.
    const index = (series: number | null) => (series ? lines.length - series : null);
    const point = (u: uPlot) => {
      const line = hot.value === null ? undefined : lines[hot.value];
      const i = u.cursor.idx;
      const value = i == null ? null : line?.values[i];
      if (!line || i == null || value == null) return setTip(undefined);
      const left = u.valToPos(times[i]! / SECOND, 'x');
      setTip({ line, at: times[i]!, value, left: left + u.bbox.left / devicePixelRatio, top: u.valToPos(value, 'y'), right: left > u.over.clientWidth / 2 });
    };
    const style = getComputedStyle(element);
    const colour = (name: string) => style.getPropertyValue(name);
    const problem = { line: colour('--warn'), ink: colour('--warn-ink'), ground: colour('--ground') };
    const colours = lines.slice(0, coloured + 1).map((_, i) => colour(colourOf(i)));
    const u = new uPlot({
      width: element.clientWidth, height: element.clientHeight,
      legend: { show: false },
      focus: { alpha: 0.2 },
      tzDate: local.value ? undefined : seconds => uPlot.tzDate(new Date(seconds * SECOND), 'Etc/UTC'),
      cursor: {
        y: false, points: { one: true, size: 8 }, focus: { prox: 1e4 }, drag: { x: true, y: false, setScale: false },
        sync: { key: 'query', setSeries: false, scales: ['x', null] },
      },
      scales: {
        x: { min: start / SECOND, max: end / SECOND },
        y: { range: u => rangeOf(lines.filter((_, i) => u.series[lines.length - i]!.show)) },
      },
      axes: [
        { stroke: colour('--quiet'), font: axisFont, grid: { stroke: colour('--line'), width: 1 }, ticks: { show: false }, size: 28, space: 80, values: (_, at, _axis, _space, gap) => at.map(t => timeText(zoned(t * SECOND), gap * SECOND)) },
        { stroke: colour('--quiet'), font: axisFont, grid: { stroke: colour('--line'), width: 1 }, ticks: { show: false }, size: 56, values: (_, at) => at.map(short) },
      ],
      series: [{}, ...lines.map((line, i) => ({
        stroke: colours[Math.min(i, coloured)], width: i < coloured ? 1.5 : 1, show: shown[i], points: pointsOf(line, colours[Math.min(i, coloured)]), paths, auto: false,
      })).reverse()],
      hooks: {
        setSeries: [(_, series, options) => { if ('focus' in options) hot.value = index(series); }],
        setCursor: [point],
        draw: [chart => drawMarks(chart, uPlot.pxRatio, problem)],
        setSelect: [chart => {
          const { left, width } = chart.select;
          if (width < 8) return;
          latest.current(chart.posToVal(left, 'x') * SECOND, chart.posToVal(left + width, 'x') * SECOND);
          chart.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
        }],
      },
    }, [times.map(time => time / SECOND), ...lines.map(line => line.values).reverse()], element);
    plot.current = u;
    const leave = () => { hot.value = null; setTip(undefined); };
    element.addEventListener('pointerleave', leave);
    const resized = new ResizeObserver(() => { // it also reports the first size, which would draw everything twice
      if (element.clientWidth !== u.width) u.setSize({ width: element.clientWidth, height: element.clientHeight });
    });
    resized.observe(element);
    let focused: number | null = null;
    const unsubscribe = hot.subscribe(i => {
      if (i !== focused) u.setSeries(i === null ? null : lines.length - i, { focus: true }, false);
      focused = i;
    });
    let known = marks.peek();
    const unmark = marks.subscribe(next => {
      if (next !== known) u.redraw(false);
      known = next;
    });
    return () => {
      unmark();
      unsubscribe();
      resized.disconnect();
      element.removeEventListener('pointerleave', leave);
      u.destroy();
    };
  }, [lines, dark, local.value]);

  useEffect(() => {
    const u = plot.current!;
    const changed = shown.flatMap((show, i) => (u.series[lines.length - i]!.show === show ? [] : [i]));
    if (!changed.length) return; // an empty batch would draw everything again
    u.batch(() => changed.forEach(i => u.setSeries(lines.length - i, { show: shown[i] }, false)));
  }, [shown]);

  const label = `${lines.length} series from ${moment(zoned(start))} to ${moment(zoned(end))} ${zoneName()}. Their values are in the list below.`;
  const begun = marks.value.filter(mark => mark.at >= start && mark.at <= end).map(mark => ` At ${clock(zoned(mark.at))}, a problem began: ${mark.text}.`);
  return (
    <div class="chart">
      <div ref={box} role="img" aria-label={label + begun.join('')} />
      {tip && (
        <div class={tip.right ? 'tip left' : 'tip'} style={{ left: `${tip.left}px`, top: `${tip.top}px` }}>
          <span class="quiet">{moment(zoned(tip.at))}</span>
          <b>{short(tip.value)}</b>
          <Labels metric={tip.line.metric} but={but} order={order} />
        </div>
      )}
    </div>
  );
}

const axisFont = '12px system-ui, sans-serif';

/** timeText is a label of the axis of time. A new day says its date. */
export function timeText(t: number, gap: number): string {
  if (t % DAY === 0) return date(t).slice(5);
  return gap < MINUTE ? moment(t).slice(11) : clock(t);
}

/** rangeOf returns the ends of the axis of values. It has zero in it, and room for the texts of marks. */
function rangeOf(lines: Line[]): [number, number] {
  const low = Math.min(0, ...lines.map(line => line.smallest));
  const high = Math.max(0, ...lines.map(line => line.largest));
  return low === high ? [0, 1] : [low, high * 1.08];
}

/** paths returns the path of a line, which has a gap where values are unknown. uPlot's own takes twice the time, since it knows more kinds of charts. */
function paths(u: uPlot, series: number, from: number, to: number): uPlot.Series.Paths {
  const { left, top, width, height } = u.bbox;
  const { x, y } = u.scales as { x: { min: number; max: number }; y: { min: number; max: number } };
  const perX = width / (x.max - x.min);
  const perY = height / (y.max - y.min);
  const times = u.data[0];
  const values = u.data[series]!;
  const stroke = new Path2D();
  let drawn = false;
  for (let i = from; i <= to; i++) {
    const value = values[i];
    if (value == null) {
      drawn = false;
      continue;
    }
    const atX = left + (times[i]! - x.min) * perX;
    const atY = top + (y.max - value) * perY;
    if (drawn) stroke.lineTo(atX, atY);
    else stroke.moveTo(atX, atY);
    drawn = true;
  }
  return { stroke, fill: null, clip: null, flags: 0 };
}

function pointsOf(line: Line, fill?: string): uPlot.Series.Points {
  const dots = dotsOf(line);
  return dots.length ? { show: true, size: dots.length > few ? 4 : 8, fill, filter: () => dots } : { show: false };
}

/** useDark reports whether the system is dark. A canvas does not follow it by itself. */
function useDark(): boolean {
  const [query] = useState(() => matchMedia('(prefers-color-scheme: dark)'));
  const [dark, setDark] = useState(query.matches);
  useEffect(() => {
    const change = () => setDark(query.matches);
    query.addEventListener('change', change);
    return () => query.removeEventListener('change', change);
  }, []);
  return dark;
}
