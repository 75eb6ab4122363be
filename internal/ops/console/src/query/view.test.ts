import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY, HOUR, MINUTE, SECOND } from '../format';
import { queryOf, stepOf, stepsOf, timesOf, viewOf, zoomed } from './view';

test("a link of Prometheus' alerts shows a table", () => {
  const view = viewOf(new URLSearchParams('g0.expr=up+%3D%3D+0&g0.tab=1'));
  assert.deepEqual(view.panels, [{ expr: 'up == 0', table: true, consistency: '' }]);
  assert.equal(view.range, HOUR);
});

test('an address and what it shows are the same', () => {
  const text = 'g0.expr=sum%28up%29&g0.tab=0&g0.consistency=stale&g0.partial=allow&g0.only=1x.2y&g0.display_mode=stacked&g0.y_axis_min=0&g1.expr=a&g1.tab=1&g1.hide=3z&g0.range_input=1h30m&g0.end_input=2026-12-23+05%3A00%3A00&g0.step_input=60&refresh=30s&tenant=acme';
  assert.equal(queryOf(viewOf(new URLSearchParams(text)), 'acme').toString(), text);
  const odd = viewOf(new URLSearchParams('g0.expr=a&g0.range_input=x&g0.end_input=y&g0.step_input=0&g0.consistency=z&refresh=1ms'));
  assert.deepEqual(odd, { panels: [{ expr: 'a', table: false, consistency: '' }], range: HOUR, end: undefined, step: undefined });
});

test("Prometheus' links say how a graph is drawn", () => {
  const of = (text: string) => viewOf(new URLSearchParams('g0.expr=a&g0.' + text)).panels[0]!.display;
  assert.deepEqual(['stacked=1', 'stacked=0', 'display_mode=stacked', 'display_mode=lines', 'display_mode=x'].map(of), ['stacked', undefined, 'stacked', undefined, undefined]);
});

test('a graph has at most 250 steps', () => {
  const view = viewOf(new URLSearchParams());
  for (const [range, step] of [[MINUTE, SECOND], [HOUR, 15 * SECOND], [DAY, 10 * MINUTE], [30 * DAY, 6 * HOUR], [3 * 365 * DAY, 5 * DAY]] as const) {
    assert.equal(stepOf({ ...view, range }), step);
  }
  assert.equal(stepOf({ ...view, step: 7 }), 7);
});

test('a graph has whole steps, and ends at its end', () => {
  const view = viewOf(new URLSearchParams());
  const end = Date.UTC(2026, 11, 23, 8, 43, 7);
  const times = timesOf(stepsOf({ ...view, range: 30 * DAY }, end));
  assert.deepEqual([times.length, times[0]! % (6 * HOUR), times.at(-2), times.at(-1)], [122, 0, Date.UTC(2026, 11, 23, 6), end]);
  assert.equal(timesOf(stepsOf({ ...view, range: 30 * DAY }, Date.UTC(2026, 11, 23))).length, 121);
  assert.equal(timesOf(stepsOf(view, end)).at(-1), Date.UTC(2026, 11, 23, 8, 43));
});

test('a zoom has round times', () => {
  const view = zoomed(viewOf(new URLSearchParams()), 1_000_400, 1_000_400 + 20 * MINUTE + 12_345);
  assert.equal(view.range, 20 * MINUTE);
  assert.equal(view.end! % SECOND, 0);
});
