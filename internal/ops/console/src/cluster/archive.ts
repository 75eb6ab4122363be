// What the console says about a cluster's archive.
import { ago, bytes, many } from '../format';

interface Amount { sets: number; bytes: number }

/** ArchiveStatus is the answer of admin/archive. */
export interface ArchiveStatus {
  /** url is empty without an archive. */
  url: string;
  /** rounds is missing if the metadata leader does not answer. Without through, the newest point is incomplete. */
  rounds?: { point: number; written?: string; through?: string; error?: string; failures?: string[] };
  files: { archived: Amount; waiting: Amount; cold: Amount };
  /** unreachable has the reason of each node that cannot reach an archive. */
  unreachable?: Record<string, string>;
  restore?: { hold: boolean };
}

export interface Summary {
  /** none means that the cluster neither writes nor reads an archive. */
  none: boolean;
  /** sentence says how the backup does. */
  sentence: string;
  facts: [name: string, value: string][];
  /** reasons say what fails, in the server's own words. */
  reasons: string[];
}

const amount = ({ sets, bytes: size }: Amount) => (sets ? `${many(sets, 'set')}, ${bytes(size)}` : 'none');

export function summarize({ url, rounds, files, unreachable = {}, restore }: ArchiveStatus): Summary {
  const away = Object.entries(unreachable).map(([node, why]) => `${node}: ${why}`);
  const facts: Summary['facts'] = [];
  const points = url && !restore?.hold ? rounds : undefined;
  const written = points?.written && ago(Date.parse(points.written));
  const through = points?.through && ago(Date.parse(points.through));
  if (points) facts.push(['Newest point', written || 'none is known']);
  if (written) facts.push(['Complete until', through || 'incomplete']);
  if (url && !restore?.hold) facts.push(['Uploaded', amount(files.archived)], ['Waiting', amount(files.waiting)]);
  if (url || files.cold.sets) facts.push(['Cold', amount(files.cold)]);

  const words: string[] = [];
  if (away.length) words.push(`${many(away.length, 'node')} cannot reach the archive.`);
  if (restore?.hold) words.push('The restored cluster is on hold, and writes no backup.');
  else if (!url) words.push(away.length ? 'Nothing is backed up.' : 'The cluster has no archive, so nothing is backed up.');
  else if (!points) words.push('The age of the backup is not known.');
  else words.push(through ? `The backup is complete until ${through}.` : 'No complete backup is known.');
  if (points && files.waiting.sets) words.push(`${many(files.waiting.sets, 'sealed set waits', 'sealed sets wait')} for upload.`);
  return {
    none: !url && !away.length && !restore?.hold && !files.cold.sets,
    sentence: words.join(' '),
    facts,
    reasons: away.length ? away : [...points?.error ? [points.error] : [], ...points?.failures ?? []],
  };
}
