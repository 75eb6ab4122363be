import { useMemo } from 'preact/hooks';
import type uPlot from 'uplot';
import { many, short } from '../format';
import { Blank, Notice } from '../parts/notice';
import { type Bucket, bucketText, type Heat, heatOf, ticksOf } from './buckets';
import { type Drawing, Plot, useDark, type Zoom } from './plot';
import type { Series } from './result';

const levels = 32;

/** tickGap is the least distance of two labels, as a part of the chart's height. */
const tickGap = 0.07;

/** Scale has the colours for counts from min to max. */
interface Scale { min: number; max: number; colours: string[] }

/** Heatmap draws the sum of all histograms in an answer. */
export function Heatmap({ series, times, zoom }: { series: Series[]; times: number[]; zoom: Zoom }) {
  const dark = useDark();
  const { heat, scale, fullest, drawing } = useMemo(() => {
    const heat = heatOf(series, times);
    const cells = heat.columns.flat();
    const scale = scaleOf(cells, dark);
    return { heat, scale, fullest: cells.find(cell => cell.count === scale.max), drawing: () => drawingOf(heat, scale) };
  }, [series, dark]);
  if (!heat.histograms) {
    return <Blank title="No histograms">A heatmap needs native histograms, or buckets with the label <code>le</code>, as from <code>sum by (le) (rate(…_bucket[5m]))</code>.</Blank>;
  }
  const histograms = many(heat.histograms, 'histogram');
  return (
    <>
      {heat.flaws.map(text => <Notice key={text} kind="warn">{text}</Notice>)}
      {heat.skipped > 0 && <Notice>{many(heat.skipped, 'series is', 'series are')} not part of a histogram, and not drawn.</Notice>}
      {scale.min === scale.max ? <Blank title="No observations">All buckets are empty at this time.</Blank> : (
        <>
          <Plot times={times} drawing={drawing} zoom={zoom} name={`Heatmap of ${histograms}`} summary={fullest ? `The fullest bucket is ${bucketText(fullest)}.` : ''} />
          <p class="key heat">
            <span>{short(scale.min)}<i style={{ background: `linear-gradient(to right, ${scale.colours.join()})` }} />{short(scale.max)} in a bucket</span>
            {heat.histograms > 1 && <span>Sum of {histograms}</span>}
          </p>
        </>
      )}
    </>
  );
}

/** scaleOf gives higher counts more contrast with the page, so the order does not depend on seeing hues. */
function scaleOf(cells: Bucket[], dark: boolean): Scale {
  const colourAt = (part: number) => (dark ? `oklch(${0.36 + 0.56 * part} ${0.09 + 0.07 * part} ${270 - 165 * part})` : `oklch(${0.9 - 0.58 * part} ${0.07 + 0.06 * part} ${170 + 105 * part})`);
  return {
    min: cells.reduce((min, { count }) => Math.min(min, count), 0),
    max: cells.reduce((max, { count }) => Math.max(max, count), 0),
    colours: Array.from({ length: levels }, (_, level) => colourAt(level / (levels - 1))),
  };
}

function drawingOf(heat: Heat, scale: Scale): Drawing {
  const { columns, heights } = heat;
  const ticks = ticksOf(heights, tickGap);
  return {
    series: [{ auto: false, paths: () => null, points: { show: false } }], // uPlot needs a series for its vertical axis
    values: [columns.map(() => 0)],
    range: [0, 1],
    axis: { splits: () => [...ticks.keys()], values: () => [...ticks.values()] },
    cursor: { points: { show: false } },
    hooks: { draw: [u => drawCells(u, heat, scale)] },
    tip(u, step) {
      const y = u.posToVal(u.cursor.top!, 'y');
      const cell = columns[step]!.find(({ low, high }) => heights.get(low)! <= y && y <= heights.get(high)!);
      return cell && { y, body: <><b>{short(cell.count)}</b>in the bucket {bucketText(cell)}</> };
    },
  };
}

/** drawCells draws the fullest cells last, since several may share a pixel. */
function drawCells(u: uPlot, { columns, heights }: Heat, { min, max, colours }: Scale): void {
  const times = u.data[0];
  const between = (step: number, other: number) => Math.round(u.valToPos((times[step]! + (times[other] ?? times[step]!)) / 2, 'x', true));
  const atY = (bound: number) => Math.round(u.valToPos(heights.get(bound)!, 'y', true));
  const boxes = colours.map((): [number, number, number, number][] => []);
  columns.forEach((column, step) => {
    const left = between(step, step - 1);
    const width = Math.max(1, between(step, step + 1) - left);
    for (const { low, high, count } of column) {
      boxes[Math.round((count - min) / (max - min) * (levels - 1))]?.push([left, atY(high), width, Math.max(1, atY(low) - atY(high))]);
    }
  });
  u.ctx.save();
  colours.forEach((colour, level) => {
    u.ctx.fillStyle = colour;
    for (const box of boxes[level]!) u.ctx.fillRect(...box);
  });
  u.ctx.restore();
}
