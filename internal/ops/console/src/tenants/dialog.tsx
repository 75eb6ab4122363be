import { useState } from 'preact/hooks';
import { change } from '../api';
import { ctlOfTenant } from '../commands';
import { useLive } from '../live';
import { Confirm } from '../parts/confirm';
import { Failed, Notice } from '../parts/notice';
import { changesOf, type Limit, type Row, rowsOf, usual } from './limits';

const never = 2 ** 31 - 1;

/** LimitsDialog shows the limits of a tenant, and changes them. */
export function LimitsDialog({ tenant, changed, close }: { tenant: string; changed: () => void; close: () => void }) {
  const limits = useLive<Limit[]>('admin/tenants/limits', { tenant }, never); // a new answer must not replace what is typed
  const [typed, setTyped] = useState<Record<string, string>>({});
  const [more, setMore] = useState('');
  const rows = rowsOf(limits.data ?? []);
  const changes = changesOf(rows, typed, more);
  const run = async () => {
    if (!changes.length) return;
    await change('admin/tenants/limits', [['tenant', tenant], ...changes.map(text => ['limit', text])]);
    changed();
  };
  return (
    <Confirm title={`Limits of ${tenant}`} act="Change the limits" command={ctlOfTenant('limits', tenant, ...changes)} run={run} close={close}>
      <p>A change acts on all nodes within two seconds. An empty field means that the value for all tenants applies.</p>
      {limits.warnings.map(text => <Notice key={text} kind="warn">{text}</Notice>)}
      {limits.error && !limits.data && <Failed error={limits.error} again={limits.again} />}
      {limits.data && (
        <div class="fields">
          {rows.map(row => <Field key={row.name} of={row} value={typed[row.name] ?? row.own} set={text => setTyped({ ...typed, [row.name]: text })} />)}
          <label>
            <span>Another limit</span>
            <input type="text" autocomplete="off" value={more} placeholder="name=value" onInput={event => setMore(event.currentTarget.value)} />
          </label>
        </div>
      )}
    </Confirm>
  );
}

/** Field is a line for a limit, or several for a list of rules. */
function Field({ of: { name, own, common }, value, set }: { of: Row; value: string; set: (text: string) => void }) {
  const lines = (common ?? own).split('\n').length;
  const isList = (common ?? own).startsWith('- ');
  const placeholder = common === undefined ? 'no limit' : isList ? `# for all tenants\n${common}` : `${common} for all`;
  return (
    <label class={isList ? 'list' : ''}>
      <span><code>{name}</code>{usual[name] && <span class="quiet small">{usual[name]}</span>}</span>
      {isList
        ? <textarea rows={Math.min(lines + 1, 10)} spellcheck={false} value={value} placeholder={placeholder} onInput={event => set(event.currentTarget.value)} />
        : <input type="text" autocomplete="off" value={value} placeholder={placeholder} onInput={event => set(event.currentTarget.value)} />}
    </label>
  );
}
