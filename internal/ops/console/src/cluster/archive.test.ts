import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HOUR } from '../format';
import { now } from '../now';
import { type ArchiveStatus, summarize } from './archive';

const hoursAgo = (n: number) => new Date(now() - n * HOUR).toISOString();
const sets = (n: number) => ({ sets: n, bytes: n * 1024 });
const files = (archived: number, waiting: number, cold: number) => ({ archived: sets(archived), waiting: sets(waiting), cold: sets(cold) });
const status = (more: Partial<ArchiveStatus>): ArchiveStatus => ({ url: 'file:///archive/c1', files: files(0, 0, 0), ...more });

test('an archive shows the age of its newest point, and until when that is complete', () => {
  assert.deepEqual(summarize(status({ rounds: { point: 5, written: hoursAgo(3), through: hoursAgo(4) }, files: files(8, 0, 4) })), {
    none: false, sentence: 'The backup is complete until 4 h ago.', reasons: [],
    facts: [['Newest point', '3 h ago'], ['Complete until', '4 h ago'], ['Uploaded', '8 sets, 8.0 KiB'], ['Waiting', 'none'], ['Cold', '4 sets, 4.0 KiB']],
  });
});

test('an incomplete or unknown point is not called a backup', () => {
  const first = summarize(status({ rounds: { point: 1, written: hoursAgo(3), failures: ['n2: too slow'] }, files: files(1, 7, 0) }));
  assert.equal(first.sentence, 'No complete backup is known. 7 sealed sets wait for upload.');
  assert.deepEqual(first.facts.slice(0, 2), [['Newest point', '3 h ago'], ['Complete until', 'incomplete']]);
  assert.deepEqual(first.reasons, ['n2: too slow']);
  const denied = summarize(status({ rounds: { point: 0, error: 'access denied' } }));
  assert.deepEqual([denied.sentence, denied.facts[0], denied.reasons], ['No complete backup is known.', ['Newest point', 'none is known'], ['access denied']]);
  assert.equal(summarize(status({})).sentence, 'The age of the backup is not known.');
});

test('a cluster without an archive has none, unless it needs one', () => {
  assert.deepEqual(summarize(status({ url: '', files: files(0, 9, 0) })), { none: true, sentence: 'The cluster has no archive, so nothing is backed up.', facts: [], reasons: [] });
  const lost = summarize(status({ url: '', unreachable: { n1: 'it lacks archive.url' } }));
  assert.deepEqual([lost.none, lost.sentence, lost.reasons], [false, '1 node cannot reach the archive. Nothing is backed up.', ['n1: it lacks archive.url']]);
});

test('an unreachable archive keeps the age of its last point', () => {
  const away = summarize(status({ rounds: { point: 5, written: hoursAgo(3), through: hoursAgo(3), error: 'refused' }, unreachable: { n1: 'refused', n2: 'timeout' } }));
  assert.equal(away.sentence, '2 nodes cannot reach the archive. The backup is complete until 3 h ago.');
  assert.deepEqual(away.reasons, ['n1: refused', 'n2: timeout']);
});

test('a hold is no failure, and shows with or without an archive', () => {
  for (const url of ['', 'file:///archive/c2']) {
    assert.deepEqual(summarize(status({ url, rounds: { point: 0, error: 'on hold' }, files: files(0, 4, 4), restore: { hold: true } })), {
      none: false, sentence: 'The restored cluster is on hold, and writes no backup.', facts: [['Cold', '4 sets, 4.0 KiB']], reasons: [],
    });
  }
});
