import { useState } from 'preact/hooks';
import { change } from '../api';
import { bytes } from '../format';
import { Confirm } from '../parts/confirm';
import type { Node, SetDetails } from './answers';

interface Props {
  set: SetDetails;
  close: () => void;
  /** changed is called when it is done. */
  changed: () => void;
}

/** MoveLead has another replica lead a set. */
export function MoveLead({ set, close, changed }: Props) {
  const followers = set.replicas.filter(r => !r.leader && r.role === 'voter');
  const [replica, setReplica] = useState(String(followers[0]?.replica ?? ''));
  const run = async () => {
    await change('admin/sets/transfer', { set: String(set.set), replica });
    changed();
  };
  return (
    <Confirm title={`Move the lead of set ${set.set}?`} act="Move it" command={`quorate ctl sets transfer ${set.set} ${replica}`} run={run} close={close}>
      <p>Another replica takes the writes of this set from then on. Writes wait for a moment; none is lost.</p>
      <label class="row">Let lead
        <select value={replica} onChange={event => setReplica(event.currentTarget.value)}>
          {followers.map(r => <option key={r.replica} value={r.replica}>{r.replica} on {r.node}</option>)}
        </select>
      </label>
    </Confirm>
  );
}

/** Remake replaces a replica of a set by a new copy. */
export function Remake({ set, nodes, close, changed }: Props & { nodes: Node[] }) {
  const sick = set.replicas.find(r => r.broken || r.differs) ?? set.replicas.find(r => !r.leader) ?? set.replicas[0];
  const [replica, setReplica] = useState(String(sick?.replica ?? ''));
  const [node, setNode] = useState('');
  const free = nodes.filter(n => n.state === 'active' && !set.replicas.some(r => r.node === n.name));
  const size = set.sealed?.bytes ?? Math.max(0, ...set.replicas.map(r => r.file_bytes ?? 0));
  const run = async () => {
    await change('admin/sets/repair', { set: String(set.set), replica, ...node && { node } });
    changed();
  };
  return (
    <Confirm title={`Rebuild a replica of set ${set.set}?`} act="Rebuild it" command={`quorate ctl sets repair ${set.set} ${replica}${node && ` --node=${node}`}`} run={run} close={close}>
      <p>A node copies {size ? bytes(size) : 'the samples'} from the other replicas. Then the old replica is removed. The server refuses that if it may be the last copy.</p>
      <div class="row">
        <label class="row">Replace
          <select value={replica} onChange={event => setReplica(event.currentTarget.value)}>
            {set.replicas.map(r => <option key={r.replica} value={r.replica}>{r.replica} on {r.node}</option>)}
          </select>
        </label>
        <label class="row">by one on
          <select value={node} onChange={event => setNode(event.currentTarget.value)}>
            <option value="">the best node</option>
            {free.map(n => <option key={n.name} value={n.name}>{n.name}</option>)}
          </select>
        </label>
      </div>
    </Confirm>
  );
}
