// The moments at which problems began. Charts show them, since a line may change
// its course for that reason.
import { signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type uPlot from 'uplot';
import type { ClusterEvent } from '../cluster/answers';
import { SECOND } from '../format';
import { useLive } from '../live';
import { sender } from '../tenant';

export interface Mark { at: number; text: string }

/** marks are in the order of time. Whoever may not see the cluster sees those of the own tenants. */
export const marks = signal<Mark[]>([]);

/** useMarks keeps the marks up to date. */
export function useMarks(): void {
  const { data } = useLive<ClusterEvent[]>(sender.value && !sender.value.confined ? 'admin/events' : '', { limit: '500' }, 30 * SECOND);
  useEffect(() => {
    const next = marksOf(data ?? []);
    if (JSON.stringify(next) !== JSON.stringify(marks.peek())) marks.value = next; // else all charts would be drawn again
  }, [data]);
}

export function marksOf(events: ClusterEvent[]): Mark[] {
  return events.filter(event => event.kind === 'begun').map(event => ({ at: Date.parse(event.at), text: event.text })).sort((a, b) => a.at - b.at);
}

/** close is how near two lines may be, in px. Of several that are nearer, only the first is drawn: a lost node causes many problems. */
const close = 4;

/** drawMarks draws a dotted line at each mark, and its text to the left if there is room. */
export function drawMarks(u: uPlot, ratio: number, { line, ink, ground }: { line: string; ink: string; ground: string }): void {
  const { ctx, bbox } = u;
  const { min, max } = u.scales.x as { min: number; max: number };
  let before = -Infinity;
  let free = bbox.left;
  ctx.save();
  ctx.font = `${12 * ratio}px system-ui, sans-serif`;
  ctx.textAlign = 'left';
  ctx.textBaseline = 'top';
  ctx.lineJoin = 'round';
  for (const { at, text } of marks.peek()) {
    const x = Math.round(u.valToPos(at / SECOND, 'x', true)) + 0.5;
    if (at / SECOND < min || at / SECOND > max || x - before < close * ratio) continue;
    before = x;
    ctx.setLineDash([2 * ratio, 3 * ratio]);
    ctx.lineWidth = ratio;
    ctx.strokeStyle = line;
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    const gap = 6 * ratio;
    const { width } = ctx.measureText(text);
    const left = x - gap - width >= free ? x - gap - width : x + gap;
    free = Math.max(x, left + width) + gap;
    if (free > bbox.left + bbox.width + gap) continue;
    ctx.setLineDash([]);
    ctx.lineWidth = 4 * ratio;
    ctx.strokeStyle = ground;
    ctx.strokeText(text, left, bbox.top + 2 * ratio);
    ctx.fillStyle = ink;
    ctx.fillText(text, left, bbox.top + 2 * ratio);
  }
  ctx.restore();
}
