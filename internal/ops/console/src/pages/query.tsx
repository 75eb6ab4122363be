// Query: what do the samples say?
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { go, place, to } from '../address';
import { DAY, HOUR, MINUTE, moment, parseMoment, parseSpan, promSpan, SECOND, span } from '../format';
import { now } from '../now';
import { Segments } from '../parts/controls';
import { useMarks } from '../query/marks';
import { Panel } from '../query/panel';
import { idsOf } from '../query/panels';
import { newPanel, type Panel as Shown, queryOf, questionOf, stepOf, type View, viewOf, zoomed } from '../query/view';
import { tenant } from '../tenant';

const ranges = [15 * MINUTE, HOUR, 3 * HOUR, 12 * HOUR, DAY, 7 * DAY, 30 * DAY, 90 * DAY, 365 * DAY].map(promSpan);
const steps = [5, 15, 60, 300, 3600].map(s => s * SECOND);

export function Query() {
  const [run, setRun] = useState(0);
  useMarks();
  const view = viewOf(place.value.query);
  const known = useRef<{ panels: Shown[]; ids: number[] }>({ panels: [], ids: [] });
  const ids = idsOf(view.panels, known.current.panels, known.current.ids);
  known.current = { panels: view.panels, ids };
  const drafts = useRef(new Map<number, string>());
  /** typed returns the panels with what is in their fields. Whatever has them run again runs that. */
  const typed = () => view.panels.map((panel, i) => {
    const expr = drafts.current.get(ids[i]!) ?? panel.expr;
    return expr === panel.expr ? panel : { ...panel, expr, choice: undefined };
  });
  const change = (next: Partial<View>, replace = false) => {
    const panels = typed();
    known.current = { panels, ids };
    go(to('query', queryOf({ ...view, panels, ...next }, tenant.value)), replace);
    setRun(run + 1);
  };
  useEffect(() => { // the tenant was changed, or somebody went back
    if (typed().some(({ expr }, i) => view.panels[i]!.expr && view.panels[i]!.expr !== expr)) change({}, true);
  }, [view.panels.map(questionOf).join(), view.range, view.end, view.step, tenant.value]);
  return (
    <>
      <h1 class="hidden">Query</h1>
      <Time view={view} change={change} />
      {view.panels.map((panel, i) => (
        <Panel key={ids[i]} panel={panel} view={view} index={i} run={run}
          typed={expr => drafts.current.set(ids[i]!, expr)}
          change={next => change({ panels: typed().map((old, j) => (j === i ? { ...old, ...next } : old)) })}
          choose={choice => go(to('query', queryOf({ ...view, panels: view.panels.with(i, { ...panel, choice }) }, tenant.value)), true)}
          remove={view.panels.length > 1 ? () => change({ panels: typed().toSpliced(i, 1) }) : undefined}
          zoom={(from, until) => change(zoomed(view, from, until))} />
      ))}
      <p class="more"><button type="button" class="button" onClick={() => change({ panels: [...typed(), newPanel] })}>Add a query</button></p>
    </>
  );
}

/** Time chooses what time the graphs show, and in which steps. */
function Time({ view, change }: { view: View; change: (view: Partial<View>) => void }) {
  const { end, range } = view;
  const shift = (by: number) => {
    const next = (end ?? now()) + by;
    change({ end: next >= now() ? undefined : next });
  };
  const chosen = promSpan(range);
  const step = stepOf(view);
  return (
    <div class="time">
      <Segments label="Time range" options={(ranges.includes(chosen) ? ranges : [chosen, ...ranges]).map(r => [r, r])} value={chosen} pick={text => change({ range: parseSpan(text)! })} />
      <div class="row">
        <button type="button" class="button" aria-label="Earlier" title="Earlier" onClick={() => shift(-range / 2)}>←</button>
        <End end={end} pick={next => change({ end: next })} />
        <button type="button" class="button" aria-label="Later" title="Later" disabled={!end} onClick={() => shift(range / 2)}>→</button>
      </div>
      <label class="row">
        <span class="quiet">Step</span>
        <select value={view.step ?? ''} onChange={event => change({ step: Number(event.currentTarget.value) || undefined })}>
          <option value="">auto, {span(step)}</option>
          {(view.step && !steps.includes(view.step) ? [view.step, ...steps] : steps).map(s => <option key={s} value={s}>{promSpan(s)}</option>)}
        </select>
      </label>
    </div>
  );
}

/** End is the field for the end of the range. What is no time stays to be corrected, and changes nothing. */
function End({ end, pick }: { end?: number; pick: (end?: number) => void }) {
  const shown = end ? moment(end) : 'now';
  const [text, setText] = useState(shown);
  const [wrong, setWrong] = useState('');
  const reset = () => {
    setText(shown);
    setWrong('');
  };
  useLayoutEffect(reset, [shown]);
  const read = (typed: string) => {
    const next = parseMoment(typed);
    if (!next && !/^(now)?$/i.test(typed.trim())) return setWrong(typed);
    reset();
    pick(next);
  };
  return (
    <>
      <input type="text" aria-label="End of the range, UTC" title="End of the range, UTC" value={text} aria-invalid={!!wrong} aria-describedby={wrong && 'wrong-end'}
        onInput={event => setText(event.currentTarget.value)} onChange={event => read(event.currentTarget.value)} />
      {wrong && <span id="wrong-end" class="bad-ink small" role="alert">“{wrong}” is no time. Write 2026-12-23 08:00, 08:00 or now.</span>}
    </>
  );
}
