// What the query page shows, as its address says it. The names are those of Prometheus, so that
// its links work here, and ours there.
import { DAY, HOUR, MINUTE, moment, parseMoment, parseSpan, promSpan, SECOND } from '../format';
import type { Choice } from './choice';

export type Consistency = '' | 'strong' | 'stale';

export interface Panel {
  expr: string;
  table: boolean;
  consistency: Consistency;
  /** partial means that the answer may lack sets that cannot be read. */
  partial?: boolean;
  /** choice is which lines of the graph are drawn. It is no part of the question. */
  choice?: Choice;
  /** display is how a graph is drawn, if not as lines. */
  display?: 'stacked' | 'heatmap';
  /** fromZero means that the axis of values includes zero. */
  fromZero?: boolean;
}

/** questionOf is a text that differs between panels that ask the server for different things. */
export function questionOf({ expr, table, consistency, partial }: Panel): string {
  return JSON.stringify([expr, table, consistency, !!partial]);
}

export interface View {
  panels: Panel[];
  /** range is the time that graphs show, in ms. */
  range: number;
  /** end is when it ends. Without it, that is now. */
  end?: number;
  /** step is the time between two values. Without it, it depends on the range. */
  step?: number;
  /** refresh is the pause after which queries run again, in ms. */
  refresh?: number;
}

export const refreshes = [5, 15, 30, 60, 300].map(s => s * SECOND);

export const newPanel: Panel = { expr: '', table: false, consistency: '' };

/** withExpr returns a panel with another expression. Stale and partial reads were allowed only for the earlier one. */
export function withExpr(panel: Panel, expr: string): Panel {
  return { ...panel, expr, choice: undefined, partial: undefined, consistency: panel.consistency === 'stale' ? '' : panel.consistency };
}

const usualRange = HOUR;
const steps = [1, 5, 10, 15, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 21600, 43200, 86400].map(s => s * SECOND);
/** points is how many values of a series a graph has at most, unless the step is chosen. */
const points = 250;

export function viewOf(query: URLSearchParams): View {
  const panels: Panel[] = [];
  for (let i = 0; query.has(`g${i}.expr`); i++) {
    const consistency = query.get(`g${i}.consistency`) ?? '';
    const only = query.get(`g${i}.only`);
    const keys = only || query.get(`g${i}.hide`);
    const display = query.get(`g${i}.stacked`) === '1' ? 'stacked' : query.get(`g${i}.display_mode`); // Prometheus reads both
    panels.push({
      expr: query.get(`g${i}.expr`)!,
      table: /^(1|table)$/.test(query.get(`g${i}.tab`) ?? ''),
      consistency: consistency === 'strong' || consistency === 'stale' ? consistency : '',
      ...query.get(`g${i}.partial`) === 'allow' && { partial: true },
      ...keys && { choice: { only: !!only, keys: keys.split('.') } },
      ...(display === 'stacked' || display === 'heatmap') && { display },
      ...query.get(`g${i}.y_axis_min`) === '0' && { fromZero: true },
    });
  }
  const refresh = parseSpan(query.get('refresh') ?? '') ?? 0;
  return {
    panels: panels.length ? panels : [newPanel],
    range: parseSpan(query.get('g0.range_input') ?? '') ?? usualRange,
    end: parseMoment(query.get('g0.end_input') ?? ''),
    step: parseSpan(query.get('g0.step_input') ?? ''),
    ...refreshes.includes(refresh) && { refresh },
  };
}

export function queryOf(view: View, tenant = ''): URLSearchParams {
  const query = new URLSearchParams();
  view.panels.forEach((panel, i) => {
    query.set(`g${i}.expr`, panel.expr);
    query.set(`g${i}.tab`, panel.table ? '1' : '0');
    if (panel.consistency) query.set(`g${i}.consistency`, panel.consistency);
    if (panel.partial) query.set(`g${i}.partial`, 'allow');
    if (panel.choice?.keys.length) query.set(`g${i}.${panel.choice.only ? 'only' : 'hide'}`, panel.choice.keys.join('.'));
    if (panel.display) query.set(`g${i}.display_mode`, panel.display);
    if (panel.fromZero) query.set(`g${i}.y_axis_min`, '0');
  });
  query.set('g0.range_input', promSpan(view.range));
  if (view.end) query.set('g0.end_input', moment(view.end));
  if (view.step) query.set('g0.step_input', String(view.step / SECOND));
  if (view.refresh) query.set('refresh', promSpan(view.refresh));
  if (tenant) query.set('tenant', tenant); // whoever gets the address sees the same
  return query;
}

export function stepOf(view: View): number {
  return view.step ?? steps.find(step => view.range / step <= points) ?? Math.ceil(view.range / points / DAY) * DAY;
}

/** Steps are the times of a graph's values, in ms. */
export interface Steps {
  start: number;
  end: number;
  step: number;
  /** newest is one more time after the end, where the graph would else lack much. */
  newest?: number;
}

/** stepsOf returns the steps of a graph until a moment. They are whole, so that a repeated query finds those that the server has cached. */
export function stepsOf(view: View, until: number): Steps {
  const step = stepOf(view);
  const end = Math.floor(until / step) * step;
  return { start: end - Math.floor(view.range / step) * step, end, step, newest: step > MINUTE && until > end ? until : undefined };
}

export function timesOf({ start, end, step, newest }: Steps): number[] {
  const times = Array.from({ length: Math.round((end - start) / step) + 1 }, (_, i) => start + i * step);
  return newest ? [...times, newest] : times;
}

/** zoomed returns the view of a part of a graph, in whole steps. */
export function zoomed(view: View, from: number, to: number): View {
  const unit = to - from > 10 * MINUTE ? MINUTE : SECOND;
  return { ...view, range: Math.max(10 * SECOND, Math.round((to - from) / unit) * unit), end: Math.round(to / SECOND) * SECOND };
}
