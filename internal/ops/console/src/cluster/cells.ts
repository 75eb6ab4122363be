// The sets of a cluster as cells of a grid: a column for each bucket, a row for each shard.
// Where that would be too many, a cell stands for several sets and shows the worst of them.
import { bytes, many, SECOND, short, span } from '../format';
import { type Bucket, nodeOf, type ReplicaSet } from './answers';

/** View is what the cells show. */
export type View = 'state' | 'size' | 'checked';

/** Mark is what a cell shows of its set, from the least to the most urgent. */
export type Mark = 'planned' | 'sealed' | 'open' | 'differs';

export interface Cell {
  /** set is the one that needs a look most. */
  set: ReplicaSet;
  /** others are the other sets of the cell. */
  others: ReplicaSet[];
  mark: Mark;
  /** short means that a replica is missing or broken, or that its node does not answer. */
  short: boolean;
  /** missing is how many more replicas the policy wants. */
  missing: number;
  /** late means that the sealed set takes late samples. */
  late: boolean;
  /** cold means that all sets of the cell are only in an archive. */
  cold: boolean;
  /** behind is how many entries the last follower lacks, if that is too many. */
  behind: number;
  /** level is how dark the cell is, from 1 to 5, where size or check are shown; 0 is unknown. */
  level: number;
  nodes: string[];
}

export interface Column {
  /** start is when the first bucket of the column begins. */
  start: number;
  buckets: Bucket[];
  /** when says whether samples of its time are still to come. */
  when: 'past' | 'today' | 'ahead';
  /** bytes is the size of its sets, each with one replica. */
  bytes: number;
}

export interface Layout {
  columns: Column[];
  /** rows have a cell for each column, or none where the bucket has fewer shards. */
  rows: (Cell | undefined)[][];
  /** shards is the number of shards in a row. */
  shards: number;
  cells: Cell[];
  /** sets is the number of sets in the cells. */
  sets: number;
}

/** mostCells and mostRows are how many are drawn at once. */
const mostCells = 4000;
const mostRows = 64;

/** farBehind is the number of entries that a follower may lack for a moment. */
const farBehind = 100;

const levels = 5;
const week = 7 * 86_400 * SECOND;

export function layout(buckets: Bucket[], sets: ReplicaSet[], silent: Set<string>, now: number, view: View = 'state'): Layout {
  const all = Math.max(1, ...buckets.map(b => b.sets));
  const shards = Math.ceil(all / mostRows);
  const height = Math.ceil(all / shards);
  const columns = columnsOf(buckets, Math.floor(mostCells / height), now);
  const places = new Map(columns.flatMap((column, i) => column.buckets.map(bucket => [bucket.bucket, { bucket, place: i }] as const)));
  const over = new Map(sets.map(set => [set.base, set]));
  // A set over another one takes late samples. When both are merged, it stays alone.
  const there = new Set(sets.map(set => set.set));
  const main = sets.filter(set => !set.base || !there.has(set.base));
  const usual = averages(main);
  const rows: (Cell | undefined)[][] = Array.from({ length: height }, () => Array(columns.length).fill(undefined));
  let count = 0;
  for (const set of main) {
    if (!places.has(set.bucket)) continue;
    const { bucket, place } = places.get(set.bucket)!;
    columns[place]!.bytes += set.bytes ?? 0;
    const late = over.get(set.set);
    const cell = cellOf(set, bucket, columns[place]!.when === 'ahead', !!late, silent);
    count++;
    if (view === 'size' && set.bytes !== undefined) cell.level = levelOf(set.bytes / usual.get(set.bucket)!);
    if (view === 'checked' && set.checked_at) cell.level = Math.min(levels, 1 + Math.floor((now - Date.parse(set.checked_at)) / week * levels));
    const row = rows[Math.floor(set.shard / shards)]!;
    row[place] = worse(row[place], cell);
    if (late && (differs(late) || isShort(late, bucket, silent))) row[place] = worse(row[place], cellOf(late, bucket, false, true, silent));
  }
  return { columns, rows, shards, cells: rows.flat().filter(cell => cell !== undefined), sets: count };
}

/** Troubles are how many sets have copies that differ, how many lack a replica, and the policies of both. */
export interface Troubles { differ: number; short: number; policies: string[] }

/** troublesOf looks at all sets, whichever the grid shows. */
export function troublesOf(buckets: Bucket[], sets: ReplicaSet[], silent: Set<string>): Troubles {
  const byID = new Map(buckets.map(bucket => [bucket.bucket, bucket]));
  const placed = sets.filter(set => byID.has(set.bucket));
  const differing = placed.filter(differs);
  const lacking = placed.filter(set => isShort(set, byID.get(set.bucket)!, silent));
  const policies = new Set([...differing, ...lacking].map(set => byID.get(set.bucket)!.policy));
  // A set and the one for its late samples count as one.
  const count = (list: ReplicaSet[]) => new Set(list.map(set => `${set.bucket} ${set.shard}`)).size;
  return { differ: count(differing), short: count(lacking), policies: [...policies] };
}

/** sizesOf returns the size of all replicas on the nodes' disks, and that of the sets that are only in an archive. */
export function sizesOf(sets: ReplicaSet[]): { disks: number; cold: number } {
  const sizes = { disks: 0, cold: 0 };
  for (const { bytes: size = 0, cold, members } of sets) {
    if (cold) sizes.cold += size;
    else sizes.disks += size * members.length;
  }
  return sizes;
}

