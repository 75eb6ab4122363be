import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { call, type Refusal } from '../api';
import { ago, bytes, date, short, whole } from '../format';
import { useLive } from '../live';
import { Copy } from '../parts/controls';
import { Age, Failed, Notice } from '../parts/notice';
import { Table } from '../parts/table';
import { mayChange } from '../tenant';
import type { Node, Replica, ReplicaSet, SetDetails } from './answers';
import { type Checksum, compare, type Verdict } from './compare';
import { MoveLead, Remake } from './setchanges';

interface Props {
  id: number;
  nodes: Node[];
  /** others are the sets that share the cell of the grid with this one. */
  others: ReplicaSet[];
  choose: (set: number) => void;
  /** changed is called when the lead or a replica has moved. */
  changed: () => void;
}

/** mostOthers is the number of sets in the same cell that are listed. */
const mostOthers = 24;

/** SetCard describes one set and its replicas. */
export function SetCard({ id, nodes, others, choose, changed }: Props) {
  const live = useLive<SetDetails>('admin/describe/set', { set: String(id) });
  const [asked, setAsked] = useState<'lead' | 'replica'>();
  const sums = useChecksums(id);
  const set = live.data;
  if (!set) return live.error ? <Failed error={live.error} again={live.again} /> : <div class="card" aria-busy="true"><h2>Set {id}</h2></div>;
  const close = () => setAsked(undefined);
  const again = () => {
    live.again();
    changed();
  };
  return (
    <div class="card">
      <div class="head">
        <h2>Set {id}: {date(Date.parse(set.start))}, shard {set.shard}</h2>
        <div class="row">
          {mayChange() && (
            <>
              <button type="button" class="button low" onClick={sums.ask} disabled={sums.busy}>{sums.busy ? 'Comparing …' : 'Compare checksums'}</button>
              {!set.sealed && set.members.length > 1 && <button type="button" class="button low" onClick={() => setAsked('lead')}>Move the lead …</button>}
              <button type="button" class="button low" onClick={() => setAsked('replica')}>Rebuild a replica …</button>
            </>
          )}
          <Copy text={`quorate ctl sets describe ${id}`} />
        </div>
      </div>
      <Age of={live} />
      {sums.error && <Failed error={sums.error} again={sums.ask} />}
      <Trouble set={set} />
      <Facts set={set} />
      <Replicas set={set} nodes={nodes} sums={sums.list} />
      {others.length > 0 && (
        <p class="row others">
          <span class="quiet">In the same cell:</span>
          {others.slice(0, mostOthers).map(o => <button key={o.set} type="button" class="button low" onClick={() => choose(o.set)}>{o.set}: {date(Date.parse(o.start)).slice(5)}, shard {o.shard}</button>)}
          {others.length > mostOthers && <span class="quiet">and {whole(others.length - mostOthers)} more</span>}
        </p>
      )}
      {asked === 'lead' && <MoveLead set={set} close={close} changed={again} />}
      {asked === 'replica' && <Remake set={set} nodes={nodes} close={close} changed={again} />}
    </div>
  );
}

/** useChecksums asks the nodes for the checksums of a set's replicas when somebody wants to know. */
function useChecksums(id: number) {
  const [state, setState] = useState<{ list?: Checksum[]; busy?: boolean; error?: Refusal }>({});
  const ask = async () => {
    setState({ busy: true });
    try {
      setState({ list: (await call<Checksum[]>('admin/sets/checksum', { set: String(id) })).data });
    } catch (error) {
      setState({ error: error as Refusal });
    }
  };
  return { ...state, ask };
}

function Trouble({ set }: { set: SetDetails }) {
  const differing = set.replicas.filter(r => r.differs).length;
  if (set.state === 'disputed') return <Notice kind="bad"><b>The replicas differ, and no majority agrees.</b> The set is read from its log until somebody decides which replica stays.</Notice>;
  if (differing && differing === set.replicas.length) return <Notice kind="bad"><b>No replica is whole.</b> The overview says what to do.</Notice>;
  if (differing) return <Notice kind="warn"><b>{differing === 1 ? 'One replica differs.' : `${differing} replicas differ.`}</b> It is replaced by a copy from another node.</Notice>;
  return null;
}

