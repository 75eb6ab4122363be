import { useId, useLayoutEffect, useState } from 'preact/hooks';
import { DAY, HOUR, MINUTE, moment, parseSpan, promSpan, SECOND, span } from '../format';
import { now } from '../now';
import { Segments } from '../parts/controls';
import { type Period, withEnd, withStart } from './period';
import { refreshes, stepOf, type View } from './view';
import { chooseZone, local, zoned, zoneName } from './zone';

const ranges = [15 * MINUTE, HOUR, 3 * HOUR, 12 * HOUR, DAY, 7 * DAY, 30 * DAY, 90 * DAY, 365 * DAY].map(promSpan);
const steps = [5, 15, 60, 300, 3600].map(s => s * SECOND);

/** Time chooses what time the graphs show, in which steps, and how often they are refreshed. */
export function Time({ view, change }: { view: View; change: (view: Partial<View>) => void }) {
  const { end, range } = view;
  const shift = (by: number) => {
    const next = (end ?? now()) + by;
    change({ end: next >= now() ? undefined : next });
  };
  return (
    <div class="time">
      <Segments label="Time range" options={ranges.map(r => [r, r])} value={promSpan(range)} pick={text => change({ range: parseSpan(text)! })} />
      <div class="row period">
        <button type="button" class="button" aria-label="Earlier" title="Earlier" onClick={() => shift(-range / 2)}>←</button>
        <Field name="Start" example="now-1h" shown={end ? moment(zoned(Math.max(0, end - range))) : `now-${promSpan(range)}`} parse={text => withStart(view, text, local.value)} pick={change} />
        <span class="quiet">to</span>
        <Field name="End" example="now" shown={end ? moment(zoned(end)) : 'now'} parse={text => withEnd(view, text, local.value)} pick={change} />
        <button type="button" class="button" aria-label="Later" title="Later" disabled={!end} onClick={() => shift(range / 2)}>→</button>
      </div>
      <select aria-label="Time zone" title={zoneName()} value={local.value ? 'local' : 'utc'} onChange={event => chooseZone(event.currentTarget.value)}>
        <option value="utc">UTC</option>
        <option value="local">Local</option>
      </select>
      <label class="row">
        <span class="quiet">Step</span>
        <select value={view.step ?? ''} onChange={event => change({ step: Number(event.currentTarget.value) || undefined })}>
          <option value="">auto, {span(stepOf({ ...view, step: undefined }))}</option>
          {(view.step && !steps.includes(view.step) ? [view.step, ...steps] : steps).map(s => <option key={s} value={s}>{promSpan(s)}</option>)}
        </select>
      </label>
      <label class="row">
        <span class="quiet">Refresh</span>
        <select value={view.refresh ?? ''} onChange={event => change({ refresh: Number(event.currentTarget.value) || undefined })}>
          <option value="">off</option>
          {refreshes.map(every => <option key={every} value={every}>{promSpan(every)}</option>)}
        </select>
      </label>
    </div>
  );
}

interface FieldProps {
  name: string;
  example: string;
  shown: string;
  parse: (text: string) => Period | undefined;
  pick: (period: Period) => void;
}

/** Field takes one end of the range. An invalid text stays to be corrected, and changes nothing. */
function Field({ name, example, shown, parse, pick }: FieldProps) {
  const [text, setText] = useState(shown);
  const [wrong, setWrong] = useState('');
  const id = useId();
  const reset = () => {
    setText(shown);
    setWrong('');
  };
  useLayoutEffect(reset, [shown]);
  const read = (typed: string) => {
    const next = parse(typed);
    if (!next && typed) return setWrong(typed);
    reset();
    if (next) pick(next);
  };
  const label = `${name} of the range, ${zoneName()}`;
  return (
    <>
      <input type="text" aria-label={label} title={label} value={text} aria-invalid={!!wrong} aria-describedby={wrong && id}
        onInput={event => setText(event.currentTarget.value)} onChange={event => read(event.currentTarget.value)} />
      {wrong && <span id={id} class="bad-ink small" role="alert">“{wrong}” is not a time. Write 2026-12-23 08:00, 08:00 or {example}.</span>}
    </>
  );
}
