// Query: what do the samples say?
import { useEffect, useRef, useState } from 'preact/hooks';
import { go, place, to } from '../address';
import { useMarks } from '../query/marks';
import { Panel } from '../query/panel';
import { idsOf } from '../query/panels';
import { loadPlot } from '../query/plot';
import { Time } from '../query/time';
import { newPanel, type Panel as Shown, queryOf, type View, viewOf, withExpr, zoomed } from '../query/view';
import { tenant } from '../tenant';

export function Query() {
  const [run, setRun] = useState(0);
  useMarks();
  useEffect(loadPlot, []);
  const view = viewOf(place.value.query);
  const known = useRef<{ panels: Shown[]; ids: number[] }>({ panels: [], ids: [] });
  const ids = idsOf(view.panels, known.current.panels, known.current.ids);
  known.current = { panels: view.panels, ids };
  const drafts = useRef(new Map<number, string>());
  /** typed returns the panels with what is in their fields. Whatever has them run again runs that. */
  const typed = () => view.panels.map((panel, i) => {
    const expr = drafts.current.get(ids[i]!) ?? panel.expr;
    return expr === panel.expr ? panel : withExpr(panel, expr);
  });
  const change = (next: Partial<View>, replace = false) => {
    const panels = typed();
    known.current = { panels, ids };
    go(to('query', queryOf({ ...view, panels, ...next }, tenant.value)), replace);
    setRun(run + 1);
  };
  useEffect(() => { // another tenant gets what is in the fields
    if (typed().some(({ expr }, i) => view.panels[i]!.expr && view.panels[i]!.expr !== expr)) change({}, true);
  }, [tenant.value]);
  return (
    <>
      <h1 class="hidden">Query</h1>
      <Time view={view} change={change} />
      {view.panels.map((panel, i) => (
        <Panel key={ids[i]} panel={panel} view={view} index={i} run={run}
          typed={expr => drafts.current.set(ids[i]!, expr)}
          change={next => change({ panels: typed().map((old, j) => (j === i ? { ...old, ...next } : old)) })}
          adjust={next => go(to('query', queryOf({ ...view, panels: view.panels.with(i, { ...panel, ...next }) }, tenant.value)), true)}
          remove={view.panels.length > 1 ? () => change({ panels: typed().toSpliced(i, 1) }) : undefined}
          zoom={(from, until) => change(zoomed(view, from, until))} />
      ))}
      <p class="more"><button type="button" class="button" onClick={() => change({ panels: [...typed(), newPanel] })}>Add a query</button></p>
    </>
  );
}
