import { useState } from 'preact/hooks';
import { change } from '../api';
import { ago, bytes, many, short } from '../format';
import { Confirm } from '../parts/confirm';
import { Meter } from '../parts/controls';
import { Icon } from '../parts/icon';
import { type Column, Table } from '../parts/table';
import { mayChange } from '../tenant';
import type { Node } from './answers';
import { namesHaveNumbers } from './numbers';

interface Props {
  nodes: Node[];
  silent: Set<string>;
  /** only is the node whose sets are left in the grid below. */
  only: string;
  pick: (name: string) => void;
  /** changed is called when a node was drained, or is no longer. */
  changed: () => void;
}

/** NodeTable lists the nodes, and what each of them does. */
export function NodeTable({ nodes, silent, only, pick, changed }: Props) {
  const [drained, setDrained] = useState<Node>();
  const numbered = namesHaveNumbers(nodes);
  const some = (known: (n: Node) => unknown, column: Column<Node>) => (nodes.some(known) ? [column] : []);
  return (
    <>
      <Table rows={nodes} id={node => node.number} columns={[
        {
          head: 'Node', sort: n => n.name, cell: n => (
            <span class="row">
              {silent.has(n.name) && <Icon kind="warn" label="Does not answer" />}
              <b class="node">{n.name}</b>
              {n.state !== 'active' && <span class="tag">{n.state}</span>}
              {n.meta === 'leader' && <span class="tag">leads the metadata</span>}
            </span>
          ),
        },
        ...some(() => !numbered, { head: 'Number', number: true, cell: n => n.number, sort: n => n.number }),
        ...some(n => n.zone, { head: 'Zone', cell: n => n.zone || '–', sort: n => n.zone }),
        ...some(n => n.version, { head: 'Version', cell: n => <span class="version">{n.version || 'unknown'}</span>, sort: n => n.version ?? '' }),
        { head: 'Heard of', cell: n => <span class={silent.has(n.name) ? 'warn-ink' : ''}>{n.heard_at ? ago(Date.parse(n.heard_at)) : n.heard ?? 'unknown'}</span> },
        ...some(n => n.writes_per_second !== undefined, { head: 'Writes/s', number: true, cell: n => known(n.writes_per_second, short), sort: n => n.writes_per_second ?? -1 }),
        { head: 'Leads', number: true, cell: n => n.leads ?? '–', sort: n => n.leads ?? -1 },
        { head: 'Replicas', number: true, cell: n => n.replicas, sort: n => n.replicas },
        ...some(n => n.cpu !== undefined, { head: 'CPU', number: true, cell: n => known(n.cpu, v => Math.round(v * 100) + ' %'), sort: n => n.cpu ?? -1 }),
        ...some(n => n.memory_bytes, { head: 'Memory', number: true, cell: n => known(n.memory_bytes, bytes), sort: n => n.memory_bytes ?? -1 }),
        { head: 'Disk free', number: true, cell: n => <Free node={n} />, sort: n => n.free_bytes ?? -1 },
        {
          head: 'Actions', cell: n => (
            <span class="row tight">
              <button type="button" class="button low" aria-pressed={only === n.name} onClick={() => pick(only === n.name ? '' : n.name)}>Its sets<span class="hidden">: {n.name}</span></button>
              {mayChange() && n.state !== 'removed' && <button type="button" class="button low" onClick={() => setDrained(n)}>{n.state === 'draining' ? 'Undrain' : 'Drain'} …<span class="hidden"> {n.name}</span></button>}
            </span>
          ),
        },
      ]} />
      {drained && <Drain node={drained} close={() => setDrained(undefined)} changed={changed} />}
    </>
  );
}

function known(value: number | undefined, text: (value: number) => string) {
  return value === undefined ? '–' : text(value);
}

function Free({ node }: { node: Node }) {
  if (node.free_bytes === undefined) return <>–</>;
  const scarce = node.space !== 'ample';
  const text = <span class={scarce ? 'warn-ink' : ''}>{bytes(node.free_bytes)}{scarce && ` (${node.space})`}</span>;
  return node.disk_bytes ? <span class="disk">{text}<Meter free part={node.free_bytes / node.disk_bytes} label={`Free disk space of ${node.name}`} /></span> : text;
}

function Drain({ node, close, changed }: { node: Node; close: () => void; changed: () => void }) {
  const back = node.state === 'draining';
  const verb = back ? 'undrain' : 'drain';
  const run = async () => {
    await change(`admin/nodes/${verb}`, { node: node.name });
    changed();
  };
  return (
    <Confirm title={back ? `Keep ${node.name}?` : `Drain ${node.name}?`} act={back ? 'Undrain it' : 'Drain it'} command={`quorate ctl nodes ${verb} ${node.name}`} run={run} close={close}>
      {back
        ? <p>It gets new replicas again. Those that have left it stay where they are.</p>
        : <p>Its {many(node.replicas, 'replica')} move to other nodes, one after the other, and it gets no new ones. Writes and queries go on. Replicas that no other node can take stay.</p>}
    </Confirm>
  );
}
