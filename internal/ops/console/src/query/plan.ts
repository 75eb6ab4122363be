// The plan of a query as a table. It is loaded after the first answer, so it imports nothing.

/** Part is what stats=all says of a part of a plan. */
export interface Part {
  name: string;
  seconds: number;
  series: number;
  samples: number;
  fallback?: string;
  narrowedBy?: string[];
  reused?: boolean;
  inputs?: Part[];
}

/** Line is a part with its depth in the tree. */
export interface Line { depth: number; name: string; note: string; numbers: string[] }

function noteOf({ fallback, narrowedBy, reused }: Part): string {
  if (fallback) return `left to Prometheus’ slower engine: ${fallback.replaceAll('_', ' ')}`;
  if (narrowedBy) return `reads only the other side’s values of ${narrowedBy.join(', ')}`;
  return reused ? 'evaluated once, above' : '';
}

/** linesOf lists a part, and below it its inputs. */
export function linesOf(part: Part, depth = 0): Line[] {
  const numbers = [`${(part.seconds * 1000).toFixed(1)} ms`, part.series.toLocaleString('en'), part.samples ? part.samples.toLocaleString('en') : ''];
  return [{ depth, name: part.name, note: noteOf(part), numbers }, ...(part.inputs ?? []).flatMap(input => linesOf(input, depth + 1))];
}

function add(to: Element, tag: string, textContent: string, className = ''): HTMLElement {
  return to.appendChild(Object.assign(document.createElement(tag), { textContent, className }));
}

const shown = new WeakMap<Element, Part | undefined>();

/** show puts the plan of a result into an element. It stays open or closed from one answer to the next. */
export function show(within: Element | null, { stats }: { stats?: { plan?: Part } }): void {
  if (!within || shown.get(within) === stats?.plan) return; // the focus would be lost
  shown.set(within, stats?.plan);
  const open = !!within.querySelector('details')?.open;
  within.replaceChildren();
  if (!stats?.plan) return;
  const details = Object.assign(add(within, 'details', ''), { open });
  add(details, 'summary', 'Plan', 'quiet small');
  const plan = stats.plan;
  details.addEventListener('toggle', () => fill(add(details, 'table', '') as HTMLTableElement, plan), { once: true });
}

function fill(table: HTMLTableElement, plan: Part): void {
  const heads = ['Own time', 'Series', 'Samples read'];
  const top = table.createTHead().insertRow();
  add(top, 'th', 'Part');
  for (const head of heads) add(top, 'th', head, 'number');
  const body = table.createTBody();
  for (const { depth, name, note, numbers } of linesOf(plan)) {
    const row = body.insertRow();
    const cell = add(row, 'td', '', 'wide');
    cell.style.paddingLeft = `${Math.min(depth, 12) * 16}px`;
    add(cell, 'code', name, 'words');
    if (note) add(cell, 'div', note, 'quiet small');
    numbers.forEach((text, i) => { add(row, 'td', text, 'number').dataset.label = heads[i]; });
  }
}
