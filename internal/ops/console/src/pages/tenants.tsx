// Tenants: who is near a limit?
import { useMemo } from 'preact/hooks';
import { go, place, to } from '../address';
import { bytes, many, short } from '../format';
import { useLive } from '../live';
import { Copy, Meter } from '../parts/controls';
import { Icon } from '../parts/icon';
import { Age, Blank, Notice, Opening } from '../parts/notice';
import { type Column, Table } from '../parts/table';
import { mayChange, sender } from '../tenant';
import { LimitsDialog } from '../tenants/dialog';
import { Ledger } from '../tenants/ledger';
import { FiltersDialog, RetentionDialog } from '../tenants/retention';
import { growth, growthFactor, near, nearestFirst, rejectionsOf, sentence, type TenantUse, used } from '../tenants/use';

/** few is the number of tenants that need no search. */
const few = 20;

export function Tenants() {
  const tenant = place.value.query.get('ledger');
  return tenant ? <Ledger key={tenant} tenant={tenant} /> : <List />;
}

function List() {
  const live = useLive<TenantUse[]>('admin/tenants', { detail: '1' });
  const sorted = useMemo(() => nearestFirst(live.data ?? []), [live.data]);
  const { query } = place.value;
  if (!live.data) return <Opening name="Tenants" of={live} what="the tenants"><Copy text="quorate ctl tenants list" /></Opening>;
  if (!sorted.length) return <><h1>Tenants</h1><Age of={live} /><Blank title="There are no tenants yet">A tenant appears with its first sample.</Blank></>;
  const set = (name: string, value: string) => {
    const next = new URLSearchParams(place.value.query);
    if (value) next.set(name, value);
    else next.delete(name);
    go(to('tenants', next), true);
  };
  const find = query.get('find') ?? '';
  const shown = find ? sorted.filter(t => t.name.toLowerCase().includes(find.toLowerCase())) : sorted;
  const alone = !sender.value?.header && sorted.length === 1;
  const limits = mayChange() && query.get('limits');
  const retention = mayChange() && sorted.find(t => t.name === query.get('retention'));
  const filters = sorted.find(t => t.name === query.get('filters'));
  return (
    <>
      <h1>{live.fresh ? sentence(sorted, alone) : 'It is not known whether a limit is near.'}</h1>
      <p class="lead">
        {alone ? 'All samples belong to one tenant. A sender that names another tenant in its header gets series and limits of its own.'
          : `${many(sorted.length, 'tenant')}. Until you sort them, the nearest to a limit come first.`}
      </p>
      <Age of={live} />
      <section>
        {live.warnings.map(text => <Notice key={text} kind="warn">{text}</Notice>)}
        {(sorted.length > few || find) && (
          <div class="head">
            <input type="search" placeholder="Find by a part of the name" aria-label="Find tenants" value={find} data-find onInput={event => set('find', event.currentTarget.value)} />
            <span class="quiet small">{find && `${shown.length} of ${sorted.length}`}</span>
          </div>
        )}
        {shown.length ? <Table rows={shown} id={t => t.id} columns={columns(shown, set)} /> : <p class="quiet">No tenant has “{find}” in its name.</p>}
      </section>
      {limits && <LimitsDialog key={limits} tenant={limits} changed={live.again} close={() => set('limits', '')} />}
      {filters && <FiltersDialog tenant={filters} close={() => set('filters', '')} />}
      {retention && <RetentionDialog key={retention.id} tenant={retention} changed={live.again} close={() => set('retention', '')} />}
    </>
  );
}

/** Open opens a dialog about a tenant. */
type Open = (dialog: 'limits' | 'retention' | 'filters', tenant: string) => void;

function columns(shown: TenantUse[], open: Open): Column<TenantUse>[] {
  const grown = shown.some(t => t.series_before !== undefined);
  return [
    { head: 'Tenant', cell: t => <Name of={t} />, sort: t => t.name },
    { head: 'Series', cell: t => <Use value={t.series} limit={t.limits.series} label={`Series of ${t.name}`} />, sort: t => t.series },
    { head: 'Samples/s', cell: t => <Use value={t.samples_per_second} limit={t.limits.samples_per_second} label={`Samples a second of ${t.name}`} />, sort: t => t.samples_per_second },
    ...grown ? [{ head: 'Series since yesterday', number: true, cell: (t: TenantUse) => <Growth of={t} />, sort: growthFactor }] : [],
    { head: 'Rejected', number: true, cell: t => <Refused of={t} />, sort: t => rejectionsOf(t).rate },
    { head: 'Retention', number: true, cell: t => <Retention of={t} open={open} /> },
    { head: 'In files', number: true, cell: t => bytes(t.bytes), sort: t => t.bytes },
    { head: 'More', wide: true, cell: t => <Acts of={t} open={open} /> },
  ];
}

function Name({ of: t }: { of: TenantUse }) {
  return (
    <span class="named">
      {t.exceeded ? <Icon kind="warn" label="Over a limit" /> : t.state === 'active' && used(t) >= near && <Icon kind="warn" label="Near a limit" />}
      <b><bdi class="words">{t.name}</bdi></b>
      {t.state !== 'active' && <span class="tag">{t.state}</span>}
    </span>
  );
}

/** Use is a number, and which part of its limit it is. */
function Use({ value, limit, label }: { value: number; limit?: number; label: string }) {
  if (!limit) return <>{short(value)} <span class="quiet small">no limit</span></>;
  const part = value / limit;
  return (
    <span class="use">
      <span>{short(value)} <span class="quiet">of {short(limit)}</span></span>
      <span class={part >= 0.95 ? 'bad-ink' : part >= near ? 'warn-ink' : 'quiet'}>{Math.floor(part * 100)} %</span>
      <Meter part={part} label={label} />
    </span>
  );
}

function Growth({ of: t }: { of: TenantUse }) {
  const text = growth(t);
  const fast = used(t) >= near && t.series > 1.1 * (t.series_before ?? t.series);
  return <span class={fast ? 'warn-ink' : text === 'same' ? 'quiet' : ''}>{text || 'unknown'}</span>;
}

function Refused({ of: t }: { of: TenantUse }) {
  const { rate, reasons } = rejectionsOf(t);
  if (!reasons.length) return <span class="quiet">none</span>;
  return <><b class="warn-ink">{rate ? short(rate) + '/s' : 'lately'}</b><br /><span class="quiet small">{reasons.join(', ')}</span></>;
}

function Retention({ of: t, open }: { of: TenantUse; open: Open }) {
  const filters = t.retention_filters?.length;
  return (
    <>
      {t.kept_for}
      {!!filters && <><br /><button type="button" class="link small" onClick={() => open('filters', t.name)}>{many(filters, 'filter')}<span class="hidden">: {t.name}</span></button></>}
    </>
  );
}

function Acts({ of: t, open }: { of: TenantUse; open: Open }) {
  if (t.state !== 'active') return null;
  const of = <span class="hidden">: {t.name}</span>;
  return (
    <span class="acts">
      {sender.value?.may.includes('query') && <a class="button low" href={to('metrics', sender.value.header ? { tenant: t.name } : {})}>Metrics{of}</a>}
      <a class="button low" href={to('tenants', { ledger: t.name })}>Ledger{of}</a>
      {mayChange() && <button type="button" class="button low" onClick={() => open('limits', t.name)}>Limits …{of}</button>}
      {mayChange() && <button type="button" class="button low" onClick={() => open('retention', t.name)}>Retention …{of}</button>}
    </span>
  );
}
