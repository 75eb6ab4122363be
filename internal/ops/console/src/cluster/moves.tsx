import { to } from '../address';
import { bytes, many } from '../format';
import { useLive } from '../live';
import { Copy } from '../parts/controls';
import { Age } from '../parts/notice';
import { type Column, Table } from '../parts/table';
import type { Move } from './answers';

const stateOf = (move: Move) => (move.blocked ? `blocked: ${move.blocked}` : move.running ? 'running' : 'waiting');

/** progress says how much is still to move. */
export function progress(moves: Move[]): string {
  const size = moves.reduce((sum, move) => sum + (move.bytes ?? 0), 0);
  const blocked = moves.filter(move => move.blocked).length;
  const running = moves.filter(move => move.running && !move.blocked).length;
  const left = many(new Set(moves.map(move => move.set)).size, 'set') + (size ? ` with ${bytes(size)} of sealed files` : '');
  return `Still to move: ${left}. ${running} running, ${moves.length - running - blocked} waiting, ${blocked} blocked.`;
}

const columns: Column<Move>[] = [
  { head: 'Set', cell: move => <a href={to('cluster', { set: String(move.set) })}>{move.set}</a>, sort: move => move.set },
  { head: 'Reason', cell: move => move.reason, sort: move => move.reason },
  { head: 'From', cell: move => move.from ?? '–', sort: move => move.from ?? '' },
  { head: 'To', cell: move => move.to ?? '–', sort: move => move.to ?? '' },
  { head: 'Size', cell: move => (move.bytes ? bytes(move.bytes) : '–'), number: true, sort: move => move.bytes ?? 0 },
  { head: 'State', cell: stateOf, wide: true, sort: stateOf },
];

/** Moves lists the replicas that the cluster still has to move, if there are any. */
export function Moves() {
  const live = useLive<Move[]>('admin/moves', { if_known: 'true' });
  if (!live.data?.length) return null;
  return (
    <section>
      <div class="head">
        <div>
          <h2>Moves</h2>
          <p class="quiet">{progress(live.data)}</p>
        </div>
        <Copy text="quorate ctl sets moves" />
      </div>
      <Age of={live} />
      <Table columns={columns} rows={live.data} id={move => `${move.set} ${move.from}`} />
    </section>
  );
}
