import type { FunctionComponent } from 'preact';
import { AlertCount, ProblemCount } from '../parts/count';
import { sender } from '../tenant';
import { Alerts } from './alerts';
import { Cluster } from './cluster';
import { Metrics, needsTenant } from './metrics';
import { Overview } from './overview';
import { Queries } from './queries';
import { Query } from './query';
import { Tenants } from './tenants';

/** Page is one entry of the top bar. */
export interface Page {
  /** path is its address below ui/. */
  path: string;
  name: string;
  /** key opens the page after g. */
  key: string;
  /** needs is what a sender must be allowed to do. Watch is to read or to administer some tenant. */
  needs: 'query' | 'admin' | 'watch';
  /** ofTenant reports whether the page shows the samples of one tenant. */
  ofTenant?: () => boolean;
  /** filtered means that the page works for a sender who sees only some series. */
  filtered?: boolean;
  body: FunctionComponent;
  /** count stands beside the name: how many things need a look. */
  count?: FunctionComponent;
}

export const all: Page[] = [
  { path: '', name: 'Overview', key: 'o', needs: 'watch', body: Overview, count: ProblemCount },
  { path: 'query', name: 'Query', key: 'q', needs: 'query', ofTenant: () => true, filtered: true, body: Query },
  { path: 'metrics', name: 'Metrics', key: 'm', needs: 'query', ofTenant: needsTenant, filtered: true, body: Metrics },
  { path: 'cluster', name: 'Cluster', key: 'c', needs: 'admin', body: Cluster },
  { path: 'tenants', name: 'Tenants', key: 't', needs: 'admin', body: Tenants },
  { path: 'queries', name: 'Queries', key: 'u', needs: 'watch', body: Queries },
  { path: 'alerts', name: 'Alerts', key: 'a', needs: 'query', ofTenant: () => true, body: Alerts, count: AlertCount },
];

/** open returns the pages that the sender may use. Until the server says who that is, the bar has all of them. */
export function open(): Page[] {
  if (!sender.value) return all;
  const { may, confined } = sender.value;
  return all.filter(page => page.filtered || !confined)
    .filter(({ needs }) => may.includes(needs) || needs === 'watch' && (may.includes('query') || may.includes('change')));
}
