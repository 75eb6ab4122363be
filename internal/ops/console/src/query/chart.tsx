import type { Signal } from '@preact/signals';
import { useCallback } from 'preact/hooks';
import type uPlot from 'uplot';
import { precise } from '../format';
import { digitsOf, multiplesOf, rangeOf, tickTexts } from './axis';
import { translucent } from './colours';
import { Labels } from './labels';
import { type Drawing, Plot, type Resolve, type Zoom } from './plot';
import { dotsOf, few, type Line, type Metric } from './result';
import { type Shape, stack } from './stack';

interface Props {
  lines: Line[];
  colours: string[];
  times: number[];
  /** shown says which lines are drawn. */
  shown: boolean[];
  stacked: boolean;
  fromZero: boolean;
  /** hot is the line that is pointed at, in the chart or in its legend. */
  hot: Signal<number | null>;
  but: Metric;
  order: string[];
  zoom: Zoom;
}

/** maxThick is the number of lines up to which they are drawn thicker. */
const maxThick = 12;

/** Chart draws series over time, as lines or as stacked areas. */
export function Chart(props: Props) {
  const { lines, times, shown, stacked, fromZero, zoom } = props;
  const drawing = useCallback((resolve: Resolve) => drawingOf(props, resolve), [lines, shown.join(), stacked, fromZero]);
  return <Plot times={times} drawing={drawing} zoom={zoom} name={`${lines.length} series${stacked ? ', stacked,' : ''}`} summary="Their values are in the list below." />;
}

function drawingOf({ lines, colours, shown, stacked, fromZero, hot, but, order }: Props, resolve: Resolve): Drawing {
  const shapes: Shape[] = stacked ? stack(lines, shown) : lines;
  const visible = shapes.filter((_, i) => shown[i]);
  const range = rangeOf(Math.min(...visible.map(shape => shape.smallest)), Math.max(...visible.map(shape => shape.largest)), fromZero);
  // The largest lines are drawn last, over all others. flip converts between our index and uPlot's.
  const flip = (index: number) => lines.length - index;
  const dist = (u: uPlot, series: number, step: number, valueAt: number, pointerAt: number) => {
    const base = shapes[flip(series)]!.base?.[step];
    const inArea = base !== undefined && (u.valToPos(base, 'y') - pointerAt) * (valueAt - pointerAt) < 0;
    return inArea ? 0 : valueAt - pointerAt;
  };
  return {
    range,
    axis: { splits: (_, _axis, low, high, gap) => multiplesOf(gap, low, high), values: (_, ticks, _axis, _space, gap) => tickTexts(ticks, gap) },
    cursor: { points: { one: true, size: 8 }, focus: { prox: 1e4, dist } },
    values: shapes.map(shape => shape.values).reverse(),
    series: lines.map((line, i): uPlot.Series => {
      const stroke = resolve(colours[i]!);
      return {
        stroke, fill: stacked ? translucent(stroke) : undefined, width: visible.length > maxThick ? 1 : 1.5,
        show: shown[i], points: pointsOf(line, stroke), paths: u => pathsOf(u, shapes[i]!), auto: false,
      };
    }).reverse(),
    hooks: { setSeries: [(_, series, options) => { if ('focus' in options) hot.value = series ? flip(series) : null; }] },
    tip(_, step) {
      const i = hot.value ?? -1;
      const y = shapes[i]?.values[step];
      if (y == null) return undefined;
      const { values, metric, smallest, largest } = lines[i]!;
      const digits = Math.max(digitsOf(smallest, largest), digitsOf(...range)) + 1;
      return { y, body: <><b>{precise(values[step]!, digits)}</b><Labels metric={metric} but={but} order={order} /></> };
    },
    attach(u) {
      hot.value = null; // its index may now be that of another line
      u.root.addEventListener('pointerleave', () => { hot.value = null; });
      let focused: number | null = null;
      return hot.subscribe(i => {
        if (i !== focused) u.setSeries(i === null ? null : flip(i), { focus: true }, false);
        focused = i;
      });
    },
  };
}

/** pathsOf returns a line and its area, with gaps where values are unknown. uPlot's own takes twice the time, since it knows more kinds of charts. */
function pathsOf(u: uPlot, { values, base }: Shape): uPlot.Series.Paths {
  const { left, top, width, height } = u.bbox;
  const { x, y } = u.scales as { x: { min: number; max: number }; y: { min: number; max: number } };
  const perX = width / (x.max - x.min);
  const perY = height / (y.max - y.min);
  const times = u.data[0];
  const atX = (step: number) => left + (times[step]! - x.min) * perX;
  const atY = (value: number) => top + (y.max - value) * perY;
  const stroke = new Path2D();
  const fill = base ? new Path2D() : null;
  const trace = (path: Path2D, from: number, to: number) => {
    path.moveTo(atX(from), atY(values[from]!));
    for (let i = from + 1; i < to; i++) path.lineTo(atX(i), atY(values[i]!));
  };
  for (let from = 0, to = 0; from < values.length; from = ++to) {
    while (to < values.length && values[to] !== null) to++;
    if (to === from) continue;
    trace(stroke, from, to);
    if (!fill) continue;
    trace(fill, from, to);
    for (let i = to - 1; i >= from; i--) fill.lineTo(atX(i), atY(base![i]!));
  }
  return { stroke, fill, clip: null, flags: 0 };
}

function pointsOf(line: Line, fill: string): uPlot.Series.Points {
  const dots = dotsOf(line);
  return dots.length ? { show: true, size: dots.length > few ? 4 : 8, fill, filter: () => dots } : { show: false };
}
