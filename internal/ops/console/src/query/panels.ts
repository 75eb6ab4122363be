// Panels keep their state while others are added and removed, also by Back.
import type { Panel } from './view';

let last = 0;

/** idsOf returns the ids of the panels, given those of the panels before. */
export function idsOf(panels: Panel[], before: Panel[], ids: number[]): number[] {
  const same = (a?: Panel, b?: Panel) => JSON.stringify(a) === JSON.stringify(b);
  const most = Math.min(panels.length, before.length);
  let head = 0;
  while (head < most && same(panels[head], before[head])) head++;
  let tail = 0;
  while (tail < most - head && same(panels.at(-1 - tail), before.at(-1 - tail))) tail++;
  // In between, panels were changed, or others have come.
  const kept = panels.length === before.length;
  return panels.map((_, i) => (i < head || kept ? ids[i]! : i >= panels.length - tail ? ids[i - panels.length + ids.length]! : ++last));
}
