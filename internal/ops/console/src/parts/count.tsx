import { type Alert, firing } from '../alerts';
import type { Problem } from '../cluster/answers';
import { useLive } from '../live';
import { sender, tenant } from '../tenant';

const SLOW = 30_000;

/** ProblemCount is the number of problems that need somebody, beside the name of the overview. */
export function ProblemCount() {
  const known = !sender.value?.by_header || tenant.value;
  const { fresh } = useLive<Problem[]>(known ? 'admin/problems' : '', {}, SLOW);
  return <Count of={fresh?.filter(p => p.level !== 'mending').length} />;
}

/** AlertCount is the number of alerts that fire, beside the name of their page. */
export function AlertCount() {
  const known = sender.value && (!sender.value.header || tenant.value);
  const { fresh, warnings } = useLive<{ alerts: Alert[] }>(known ? 'alerts' : '', {}, SLOW);
  return <Count of={fresh && firing(fresh.alerts)} least={warnings.length > 0} />;
}

/** Count is a number. With least, there may be more. */
function Count({ of, least }: { of?: number; least?: boolean }) {
  return of ? <span class="count">{least && <span class="hidden">at least </span>}{of}{least && <span aria-hidden="true">+</span>}</span> : null;
}
