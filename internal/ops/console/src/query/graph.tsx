import { useSignal } from '@preact/signals';
import { useMemo, useRef } from 'preact/hooks';
import { many } from '../format';
import { Notice } from '../parts/notice';
import type { Asked } from './ask';
import { Chart } from './chart';
import { everything, shortKeyOf, shownOf } from './choice';
import { colourOf, slotsOf } from './colours';
import { Heatmap } from './heatmap';
import { Legend } from './legend';
import type { Zoom } from './plot';
import { common, keyOf, type Line, linesOf, type Series, telling } from './result';
import type { Panel } from './view';

/** Graph draws the answer of a range query. Native histograms alone are always a heatmap. */
export function Graph({ asked, panel, adjust, zoom }: { asked: Asked; panel: Panel; adjust: (panel: Partial<Panel>) => void; zoom: Zoom }) {
  const series = asked.data.result as Series[];
  const { choice = everything, display, fromZero = false } = panel;
  const lines = useMemo(() => linesOf(series, asked.times), [asked]);
  const but = useMemo(() => common(lines.map(line => line.metric)), [lines]);
  const order = useMemo(() => telling(lines.map(line => line.metric)), [lines]);
  const shown = useMemo(() => (choice.keys.length ? shownOf(choice, lines.map(line => shortKeyOf(line.metric))) : lines.map(() => true)), [choice, lines]);
  const colours = useColours(lines);
  const hot = useSignal<number | null>(null);
  if (display === 'heatmap' || !lines.length) return <Heatmap series={series} times={asked.times} zoom={zoom} />;
  const histograms = series.filter(s => s.histograms).length;
  const both = { lines, colours, shown, hot, but, order };
  return (
    <>
      {histograms > 0 && <Notice>{many(histograms, 'series is a native histogram', 'series are native histograms')}. Heatmap shows those, and <code>histogram_quantile(0.99, …)</code> makes a line of one.</Notice>}
      <Chart {...both} times={asked.times} stacked={display === 'stacked'} fromZero={fromZero} zoom={zoom} />
      <Legend {...both} choice={choice} choose={next => adjust({ choice: next })} />
    </>
  );
}

function useColours(lines: Line[]): string[] {
  const slots = useRef(new Map<string, number>());
  return useMemo(() => {
    const keys = lines.map(line => keyOf(line.metric));
    slots.current = slotsOf(keys, slots.current);
    return keys.map(key => colourOf(slots.current.get(key)!));
  }, [lines]);
}
