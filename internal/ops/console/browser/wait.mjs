// How the tests wait for what is not on a page.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';

/** deadline is far longer than anything that a test waits for takes on a busy machine, in ms. */
export const deadline = 120_000;

/** until polls a condition. */
export async function until(what, holds) {
  for (const end = Date.now() + deadline; !await holds(); await setTimeout(50)) assert.ok(Date.now() < end, `gave up waiting for ${what}`);
}

/**
 * daily returns a hook for beforeEach, which calls prepare once a day (UTC). Pages list the series of today, so
 * samples must be written again after midnight. No test starts in the minute before it.
 */
export function daily(prepare) {
  const day = (ahead = 0) => Math.floor((Date.now() + ahead) / 86_400_000);
  let prepared;
  return async () => {
    await until('midnight', () => day(60_000) === day());
    if (prepared === day()) return;
    prepared = day();
    await prepare();
  };
}