function Facts({ set }: { set: SetDetails }) {
  // Of an open set, the replica with the most samples has applied most of the log.
  const best = set.replicas.filter(r => r.serving === 'log').sort((a, b) => (b.samples ?? 0) - (a.samples ?? 0))[0];
  const samples = set.sealed?.samples ?? (best && (best.samples ?? 0));
  const series = set.sealed?.series ?? best?.series;
  const size = set.sealed?.bytes ?? (best && sizeOf(best));
  const checked = set.replicas.flatMap(r => (r.checked_at ? [Date.parse(r.checked_at)] : []));
  return (
    <dl class="facts">
      <Fact name="State">{set.state}{set.cold && ', cold: only in the archive'}</Fact>
      {set.policy && <Fact name="Policy">{set.policy}</Fact>}
      {set.change && <Fact name="Change">{set.change}</Fact>}
      {samples !== undefined && <Fact name="Samples">{short(samples)}</Fact>}
      {series !== undefined && <Fact name="Series">{short(series)}</Fact>}
      {size !== undefined && <Fact name={set.cold ? 'Size' : 'Size of a replica'}>{bytes(size)}</Fact>}
      {!!set.sealed && !!samples && <Fact name="Bytes a sample">{short(set.sealed.bytes / samples)}</Fact>}
      {checked.length > 0 && <Fact name="Last checked">{ago(Math.min(...checked))}</Fact>}
    </dl>
  );
}

export function Fact({ name, children }: { name: string; children: ComponentChildren }) {
  return <div><dt>{name}</dt><dd>{children}</dd></div>;
}

const sizeOf = (r: Replica) => (r.file_bytes ?? 0) + (r.log_bytes ?? 0);

function Replicas({ set, nodes, sums }: { set: SetDetails; nodes: Node[]; sums?: Checksum[] }) {
  const zones = new Map(nodes.map(n => [n.name, n.zone]));
  const verdicts = sums && compare(sums);
  return (
    <Table rows={set.replicas} id={replica => replica.replica} columns={[
      { head: 'Replica', cell: r => r.replica },
      { head: 'Node', cell: r => <><span class="node">{r.node}</span> <span class="quiet node">{zones.get(r.node)}</span></> },
      { head: 'Role', cell: r => (r.leader ? <b>leads</b> : r.role) },
      { head: 'State', cell: r => <State replica={r} /> },
      { head: 'Entries behind', number: true, cell: r => (r.lag === undefined ? '–' : whole(r.lag)) },
      { head: 'Size', number: true, cell: r => (r.broken || set.cold && r.remote ? '–' : bytes(sizeOf(r))) },
      { head: 'Checksum', cell: r => <Sum replica={r} set={set} own={sums?.find(s => s.replica === r.replica)} verdict={verdicts?.get(r.replica)} /> },
    ]} />
  );
}

function State({ replica }: { replica: Replica }) {
  if (replica.broken) return <span class="warn-ink words">{replica.broken}</span>;
  return <>{replica.serving === 'nothing' ? <span class="warn-ink">serves nothing</span> : replica.remote ? 'serves from the archive' : `serves from its ${replica.serving}`}</>;
}

/** Sum is a replica's checksum: the one just computed, or else what is on record since the seal. */
function Sum({ replica, set, own, verdict }: { replica: Replica; set: SetDetails; own?: Checksum; verdict?: Verdict }) {
  if (own?.error) return <span class="warn-ink words">{own.error}</span>;
  const reported = set.seal_reports?.find(r => r.replica === replica.replica)?.checksum;
  const differs = verdict === 'differs' || replica.differs || set.state === 'disputed';
  const sum = own?.checksum ?? (differs ? reported : replica.serving === 'file' ? set.sealed?.checksum : undefined);
  if (!sum) return differs ? <b class="bad-ink">≠ differs</b> : <>–</>;
  return (
    <>
      <code title={sum}>{sum.slice(0, 12)}</code>{' '}
      {differs ? <b class="bad-ink">≠ differs</b> : verdict === 'elsewhere' ? <span class="quiet">at entry {whole(own!.applied_index)}, so not comparable</span> : <span class="good-ink">= equal</span>}
    </>
  );
}