function differs(set: ReplicaSet): boolean {
  return set.state === 'disputed' || !!set.differing?.length;
}

/** missing returns how many more replicas the policy wants of a set. */
function missing(set: ReplicaSet, bucket: Bucket): number {
  const passing = set.state === 'forming' || set.state === 'dropping' || bucket.state === 'dropping';
  return passing ? 0 : Math.max(0, (bucket.replicas ?? 0) - set.members.length);
}

function isShort(set: ReplicaSet, bucket: Bucket, silent: Set<string>): boolean {
  return missing(set, bucket) > 0 || !!set.broken?.length || set.members.some(member => silent.has(nodeOf(member)));
}

/** averages returns the average size of the sets of each bucket. */
function averages(sets: ReplicaSet[]): Map<number, number> {
  const sums = new Map<number, [bytes: number, sets: number]>();
  for (const set of sets) {
    if (set.bytes === undefined) continue;
    const [size, count] = sums.get(set.bucket) ?? [0, 0];
    sums.set(set.bucket, [size + set.bytes, count + 1]);
  }
  return new Map([...sums].map(([bucket, [size, count]]) => [bucket, size / count || 1]));
}

/** levelOf returns 3 for a set of average size, 5 for one that is twice as large, and 1 for half. */
function levelOf(size: number): number {
  return Math.min(levels, Math.max(1, Math.round(3 + 2 * Math.log2(size))));
}

/** columnsOf returns at most so many columns. Only buckets of the past share one. */
function columnsOf(buckets: Bucket[], most: number, now: number): Column[] {
  const sorted = buckets.map((bucket): Column => {
    const start = Date.parse(bucket.start);
    return { start, buckets: [bucket], when: Date.parse(bucket.end) <= now ? 'past' : start > now ? 'ahead' : 'today', bytes: 0 };
  }).sort((a, b) => a.start - b.start);
  const past = sorted.filter(column => column.when === 'past');
  const together = Math.ceil(past.length / Math.max(1, most - (sorted.length - past.length)));
  if (together <= 1) return sorted;
  const joined: Column[] = [];
  for (let end = past.length; end > 0; end -= together) {
    const part = past.slice(Math.max(0, end - together), end);
    joined.unshift({ ...part[0]!, buckets: part.flatMap(column => column.buckets) });
  }
  return [...joined, ...sorted.slice(past.length)];
}

const urgency: Mark[] = ['planned', 'sealed', 'open', 'differs'];

/** urgencyOf is higher for a cell that needs a look more. */
export function urgencyOf(cell: Cell): number {
  return (cell.mark === 'differs' ? 100 : 0) + (cell.short ? 50 : 0) + (cell.behind ? 25 : 0) + (cell.late ? 10 : 0) + urgency.indexOf(cell.mark);
}

function worse(a: Cell | undefined, b: Cell): Cell {
  if (!a) return b;
  const [first, second] = urgencyOf(b) > urgencyOf(a) ? [b, a] : [a, b];
  return { ...first, others: [...first.others, second.set, ...second.others], level: Math.max(a.level, b.level), cold: a.cold && b.cold };
}

function cellOf(set: ReplicaSet, bucket: Bucket, ahead: boolean, late: boolean, silent: Set<string>): Cell {
  const nodes = set.members.map(nodeOf);
  const behind = set.lag ? Math.max(0, ...Object.values(set.lag)) : 0;
  return {
    set, others: [], late, nodes, level: 0, cold: !!set.cold,
    mark: differs(set) ? 'differs' : set.state === 'sealed' ? 'sealed' : ahead ? 'planned' : 'open',
    short: isShort(set, bucket, silent), missing: missing(set, bucket),
    behind: behind > farBehind ? behind : 0,
  };
}

/** describe says in words what a cell shows. */
export function describe(cell: Cell, silent: Set<string>, now: number): string {
  const { set, nodes, others } = cell;
  const away = nodes.filter(node => silent.has(node));
  const words = [`${cell.mark === 'planned' ? 'planned' : set.state} on ${nodes.join(', ')}`];
  if (set.cold) words.push('cold');
  if (set.differing?.length) words.push(many(set.differing.length, 'replica differs', 'replicas differ'));
  if (cell.missing) words.push(many(cell.missing, 'replica is missing', 'replicas are missing'));
  if (away.length) words.push(`${away.join(' and ')} ${away.length === 1 ? 'does' : 'do'} not answer`);
  if (set.broken?.length) words.push(`broken: ${set.broken.join('; ')}`);
  if (cell.behind) words.push(`a follower is ${many(cell.behind, 'entry', 'entries')} behind`);
  if (cell.late) words.push('takes late samples');
  if (set.change) words.push(set.change);
  if (set.bytes) words.push(bytes(set.bytes));
  if (set.checked_at) words.push(`checked ${span(Math.max(0, now - Date.parse(set.checked_at)))} ago`);
  return `Set ${set.set}, ${set.start.slice(0, 10)}, shard ${set.shard}: ${words.join(', ')}${others.length ? `; and ${short(others.length)} more` : ''}`;
}
