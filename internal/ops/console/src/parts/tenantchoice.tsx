import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { go, place, to } from '../address';
import { choose, sender, tenant, tenants } from '../tenant';
import { Notice } from './notice';

/** forOperators tells a sender without a token how to see more than one tenant. */
export const forOperators = 'The pages about the whole cluster need an admin token. Log in with one.';

/** pick changes the tenant, here and for the next visit. */
export function pick(name: string) {
  choose(name);
  show(name);
}

/** show puts a tenant into the address. */
function show(name: string) {
  const { page, query } = place.value;
  const next = new URLSearchParams(query);
  next.set('tenant', name);
  go(to(page, next), true);
}

/** useNamed has the address name the tenant, so that whoever gets it sees the same. */
export function useNamed(): void {
  useEffect(() => {
    if (tenant.value && !place.value.query.get('tenant')) show(tenant.value);
  }, [tenant.value, place.value]);
}

/** TenantChoice is in the bar where the server keeps tenants apart. */
export function TenantChoice() {
  if (!sender.value?.header || !tenant.value) return null;
  const names = tenants.value.includes(tenant.value) ? tenants.value : [tenant.value, ...tenants.value];
  return (
    <label class="row tenant">
      <span class="quiet wide-only">Tenant</span>
      <select aria-label="Tenant" value={tenant.value} onChange={event => pick(event.currentTarget.value)}>
        {names.map(name => <option key={name} value={name}>{name}</option>)}
        {sender.value.all_tenants && !tenants.value.length && <option value="">Another …</option>}
      </select>
    </label>
  );
}

/** TenantQuestion asks for the tenant, once. The children offer what needs none. */
export function TenantQuestion({ children }: { children?: ComponentChildren }) {
  const [unknown, setUnknown] = useState('');
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const name = new FormData(event.currentTarget as HTMLFormElement).get('tenant') as string;
    // Names may be joined by |. Without a list, only the server knows them.
    const missing = tenants.value.length ? name.split('|').find(one => !tenants.value.includes(one)) : undefined;
    if (missing === undefined) pick(name);
    else setUnknown(missing);
  };
  return (
    <form class="blank" onSubmit={submit}>
      <h1>Which tenant?</h1>
      <p>This cluster keeps the samples of its tenants apart. {sender.value?.by_header && !sender.value.confined && forOperators}</p>
      <div class="row">
        <input type="text" name="tenant" aria-label="Tenant" list="tenants" required autocomplete="off" data-find />
        <datalist id="tenants">{tenants.value.map(name => <option key={name} value={name} />)}</datalist>
        <button class="button main">Show its samples</button>
      </div>
      {unknown && <Notice kind="warn">There is no tenant <b class="words">{unknown}</b>.</Notice>}
      {children && <p class="below">{children}</p>}
    </form>
  );
}
