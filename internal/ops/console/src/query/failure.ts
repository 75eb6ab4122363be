// What can be done about a query that failed.
import type { Refusal } from '../api';

/** Remedy is to make a query smaller, to correct it, to read less strictly, or to run it again. */
export type Remedy = 'shrink' | 'correct' | 'relax' | 'repeat';

/** ofLimits are in the errors of limits. Their status is also that of a query that cannot be parsed or evaluated. */
const ofLimits = /the limit is|over its limit|too many samples|query\.max_|memory_bytes|exceeded maximum/;

/** ofWaits are in the timeouts of a query that waited for others or for a set, and may be small. */
const ofWaits = /queue|wait|storage/;

/** quotes are what an error repeats of the users' text, such as a tenant's name. */
const quotes = /"(?:[^"\\]|\\.)*"/g;

export function remedyOf({ status, kind, message }: Refusal): Remedy {
  const words = message.replace(quotes, '');
  if (ofLimits.test(words) && [400, 422].includes(status)) return 'shrink';
  if (kind === 'timeout' && tooSlow(words)) return 'shrink';
  if (status === 413) return 'shrink';
  if (status === 400 || status === 422) return 'correct';
  return status === 503 ? 'relax' : 'repeat';
}

/** tooSlow reports whether a query has timed out by its own work, or by its tenant's limit once it ran. */
function tooSlow(words: string): boolean {
  return ofLimits.test(words) ? !words.includes('queue') : !ofWaits.test(words);
}
