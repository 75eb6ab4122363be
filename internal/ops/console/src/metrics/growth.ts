// How much something has grown since the day before. Today is not over, so a smaller number says nothing.

/** growth writes by how much a number is larger than the day before: +41 %, or new. It is empty if that is not known, or not so. */
export function growth(now: number, before?: number): string {
  if (before === undefined || now <= before) return '';
  if (before === 0) return 'new';
  const times = now / before;
  if (times >= 10) return `× ${Math.round(times)}`;
  const percent = Math.round((times - 1) * 100);
  return percent > 0 ? `+${percent} %` : '';
}

/** isLarge reports whether a growth matters among so many series: by a fifth, and not of a few series. */
export function isLarge(now: number, before: number | undefined, all: number): boolean {
  if (before === undefined) return false;
  const added = now - before;
  return added >= before / 5 && added >= Math.max(100, all / 100);
}
