// What all charts share: the axis of time, zooming, marks and the tooltip.
import { signal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { clock, moment, SECOND } from '../format';
import { Notice } from '../parts/notice';
import { timeText } from './axis';
import { drawMarks, marks } from './marks';
import { local, zoned, zoneName } from './zone';

/** library is uPlot. Only the query page needs it, so it is a file of its own. */
const library = signal<typeof uPlot | 'failed' | undefined>(undefined);

export function loadPlot(): void {
  import('uplot').then(loaded => { library.value = loaded.default; }, () => { library.value = 'failed'; });
}

export type Zoom = (from: number, to: number) => void;

/** Resolve replaces the variables in a CSS colour, which a canvas does not know. */
export type Resolve = (colour: string) => string;

/** Drawing is what one kind of chart adds. */
export interface Drawing {
  series: uPlot.Series[];
  values: (number | null)[][];
  /** range and axis are vertical. */
  range: [number, number];
  axis: uPlot.Axis;
  cursor: uPlot.Cursor;
  hooks: uPlot.Hooks.Arrays;
  /** tip describes what is under the pointer, and says where that is on the vertical axis. */
  tip: (u: uPlot, step: number) => { y: number; body: ComponentChildren } | undefined;
  /** attach is called with the new chart, and returns its cleanup. */
  attach?: (u: uPlot) => () => void;
}

interface Props {
  times: number[];
  /** drawing must keep its identity until the chart is to be drawn again. */
  drawing: (resolve: Resolve) => Drawing;
  /** name and summary describe the chart to a screen reader. */
  name: string;
  summary: string;
  zoom: Zoom;
}

interface Tip { at: number; body: ComponentChildren; left: number; top: number; right: boolean }

export function Plot({ times, drawing, name, summary, zoom }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const [tip, setTip] = useState<Tip>();
  const dark = useDark();
  const latest = useRef(zoom);
  latest.current = zoom;
  const UPlot = library.value;

  useLayoutEffect(() => { // in the same frame as the legend
    if (typeof UPlot !== 'function') return;
    const element = box.current!;
    const size = () => ({ width: element.clientWidth, height: element.clientHeight });
    const style = getComputedStyle(element);
    const resolve: Resolve = colour => colour.replace(/var\((.+?)\)/g, (_, variable) => style.getPropertyValue(variable).trim());
    const own = drawing(resolve);
    const problem = { line: resolve('var(--warn)'), ink: resolve('var(--warn-ink)'), ground: resolve('var(--ground)') };
    const u = new UPlot({
      ...size(), ...optionsOf(own, times, resolve),
      tzDate: local.value ? undefined : seconds => UPlot.tzDate(new Date(seconds * SECOND), 'Etc/UTC'),
      plugins: [{
        hooks: {
          setCursor: chart => setTip(element.matches(':hover') ? tipOf(chart, own, times) : undefined), // other charts move the cursor too
          draw: chart => drawMarks(chart, UPlot.pxRatio, problem),
          setSelect: chart => zoomToSelection(chart, latest.current),
        },
      }],
    }, [times.map(time => time / SECOND), ...own.values], element);
    const detach = own.attach?.(u);
    const resized = new ResizeObserver(() => { // it also reports the first size, which would draw everything twice
      if (element.clientWidth !== u.width) u.setSize(size());
    });
    resized.observe(element);
    let known = marks.peek();
    const unmark = marks.subscribe(next => {
      if (next !== known) u.redraw(false);
      known = next;
    });
    return () => {
      unmark();
      detach?.();
      resized.disconnect();
      u.destroy();
      setTip(undefined);
    };
  }, [UPlot, drawing, dark, local.value]);

  if (UPlot === 'failed') return <Notice kind="bad">The code that draws charts could not be loaded. Reload the page.</Notice>;
  const [start, end] = [times[0]!, times.at(-1)!];
  const label = `${name} from ${moment(zoned(start))} to ${moment(zoned(end))} ${zoneName()}. ${summary}`;
  const begun = marks.value.filter(mark => mark.at >= start && mark.at <= end).map(mark => ` At ${clock(zoned(mark.at))}, a problem began: ${mark.text}.`);
  return (
    <div class="chart" onPointerLeave={() => setTip(undefined)}>
      <div ref={box} role="img" aria-label={label + begun.join('')} />
      {tip && (
        <div class={tip.right ? 'tip left' : 'tip'} style={{ left: `${tip.left}px`, top: `${tip.top}px` }}>
          <span class="quiet">{moment(zoned(tip.at))}</span>
          {tip.body}
        </div>
      )}
    </div>
  );
}

function optionsOf({ series, range, axis, cursor, hooks }: Drawing, times: number[], resolve: Resolve): Omit<uPlot.Options, 'width' | 'height'> {
  const look = { stroke: resolve('var(--quiet)'), font: '12px system-ui, sans-serif', grid: { stroke: resolve('var(--line)'), width: 1 }, ticks: { show: false } };
  return {
    series: [{}, ...series], hooks,
    legend: { show: false },
    focus: { alpha: 0.2 },
    cursor: { y: false, drag: { x: true, y: false, setScale: false }, sync: { key: 'query', setSeries: false, scales: ['x', null] }, ...cursor },
    scales: { x: { min: times[0]! / SECOND, max: times.at(-1)! / SECOND }, y: { range: () => range } },
    axes: [
      { ...look, size: 28, space: 80, values: (_, at, _axis, _space, gap) => at.map(t => timeText(zoned(t * SECOND), gap * SECOND)) },
      { ...look, size: (_, texts: string[] | null) => 8 * Math.max(7, ...(texts ?? []).map(text => text.length + 1)), ...axis },
    ],
  };
}

function tipOf(u: uPlot, { tip }: Drawing, times: number[]): Tip | undefined {
  const step = u.cursor.idx;
  const found = step != null && tip(u, step);
  if (!found) return undefined;
  const at = times[step]!;
  const left = u.valToPos(at / SECOND, 'x');
  return { at, body: found.body, left: left + u.bbox.left / devicePixelRatio, top: u.valToPos(found.y, 'y'), right: left > u.over.clientWidth / 2 };
}

function zoomToSelection(u: uPlot, zoom: Zoom): void {
  const { left, width } = u.select;
  if (width < 8) return;
  zoom(u.posToVal(left, 'x') * SECOND, u.posToVal(left + width, 'x') * SECOND);
  u.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
}

/** useDark reports whether the system is dark. A canvas does not follow it by itself. */
export function useDark(): boolean {
  const [query] = useState(() => matchMedia('(prefers-color-scheme: dark)'));
  const [dark, setDark] = useState(query.matches);
  useEffect(() => {
    const change = () => setDark(query.matches);
    query.addEventListener('change', change);
    return () => query.removeEventListener('change', change);
  }, []);
  return dark;
}
