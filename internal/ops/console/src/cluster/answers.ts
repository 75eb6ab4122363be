// The shapes of the cluster's answers, below api/v1/admin/.
import { many } from '../format';

export interface Problem {
  id: string;
  /** Only admin/notes has the level note. */
  level: 'broken' | 'attention' | 'mending' | 'note';
  what: string;
  effect: string;
  self?: string;
  todo: string;
  command?: string;
  since: string;
  nodes?: string[];
  sets?: number[];
  tenant?: string;
  /** links are the broken links that it is about. */
  links?: Link[];
}

/** Link is the connections that one node opens to another. bypassed means that a third node carries their traffic. */
export interface Link {
  from: string;
  to: string;
  fault: string;
  bypassed?: boolean;
}

/** Move is a replica that the cluster still has to move or add. */
export interface Move {
  set: number;
  reason: string;
  from?: string;
  to?: string;
  /** bytes is missing for an open set. */
  bytes?: number;
  running: boolean;
  /** blocked says why it cannot go on. */
  blocked?: string;
}

export interface ClusterEvent {
  at: string;
  kind: string;
  text: string;
  problem?: string;
}

export interface Node {
  name: string;
  number: number;
  state: string;
  roles: string;
  zone: string;
  address: string;
  /** meta is the node's role in the metadata group: leader, voter or none. */
  meta?: string;
  replicas: number;
  /** leads is missing if nobody knows. */
  leads?: number;
  /** heard says in words when the metadata leader last heard from the node. */
  heard?: string;
  /** heard_at is when the last heartbeat came. What follows came with it. */
  heard_at?: string;
  version?: string;
  free_bytes?: number;
  disk_bytes?: number;
  space?: string;
  writes_per_second?: number;
  /** cpu is which part of its processors' time the node uses. */
  cpu?: number;
  memory_bytes?: number;
}

export interface Bucket {
  bucket: number;
  policy: string;
  start: string;
  end: string;
  state: string;
  sets: number;
  sealed: number;
  overlays: number;
  /** replicas is how many the policy wants of each set. */
  replicas?: number;
  /** samples is null if nobody knows. */
  samples: number | null;
}

export interface Vitals {
  start: string;
  /** step is the time between two values, in seconds. */
  step: number;
  series: Record<string, (number | null)[]>;
  /** missing are nodes that did not answer. */
  missing?: string[];
  /** partial_until is the time before which the values lack nodes that have started since. */
  partial_until?: string;
}

/** silent returns the names of the nodes that do not answer. Nobody knows them without an answer, or if the metadata have lost their leader since then. */
export function silent(problems?: Problem[], nodes: Node[] = []): Set<string> | undefined {
  if (!problems || nodes.some(n => n.heard === 'unknown') && !problems.some(p => p.id === 'metadata')) return undefined;
  return new Set(problems.filter(p => p.id.startsWith('silent/')).flatMap(p => p.nodes ?? []));
}

/** answering says how many nodes answer, if their silent ones are known. */
export function answering(nodes: Node[], away?: Set<string>): string {
  if (!away) return 'Nobody knows which nodes answer.';
  const all = nodes.filter(n => n.state !== 'removed');
  return `${all.filter(n => !away.has(n.name)).length} of ${many(all.length, 'node')} ${all.length === 1 ? 'answers' : 'answer'}.`;
}

/** isEmpty reports whether no sample has been written yet. It is false while that is unknown. */
export function isEmpty(buckets: Bucket[]): boolean {
  return buckets.every(b => b.samples === 0);
}

export interface ReplicaSet {
  set: number;
  bucket: number;
  shard: number;
  start: string;
  end: string;
  state: string;
  /** base is the sealed set over which this one takes late samples. */
  base?: number;
  /** members are replicas with their nodes: 2@node-1. */
  members: string[];
  leader?: string;
  /** change says which replica is being added or removed. */
  change?: string;
  /** broken are members with the reason. */
  broken: string[] | null;
  /** cold means that only an archive has its file. */
  cold?: boolean;

  // What follows comes with detail=1, as far as it is known. Sizes are those of one replica.
  samples?: number;
  series?: number;
  bytes?: number;
  /** checked_at is when the files of a replica were last verified. */
  checked_at?: string;
  /** differing are replicas whose samples are not those of the others. */
  differing?: number[];
  /** lag is how many log entries each follower lacks. */
  lag?: Record<string, number>;
}

export interface Replica {
  replica: number;
  node: string;
  role: string;
  leader?: boolean;
  serving: string;
  /** remote means that it reads a file from an archive. */
  remote?: boolean;
  applied_index?: number;
  log_bytes?: number;
  memcache_bytes?: number;
  file_bytes?: number;
  samples?: number;
  series?: number;
  checked_at?: string;
  /** differs means that its samples are not those of its set, or that a file is damaged. */
  differs?: boolean;
  /** lag is how many log entries the replica lacks. */
  lag?: number;
  broken?: string;
}

export interface SetDetails extends ReplicaSet {
  policy?: string;
  sealed?: { checksum: string; bytes: number; series: number; samples: number };
  seal_reports?: { replica: number; checksum: string }[];
  replicas: Replica[];
}

/** nodeOf returns the name of a member's node. */
export function nodeOf(member: string): string {
  return member.slice(member.indexOf('@') + 1);
}
