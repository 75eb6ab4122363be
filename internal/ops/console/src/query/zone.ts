// The time zone of the query page. Addresses always have UTC, so a link shows the same samples everywhere.
import { signal } from '@preact/signals';
import { localClock } from '../format';
import { recall, store } from '../storage';

/** local means the browser's zone instead of UTC. */
export const local = signal(recall('zone') === 'local');

export function chooseZone(zone: string): void {
  local.value = zone === 'local';
  store('zone', zone);
}

export function zoneName(): string {
  return local.value ? new Intl.DateTimeFormat().resolvedOptions().timeZone : 'UTC';
}

/** zoned shifts a time so that date, clock and moment write it in the chosen zone. */
export function zoned(t: number): number {
  return local.value ? localClock(t) : t;
}
