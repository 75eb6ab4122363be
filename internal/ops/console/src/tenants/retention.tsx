import { useEffect, useRef, useState } from 'preact/hooks';
import { change } from '../api';
import { ctlOfTenant, shell } from '../commands';
import { Confirm } from '../parts/confirm';
import { Copy } from '../parts/controls';
import type { TenantUse } from './use';

/** RetentionDialog changes how long the samples of a tenant are kept. */
export function RetentionDialog({ tenant, changed, close }: { tenant: TenantUse; changed: () => void; close: () => void }) {
  const [text, setText] = useState('');
  const retention = text.trim();
  const filtered = !!tenant.retention_filters?.length;
  const run = async () => {
    const { data, warnings } = await change<{ warning?: string }>('admin/tenants/retention', { tenant: tenant.name, retention });
    changed();
    return data.warning ? [data.warning, ...warnings] : warnings;
  };
  return (
    <Confirm title={`Retention of ${tenant.name}`} act="Change the retention" command={ctlOfTenant('retention', tenant.name, retention || 'DURATION')} run={run} close={close}>
      <p>
        {filtered ? 'Series that match no filter' : 'Its samples'} are kept for {tenant.kept_for} now. With a shorter time, older samples disappear from queries at once,
        and <b>for good</b> {filtered ? 'after a week' : 'when their day is sealed or merged'}.
        Its policy, “{tenant.policy}”, says how long they are kept at most; 0s means as long as that.
      </p>
      <div class="fields">
        <label>
          <span>Keep samples for</span>
          <input type="text" autocomplete="off" required value={text} placeholder="7d" onInput={event => setText(event.currentTarget.value)} />
        </label>
      </div>
    </Confirm>
  );
}

/** FiltersDialog lists the retention filters of a tenant. */
export function FiltersDialog({ tenant, close }: { tenant: TenantUse; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current!.showModal(), []);
  return (
    <dialog ref={dialog} aria-labelledby="filters" onClose={close}>
      <h2 id="filters">Retention filters of {tenant.name}</h2>
      <p class="lead">If several match a series, the longest wins.</p>
      <dl class="said retentions">
        {tenant.retention_filters?.map(filter => {
          const colon = filter.lastIndexOf(':');
          return <div key={filter}><dt><code><bdi class="words">{filter.slice(0, colon)}</bdi></code></dt><dd>{filter.slice(colon + 1)}</dd></div>;
        })}
        <div><dt>All other series</dt><dd>{tenant.kept_for}</dd></div>
      </dl>
      <p class="quiet small">What has left the disks, and what is only hidden:</p>
      <Copy text={`quorate ctl retention show --tenant=${shell(tenant.name)}`} />
      <form method="dialog" class="row end"><button class="button" autofocus>Close</button></form>
    </dialog>
  );
}
