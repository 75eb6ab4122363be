// Why a query has no result. The server parses it, and is then asked about each of its selectors.
import { call } from '../api';
import { DAY, promSpan, SECOND } from '../format';
import { labelName, quoted } from '../metrics/selector';
import { now } from '../now';
import type { Result, Series } from './result';

interface Matcher { name: string; type: string; value: string }

/** Node is a part of the answer of parse_query. Its durations are in ms. */
export interface Node {
  type: string;
  matchers?: Matcher[];
  range?: number;
  offset?: number;
  timestamp?: number | null;
  startOrEnd?: string | null;
  op?: string;
  func?: { name: string };
  args?: Node[];
  expr?: Node;
  lhs?: Node;
  rhs?: Node;
}

/** Leaf is a selector of a query. */
export interface Leaf {
  matchers: Matcher[];
  /** window is 0 if the selector has none. */
  window: number;
  /** needed is how many samples its function needs in a window. */
  needed: number;
  /** shifted means that it reads other times than those of the result. */
  shifted: boolean;
}

/** Cause is a sentence, and the time of the sample that it is about, in ms. */
export interface Cause { text: string; sample?: number }

export const unexplained: Cause = { text: 'Nothing matches at this time.' };

/** mostLeaves is how many selectors are looked at. */
const mostLeaves = 5;

export function leavesOf(node: Node, parent?: Node, below = false): Leaf[] {
  const shifted = below || node.type === 'subquery' || !!node.offset || !!node.startOrEnd || node.timestamp != null;
  if (!node.matchers) return sourcesOf(node).flatMap(child => (child ? leavesOf(child, node, shifted) : []));
  const needed = /^(i?rate|i?delta|increase|deriv|predict_linear)$/.test(parent?.func?.name ?? '') ? 2 : 1;
  return [{ matchers: node.matchers, window: node.range ?? 0, needed, shifted }];
}

/** sourcesOf returns the inputs of a node, except those whose series take results away. */
function sourcesOf({ op, func, expr, lhs, rhs, args = [] }: Node): (Node | undefined)[] {
  if (op === 'unless') return [lhs];
  return func?.name.startsWith('absent') ? [] : [expr, lhs, rhs, ...args];
}

const isName = ({ name, type }: Matcher) => name === '__name__' && type === '=';
const matcherText = ({ name, type, value }: Matcher) => labelName(name) + type + quoted(value);
const selectorOf = (matchers: Matcher[]) => `{${matchers.map(matcherText).join(', ')}}`;

/** Probe asks the server about selectors. */
export interface Probe {
  /** exists reports whether a selector has a series at any time. */
  exists: (selector: string) => Promise<boolean>;
  /** lastStep returns the last step at which an expression has a result. */
  lastStep: (expr: string, start: number, end: number, step: number) => Promise<number | undefined>;
}

function probeOf(signal: AbortSignal): Probe {
  return {
    exists: async selector => (await call<unknown[]>('series', { 'match[]': selector, limit: '1' }, signal)).data.length > 0,
    async lastStep(expr, start, end, step) {
      const [from, to, by] = [start, end, step].map(ms => String(ms / SECOND));
      const { data } = await call<Result>('query_range', { query: `group(${expr})`, start: from!, end: to!, step: by! }, signal);
      const seconds = (data.result as Series[])[0]?.values?.at(-1)?.[0];
      return seconds && Math.round(seconds * SECOND);
    },
  };
}

/** explain says why a query has no result at its times. */
export async function explain(expr: string, times: number[], signal: AbortSignal): Promise<Cause> {
  const { data } = await call<Node>('parse_query', { query: expr }, signal);
  return causeOf(leavesOf(data), times, probeOf(signal));
}

export async function causeOf(leaves: Leaf[], times: number[], probe: Probe): Promise<Cause> {
  for (const leaf of leaves.slice(0, mostLeaves)) {
    const cause = await causeOfLeaf(leaf, times, probe);
    if (cause) return cause;
  }
  if (!leaves.length || leaves.length > mostLeaves || leaves.some(leaf => leaf.shifted)) return unexplained;
  return { text: 'There are samples, but the rest of the query leaves none. A comparison may be false, or the labels of two sides may differ. Run its parts alone.' };
}

async function causeOfLeaf({ matchers, window, needed, shifted }: Leaf, times: number[], probe: Probe): Promise<Cause | undefined> {
  const selector = selectorOf(matchers);
  const [start, end] = [times[0]!, times.at(-1)!];
  const step = (times[1] ?? start + SECOND) - start;
  const inWindow = (count: number) => `count_over_time(${selector}[${promSpan(window)}]) >= ${count}`;
  // The last time may lie between two steps.
  const finds = async (expr: string) => !!(await probe.lastStep(expr, start, end, step) ?? await probe.lastStep(expr, end, end, step));
  if (!shifted && await finds(window ? inWindow(needed) : selector)) return undefined;
  if (!await probe.exists(selector)) return { text: await unknownOf(matchers, probe) };
  if (shifted) return undefined;
  const name = matchers.length === 1 && isName(matchers[0]!) ? matchers[0]!.value : selector;
  if (needed > 1 && await finds(inWindow(1))) {
    return { text: `The window [${promSpan(window)}] never has the two samples of ${name} that its function needs. Choose a window of four times the interval between samples.` };
  }
  const missed = await lastSample(selector, start, end, probe);
  if (missed) return { text: `The steps of ${promSpan(step)} miss the samples of ${name}. Choose a shorter step or range, or use last_over_time(…[${promSpan(step)}]).`, sample: missed };
  for (const days of [1, 7, 32, 4000]) { // the fewer, the less is read
    const sample = await lastSample(selector, now() - days * DAY, now(), probe).catch(() => undefined); // a limit may refuse so many days
    if (sample) return { text: `${name} has no sample at this time.`, sample };
  }
  return { text: `${name} has no sample at this time. Choose another time.` };
}

/** unknownOf says which part of a selector no series has. */
async function unknownOf(matchers: Matcher[], probe: Probe): Promise<string> {
  const name = matchers.find(isName);
  if (!name) return `Nothing has ever matched ${selectorOf(matchers)}.`;
  if (!await probe.exists(selectorOf([name]))) return `There is no metric ${name.value}. The page Metrics finds names.`;
  for (const matcher of matchers.filter(m => m !== name)) {
    if (await probe.exists(selectorOf([name, matcher]))) continue;
    const labelled = await probe.exists(selectorOf([name, { name: matcher.name, type: '!=', value: '' }]));
    return labelled ? `${name.value} has no value that matches ${matcherText(matcher)}.` : `${name.value} has no label ${matcher.name}.`;
  }
  return `${name.value} has each of these values, but never all together.`;
}

/** parts is into how many lastSample divides a time with each query. */
const parts = 500;

/** lastSample returns the time of the last sample after start and until end, or up to a second later. */
async function lastSample(selector: string, start: number, end: number, probe: Probe): Promise<number | undefined> {
  if (end <= start) return undefined;
  const step = Math.ceil((end - start) / parts);
  const last = await probe.lastStep(`last_over_time(${selector}[${step}ms])`, end - (parts - 1) * step, end, step);
  return last && step > SECOND ? lastSample(selector, last - step, last, probe) : last;
}
