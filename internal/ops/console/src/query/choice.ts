// Which lines of a graph are drawn. A choice is kept by labels, so that it holds for the next answer too.
import { keyOf, type Metric } from './result';

export interface Choice {
  /** only means that the lines with these keys are drawn, and no others. Else they are hidden. */
  only: boolean;
  keys: string[];
}

export const everything: Choice = { only: false, keys: [] };

/** shortKeyOf is a hash (FNV-1a) of a series' labels, which fits into an address. */
export function shortKeyOf(metric: Metric): string {
  const text = keyOf(metric);
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return (hash >>> 0).toString(36);
}

/** shownOf says of each line whether it is drawn. If the choice leaves none, all are. */
export function shownOf({ only, keys }: Choice, lines: string[]): boolean[] {
  const chosen = new Set(keys);
  const shown = lines.map(key => chosen.has(key) === only);
  return shown.includes(true) ? shown : lines.map(() => true);
}

/** picked returns the choice after a line was clicked: it is alone, or again with all others. */
export function picked(choice: Choice, lines: string[], line: string): Choice {
  const alone = shownOf(choice, lines).every((on, i) => on === (lines[i] === line));
  return alone ? everything : { only: true, keys: [line] };
}

/** toggled returns the choice after a line was hidden, or shown again. */
export function toggled(choice: Choice, lines: string[], line: string): Choice {
  const shown = shownOf(choice, lines).map((on, i) => on !== (lines[i] === line));
  if (!shown.includes(true)) return everything;
  return { only: choice.only, keys: lines.filter((_, i) => shown[i] === choice.only) };
}
