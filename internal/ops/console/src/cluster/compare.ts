/** Checksum is the answer of admin/sets/checksum for one replica. */
export interface Checksum {
  replica: number;
  node: string;
  applied_index: number;
  checksum: string;
  error?: string;
}

export type Verdict = 'equal' | 'differs' | 'elsewhere' | 'unknown';

/**
 * compare says of each replica whether its checksum is that of the others. Checksums of an open
 * set say only something about each other if they cover the same entries: the others are elsewhere.
 */
export function compare(list: Checksum[]): Map<number, Verdict> {
  const known = list.filter(c => !c.error);
  const most = <T>(values: T[]) => values.toSorted((a, b) => values.filter(v => v === b).length - values.filter(v => v === a).length)[0];
  const index = most(known.map(c => c.applied_index));
  const there = known.filter(c => c.applied_index === index);
  const sum = most(there.map(c => c.checksum));
  const agree = there.filter(c => c.checksum === sum).length;
  return new Map(list.map(c => [
    c.replica, c.error ? 'unknown' : c.applied_index !== index || there.length === 1 ? 'elsewhere' : agree > 1 && c.checksum === sum ? 'equal' : 'differs',
  ]));
}
