import { useLive } from '../live';
import { graphOf } from '../metrics/selector';
import { Blank } from '../parts/notice';

interface Statistics { seriesCountByMetricName: { name: string; value: number }[] }

/** Start offers the tenant's largest metrics to somebody who has not asked anything yet. */
export function Start({ pick }: { pick: (expr: string) => void }) {
  const { data } = useLive<Statistics>('status/tsdb', { limit: '8' }, 60_000);
  const names = data?.seriesCountByMetricName.map(m => m.name) ?? [];
  return (
    <Blank title="Ask for a metric" acts={names.map(name => <button key={name} type="button" class="button low" onClick={() => pick(graphOf(name))}>{name}</button>)}>
      Type its name or a query in PromQL.{names.length > 0 && ' These have the most series:'}
    </Blank>
  );
}
