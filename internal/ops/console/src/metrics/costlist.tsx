import { go, place } from '../address';
import { bytes, short, whole } from '../format';
import { useLatest, useLive } from '../live';
import { Segments } from '../parts/controls';
import { Age, Pending, Warnings } from '../parts/notice';
import { type Column, type Order, Table } from '../parts/table';
import { seesCluster, sender, tenant } from '../tenant';
import { type List, type Row, totalsOf, withParameters } from './cost';
import { most } from './names';
import { Find, LastQuery, Since, slowly, Title } from './parts';

const costOrders = ['name', 'bytes', 'series', 'samples'];
const useOrders = ['last_query', 'queries'];

/** rising are the orders of the server that begin with the smallest value. */
const rising = ['name', ...useOrders];

/** periods are the choices of how long an unused metric has not been read, in days. */
const periods: [string, string][] = [['', 'Ever'], ['7', '7 days'], ['30', '30 days'], ['90', '90 days']];

/** CostList lists metrics by cost or by use. The server sorts, since it sends only the first of them. */
export function CostList() {
  const { query } = place.value;
  const withUse = !sender.value?.confined;
  const seesAll = seesCluster() && !!sender.value?.header;
  const allTenants = seesAll && !(query.has('only') && tenant.value);
  const sort = [...costOrders, ...withUse ? useOrders : []].find(name => name === query.get('sort')) ?? 'bytes';
  const reverse = query.has('reverse');
  const unused = withUse && query.has('unused');
  const days = withUse ? query.get('days') ?? '' : '';
  const live = useLive<List>(allTenants ? 'admin/metrics' : 'status/metrics',
    { sort, reverse: String(reverse), unused: String(unused), days, search: query.get('find') ?? '', limit: String(most) }, slowly);
  const list = useLatest(live);
  const columns = columnsOf(allTenants, withUse, Math.max(1, ...list?.metrics.map(row => row.bytes) ?? []));
  const set = (changes: Record<string, string>) => go(withParameters(changes), true);
  const order: Order = { by: columns.findIndex(c => c.field === sort), up: rising.includes(sort) !== reverse };
  const sortBy = (i: number) => set({ sort: columns[i]!.field!, reverse: i === order.by && !reverse ? '1' : '' });
  return (
    <>
      <Title />
      {list && <p class="lead"><b class="totals">{totalsOf(list)}</b><Since of={list} /></p>}
      <section>
        <Age of={live} />
        <Warnings of={[...live.warnings, ...list?.incomplete ?? []]} />
        <div class="head filters">
          <Find placeholder="Find by a part of the name" />
          {withUse && <label class="row"><input type="checkbox" checked={unused} onChange={() => set({ unused: unused ? '' : '1' })} />Only unused</label>}
          {withUse && <Segments label="Period in which a read counts as use" options={periods} value={days} pick={days => set({ days })} />}
          {seesAll && tenant.value && <Segments label="Whose metrics" options={[['', 'All tenants'], ['1', 'This tenant']]} value={allTenants ? '' : '1'} pick={only => set({ only })} />}
        </div>
        {!list ? <Pending of={live} /> : !list.metrics.length ? <p class="quiet more">{list.total.metrics ? 'No metric matches.' : 'Metrics appear here with their first samples.'}</p> : (
          <div class={live.data ? 'costs' : 'costs old'}>
            <Table rows={list.metrics} id={row => `${row.tenant} ${row.metric}`} columns={columns} sorted={{ order, sortBy }} />
            <p class="quiet small more">
              {list.matched > list.metrics.length && `These are ${list.metrics.length} of ${whole(list.matched)}. The search finds all. `}
              Stored bytes are estimates for one replica.
            </p>
          </div>
        )}
      </section>
    </>
  );
}

function columnsOf(withTenant: boolean, withUse: boolean, largest: number): Column<Row>[] {
  const count = (n = 0) => <span class={n ? '' : 'quiet'}>{short(n)}</span>;
  const ofUse: Column<Row>[] = [
    { head: 'Last query', field: 'last_query', number: true, cell: row => row.use && <LastQuery of={row.use} /> },
    { head: 'Queries', field: 'queries', number: true, cell: row => count(row.use?.queries) },
    { head: 'Rules', number: true, cell: row => count(row.use?.rules) },
    { head: 'Scans', number: true, cell: row => count(row.use?.scans) },
  ];
  return [
    { head: 'Metric', field: 'name', cell: row => <Name of={row} /> },
    ...withTenant ? [{ head: 'Tenant', cell: (row: Row) => <span class="words">{row.tenant}</span> }] : [],
    { head: 'Stored', field: 'bytes', number: true, cell: row => <span class="share"><i style={{ width: `${row.bytes / largest * 100}%` }} />{bytes(row.bytes)}</span> },
    { head: 'Series', field: 'series', number: true, cell: row => count(row.series) },
    { head: 'Samples', field: 'samples', number: true, cell: row => count(row.samples) },
    ...withUse ? ofUse : [],
  ];
}

function Name({ of: row }: { of: Row }) {
  return <a href={withParameters({ metric: row.metric, tenant: sender.value?.header ? row.tenant : '' })}><code><bdi class="words">{row.metric}</bdi></code></a>;
}
