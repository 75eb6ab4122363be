import { useState } from 'preact/hooks';
import { change } from '../api';
import { ctlOfTenant } from '../commands';
import { Confirm } from '../parts/confirm';
import type { TenantUse } from './use';

/** RetentionDialog changes how long the samples of a tenant are kept. */
export function RetentionDialog({ tenant, changed, close }: { tenant: TenantUse; changed: () => void; close: () => void }) {
  const [text, setText] = useState('');
  const retention = text.trim();
  const run = async () => {
    const { data, warnings } = await change<{ warning?: string }>('admin/tenants/retention', { tenant: tenant.name, retention });
    changed();
    return data.warning ? [data.warning, ...warnings] : warnings;
  };
  return (
    <Confirm title={`Retention of ${tenant.name}`} act="Change the retention" command={ctlOfTenant('retention', tenant.name, retention || 'DURATION')} run={run} close={close}>
      <p>
        Its samples are kept for {tenant.kept_for} now. With a shorter time, older samples disappear from queries at once, and <b>for good</b> when their day is sealed or merged.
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
