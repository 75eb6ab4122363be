import { useLayoutEffect, useRef } from 'preact/hooks';
import { bytes, date, many, whole } from '../format';
import { now } from '../now';
import { nodeOf } from './answers';
import { type Cell, type Column, describe, type Layout, type View } from './cells';

interface Props {
  layout: Layout;
  view: View;
  /** numbers are those of the nodes, by name. */
  numbers: Map<string, number>;
  silent: Set<string>;
  chosen?: number;
  /** only is the name of a node whose sets are shown; all others are pale. */
  only: string;
  choose: (set: number) => void;
}

/** arrows are how far keys go, in columns and rows. */
const arrows: Record<string, [number, number]> = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
/** turned are the same where days go down, the newest first, and shards across. */
const turned: typeof arrows = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [1, 0], ArrowDown: [-1, 0] };

/** has reports whether a cell has a set. */
export const has = (cell: Cell, set?: number) => cell.set.set === set || cell.others.some(other => other.set === set);

/**
 * SetGrid shows where the sets are, and which of them need a look. Arrows walk over it.
 *
 * There are thousands of cells, so each is one element with a class and a name. It lies where
 * its row and its place in that say, and the grid hears the events of all of them.
 */
export function SetGrid({ layout: { columns, rows, cells, shards }, view, numbers, silent, chosen, only, choose }: Props) {
  const grid = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => { grid.current!.scrollLeft = grid.current!.scrollWidth; }, [columns.length]); // today is on the right
  const first = cells.find(cell => has(cell, chosen)) ?? cells[0];
  const at = now();
  const placeOf = (event: Event): [number, number] | undefined => {
    const cell = (event.target as Element).closest('[role=gridcell]');
    const row = cell?.parentElement;
    return row ? [[...row.children].indexOf(cell!) - 1, [...grid.current!.querySelectorAll('.shard')].indexOf(row)] : undefined;
  };
  const focus = (column: number, row: number) => {
    const cell = grid.current!.querySelectorAll('.shard')[row]?.children[column + 1] as HTMLElement | undefined;
    if (column < 0 || !cell) return;
    cell.tabIndex = -1;
    cell.focus();
  };
  const open = (event: Event) => {
    const place = placeOf(event);
    const cell = place && rows[place[1]]?.[place[0]];
    if (!cell) return;
    focus(...place);
    choose(cell.set.set);
  };
  const press = (event: KeyboardEvent) => {
    const isTurned = getComputedStyle(grid.current!).display === 'flex';
    const by = (isTurned ? turned : arrows)[event.key];
    const place = placeOf(event);
    if (!place || !by && event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    if (by) focus(place[0] + by[0], place[1] + by[1]);
    else open(event);
  };
  const name = (event: Event) => {
    const cell = (event.target as Element).closest<HTMLElement>('.cell');
    if (cell) cell.title = cell.ariaLabel ?? '';
  };
  const largest = Math.max(1, ...columns.map(c => c.bytes / c.buckets.length));
  const copies = Math.max(1, ...cells.map(c => c.nodes.length));
  const widths = columns.map(c => ({ past: 'minmax(4px, 24px)', today: `${copies * 24 + 92}px`, ahead: `${Math.max(60, copies * 24 + 12)}px` })[c.when]).join(' ');
  return (
    <div ref={grid} class="sets" tabIndex={-1} role="grid" aria-label="Sets by shard and day" onKeyDown={press} onClick={open} onPointerOver={name} style={{ '--columns': widths }}>
      <div class="bars" aria-hidden="true">
        <span />
        {columns.map(column => <Bar key={column.start} column={column} share={column.bytes / column.buckets.length / largest} />)}
      </div>
      {rows.map((row, i) => (
        <div key={i} role="row" class="shard">
          <span role="rowheader" class="name">{i * shards}</span>
          {row.map((cell, j) => {
            if (!cell) return <i key={j} role="gridcell" />;
            const wide = columns[j]!.when !== 'past' && cell.mark !== 'differs';
            return (
              <i key={j} role="gridcell" class={classOf(cell, view, only) + (wide ? ' members' : '')} aria-label={describe(cell, silent, at)}
                tabIndex={cell === first ? 0 : undefined} aria-selected={cell === first && has(cell, chosen) ? true : undefined}>
                {wide ? <Members cell={cell} numbers={numbers} silent={silent} today={columns[j]!.when === 'today'} /> : cell.mark === 'differs' && view === 'state' ? '≠' : null}
              </i>
            );
          })}
        </div>
      ))}
      <div class="days" aria-hidden="true">
        <span />
        {columns.map((column, i) => <span key={column.start} class={column.when === 'past' ? '' : 'wide'}>{labelOf(columns, i)}</span>)}
      </div>
    </div>
  );
}

function classOf(cell: Cell, view: View, only: string): string {
  const pale = only && !cell.nodes.includes(only) ? ' pale' : '';
  if (view !== 'state') return `cell level${cell.level}${pale}`;
  return `cell ${cell.mark}${cell.cold ? ' cold' : ''}${cell.short ? ' short' : ''}${cell.late ? ' late' : ''}${pale}`;
}

/** Members are the numbers of a set's nodes, the leader's first, and what is to be said of today's sets. */
function Members({ cell: { set, mark, behind }, numbers, silent, today }: { cell: Cell; numbers: Map<string, number>; silent: Set<string>; today: boolean }) {
  const members = [...set.members].sort((a, b) => Number(b === set.leader) - Number(a === set.leader));
  return (
    <>
      {members.map(member => {
        const node = nodeOf(member);
        return <b key={member} class={silent.has(node) ? 'away' : member === set.leader && mark === 'open' ? 'leads' : ''} data-number={numbers.get(node) ?? '?'} />;
      })}
      {today && <span class={behind ? 'warn-ink' : ''} data-text={behind ? `${whole(behind)} behind` : set.change ? set.change.replace(/\d+@/g, '') : set.bytes ? bytes(set.bytes) : ''} />}
    </>
  );
}

/** Bar shows the size of a day. */
function Bar({ column, share }: { column: Column; share: number }) {
  if (column.when !== 'past') return <span class="wide">{column.when === 'today' ? 'Takes samples' : 'Planned'}</span>;
  const days = column.buckets.length > 1 ? `${many(column.buckets.length, 'bucket')} from ${date(column.start)}` : date(column.start);
  return <i title={`${days}: ${bytes(column.bytes)}`} style={{ height: Math.round(share * 32) + 'px' }} />;
}

/** labelOf returns the day under a column, where there is room for it. */
function labelOf(columns: Column[], i: number): string {
  const before = columns.filter(c => c.when === 'past').length - i; // today
  return before <= 0 || before % 7 === 0 || i === 0 && before % 7 > 2 ? date(columns[i]!.start).slice(5) : '';
}
