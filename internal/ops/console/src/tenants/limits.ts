// The limits of a tenant as a person types them.

/** Limit is one that applies to a tenant: its own, or that of all tenants. */
export interface Limit { name: string; value: unknown; of: 'tenant' | 'all' }

/** usual are the limits that can be set even if there is none yet. */
export const usual: Record<string, string> = {
  max_global_series_per_user: 'active series',
  ingestion_rate: 'samples a second',
};

/** textOf writes a value in YAML, as ctl takes it. A list of rules gets a line for each key. */
export function textOf(value: unknown): string {
  if (Array.isArray(value) && typeof value[0] === 'object') {
    return value.map(rule => '- ' + Object.entries(rule).map(([key, field]) => `${key}: ${textOf(field)}`).join('\n  ')).join('\n');
  }
  const plain = typeof value === 'string' && /^(?!(true|false|null|yes|no|on|off)$)([a-z_][\w.-]*|(\d+(ms|[smhdwy]))+)$/i.test(value);
  return plain ? value as string : JSON.stringify(value);
}

/** Row is a limit in the form. */
export interface Row {
  name: string;
  /** own is the text of the tenant's own value, or empty. */
  own: string;
  /** common is the text of the value for all tenants, if that applies. */
  common?: string;
}

/** rowsOf returns the limits that can be changed: the usual ones, and those that are set. */
export function rowsOf(limits: Limit[]): Row[] {
  const names = [...Object.keys(usual), ...limits.map(l => l.name).filter(name => !(name in usual))];
  return names.map(name => {
    const limit = limits.find(l => l.name === name);
    const text = limit ? textOf(limit.value) : '';
    return limit?.of === 'all' ? { name, own: '', common: text } : { name, own: text };
  });
}

/** changesOf returns what was typed and differs, as name=value. An empty value removes the limit. */
export function changesOf(rows: Row[], typed: Record<string, string>, more = ''): string[] {
  const changes = rows.filter(row => (typed[row.name] ?? row.own).trim() !== row.own).map(row => `${row.name}=${typed[row.name]!.trim()}`);
  return more.trim() ? [...changes, more.trim()] : changes;
}
