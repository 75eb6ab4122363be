// The state of rules, as api/v1/rules has it.
import { many } from './format';
import type { Metric } from './query/result';

export interface Alert {
  labels: Metric;
  annotations: Metric;
  state: 'firing' | 'pending';
  activeAt?: string;
  value: string;
}

export interface Rule {
  name: string;
  query: string;
  type: 'alerting' | 'recording';
  /** health is unknown until the rule is evaluated for the first time. */
  health: 'ok' | 'err' | 'unknown';
  lastError?: string;
  state?: 'firing' | 'pending' | 'inactive' | 'unknown';
  alerts?: Alert[];
}

export interface Group {
  name: string;
  file: string;
  /** interval is in seconds. */
  interval: number;
  rules: Rule[];
}

/** Status is what matters about a rule, the most urgent first. */
export const statuses = ['firing', 'broken', 'pending', 'waiting', 'quiet', 'recording'] as const;
export type Status = (typeof statuses)[number];

export interface Entry {
  rule: Rule;
  group: Group;
  status: Status;
}

export function statusOf(rule: Rule): Status {
  if (rule.state === 'firing') return 'firing';
  if (rule.health === 'err') return 'broken';
  if (rule.state === 'pending') return 'pending';
  if (rule.health === 'unknown') return 'waiting';
  return rule.type === 'recording' ? 'recording' : 'quiet';
}

/** entriesOf returns the rules of all groups, the most urgent first. */
export function entriesOf(groups: Group[]): Entry[] {
  return groups.flatMap(group => group.rules.map(rule => ({ rule, group, status: statusOf(rule) })))
    .sort((a, b) => statuses.indexOf(a.status) - statuses.indexOf(b.status));
}

/** firing returns how many alerts fire. A rule has one for each series that it finds. */
export function firing(alerts: Alert[]): number {
  return alerts.filter(alert => alert.state === 'firing').length;
}

/** Verdict says what is known of all rules. */
export interface Verdict {
  title: string;
  /** rules says how many there are, and which of them say nothing. */
  rules: string;
  /** calm means that no rule needs a look, as far as is known. */
  calm: string;
}

/** verdictOf sums up the rules. With partial, there are more that are not known. */
export function verdictOf(entries: Entry[], groups: number, partial: boolean): Verdict {
  const count = (status: Status) => entries.filter(entry => entry.status === status).length;
  const alerts = entries.reduce((sum, { rule }) => sum + firing(rule.alerts ?? []), 0);
  const [broken, waiting] = [count('broken'), count('waiting')];
  const known = !partial && !waiting && !broken;
  const number = many(alerts, 'alert fires', 'alerts fire');
  const rules = [entries.length ? `${partial ? 'At least ' : ''}${many(entries.length, 'rule')} in ${many(groups, 'group')}` : 'No rule is known'];
  if (alerts) rules.push(`${count('firing')} ${count('firing') === 1 ? 'fires' : 'fire'}`);
  if (broken) rules.push(`${broken} cannot be evaluated`);
  if (waiting) rules.push(`${waiting} not evaluated yet`);
  return {
    title: alerts ? (partial ? `At least ${number}` : number) : known ? 'No alert fires' : 'No alert is known to fire',
    rules: rules.join('; '),
    calm: partial ? 'This holds only for the rules that are known.' : 'All could be evaluated, and no alert is pending.',
  };
}
