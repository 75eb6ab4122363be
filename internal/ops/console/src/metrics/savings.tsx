import { useState } from 'preact/hooks';
import { go, place } from '../address';
import { call } from '../api';
import { curl, shell } from '../commands';
import { bytes, many, short } from '../format';
import { useAnswer, useLatest } from '../live';
import { Copy, Segments } from '../parts/controls';
import { Age, Pending, Warnings } from '../parts/notice';
import { seesCluster } from '../tenant';
import { type Advice, type Detail, type Label, withParameters } from './cost';
import { slowly } from './parts';

type Change = 'keep' | 'drop' | 'aggregate';

const set = (changes: Record<string, string | string[]>) => go(withParameters(changes), true);

/** Savings shows what a change of a metric would save, and the settings for it. It changes nothing. */
export function Savings({ of: detail }: { of: Detail }) {
  const { metric, tenant } = detail;
  return (
    <section class="card savings" aria-labelledby="savings">
      <div class="head"><h2 id="savings">Savings</h2><span class="quiet small">Nothing changes until you apply the settings.</span></div>
      {seesCluster() ? <Choice of={detail} /> : (
        <>
          <p>An operator can keep this metric for less long, or drop it. This command shows the saving and the settings:</p>
          <Copy text={`quorate ctl metrics savings --tenant=${shell(tenant)} ${metric.startsWith('-') ? '-- ' : ''}${shell(metric)}`} />
        </>
      )}
    </section>
  );
}

function Choice({ of: { metric, tenant, labels } }: { of: Detail }) {
  const { query } = place.value;
  const removable = labels.filter(l => l.values > 1 && l.name !== 'le' && l.name !== 'quantile');
  const changes: [Change, string][] = [['keep', 'Keep for less long'], ['drop', 'Drop']];
  if (removable.length) changes.push(['aggregate', 'Remove labels']);
  const change = changes.find(([name]) => name === query.get('change'))?.[0] ?? 'keep';
  const keep = query.get('keep') ?? '';
  const without = change !== 'aggregate' ? [] : query.getAll('without');
  const incomplete = change === 'aggregate' && !without.length;
  const type = change === 'aggregate' && query.get('type') || '';
  const question = [['type', type], ['tenant', tenant], ['metric', metric], change === 'drop' ? ['drop', 'true'] : ['keep', keep], ...without.map(name => ['without', name])];
  const live = useAnswer<Advice>(incomplete ? '' : JSON.stringify(question), signal => call('admin/metrics/savings', question, signal), slowly);
  const advice = useLatest(live);
  return (
    <>
      <div class="row apart">
        <Segments label="Change" options={changes} value={change} pick={next => set({ change: next, without: next === 'aggregate' ? removable[0]!.name : '' })} />
        {change !== 'drop' && <Retention value={keep} usual={advice?.retention} />}
      </div>
      {change === 'aggregate' && <div class="row apart choices"><LabelChoice labels={removable} chosen={without} /><TypeChoice value={type} /></div>}
      <Age of={live} />
      {/* The settings of the previous choice keep their place, but cannot be copied. */}
      {incomplete ? <p>Choose the labels that a recording rule should remove.</p>
        : advice ? <div class={live.data ? '' : 'old'} inert={!live.data}><Effect of={advice} warnings={live.warnings} /><Settings of={advice} /></div> : <Pending of={live} />}
    </>
  );
}

/** Retention takes a duration with Enter, or when the focus leaves. A half-typed one would be an error. */
function Retention({ value, usual }: { value: string; usual?: string }) {
  const [typed, setTyped] = useState(value);
  return (
    <label class="row">
      Keep for
      <input type="text" autocomplete="off" value={typed} placeholder={usual} onInput={event => setTyped(event.currentTarget.value)}
        onChange={event => set({ keep: event.currentTarget.value.trim() })} />
    </label>
  );
}

function LabelChoice({ labels, chosen }: { labels: Label[]; chosen: string[] }) {
  return (
    <div class="row" role="group" aria-label="Labels to remove">
      {labels.map(({ name }) => {
        const others = chosen.filter(other => other !== name);
        const checked = chosen.includes(name);
        return (
          <label key={name} class="row tight">
            <input type="checkbox" checked={checked} onChange={() => set({ without: checked ? others : [...others, name] })} />
            <code><bdi class="words">{name}</bdi></code>
          </label>
        );
      })}
    </div>
  );
}

function TypeChoice({ value }: { value: string }) {
  return (
    <label class="row">
      Type
      <select value={value} onChange={event => set({ type: event.currentTarget.value })}>
        {['', 'counter', 'gauge'].map(type => <option key={type} value={type}>{type || 'detect'}</option>)}
      </select>
    </label>
  );
}

function Effect({ of: { summary, saving, affected, unaffected }, warnings }: { of: Advice; warnings: string[] }) {
  return (
    <>
      <p class="saving">
        {saving.samples
          ? <><b>Saves {bytes(saving.bytes)}</b> <span class="quiet">{short(saving.samples)} samples of {short(saving.series)} series</span></>
          : <b>Saves nothing today</b>}
      </p>
      <p>{summary}</p>
      <Warnings of={warnings} />
      <h3>What would change</h3>
      <ul>{affected.map(({ user, effect }, i) => <li key={i} class="words"><bdi>{user}</bdi><br /><span class="quiet">{effect}</span></li>)}</ul>
      {!affected.length ? <p class="quiet">No known panel, rule or client.</p>
        : unaffected > 0 && <p class="quiet">{many(unaffected, 'other reader stays as it is', 'other readers stay as they are')}.</p>}
    </>
  );
}

function Settings({ of: { rules, command, tenants_file: file } }: { of: Advice }) {
  return (
    <>
      {rules && (
        <>
          <h3>1. Add the recording rules</h3>
          <p class="words">{rules.summary} Save this as <code>{rules.name}</code>:</p>
          <Copy text={rules.file} />
          <p>Put the file beside your rule files, or send it:</p>
          <Copy text={curl(new URL('../config/v1/rules/' + rules.name, location.href), '@' + rules.name)} />
        </>
      )}
      <h3>{rules ? '2. Shorten the retention' : 'Settings'}</h3>
      {command && <><p>In a terminal:</p><Copy text={command} /></>}
      <p>{command ? 'Or in the tenants file:' : 'In the tenants file, which would undo a command:'}</p>
      <Copy text={file} />
      <p class="quiet small">These lines repeat the tenant’s present lists, so apply them before you ask about the next metric. In the file, keep the tenant’s other keys.</p>
    </>
  );
}
