// What may come next in a query. Prometheus' package knows the functions, and which names may
// stand where. The names come from the server, a few dozen at a time.
import type { Completion, CompletionContext, CompletionSource } from '@codemirror/autocomplete';
import { syntaxTree } from '@codemirror/language';
import type { PrometheusClient } from '@prometheus-io/codemirror-promql';
import { HybridComplete } from '@prometheus-io/codemirror-promql/dist/esm/complete/hybrid';
import { labelMatchersToString } from '@prometheus-io/codemirror-promql/dist/esm/parser/matcher';
import type { Matcher } from '@prometheus-io/codemirror-promql/dist/esm/types';
import type { call, search } from '../api';

/** Server is what the completion asks. */
export interface Server {
  call: typeof call;
  search: typeof search;
  /** times returns the parameters start and end of the time in which names are looked for. */
  times: () => Record<string, string>;
}

/** most is how many names the server is asked for at a time. */
const most = 50;

interface Metric { name: string; type?: string; help?: string }

/** Names asks the server for the names of one completion. After an error it has none: the text can be typed without them. */
class Names implements PrometheusClient {
  metrics: Metric[] = [];
  /** more means that the server has more than it was asked for. */
  more = false;

  constructor(private readonly server: Server, private readonly signal: AbortSignal) {}

  async metricNames(typed = ''): Promise<string[]> {
    const query: Record<string, string> = { ...this.server.times(), limit: String(most), include_metadata: 'true', case_sensitive: 'false' };
    if (typed) Object.assign(query, { 'search[]': typed, sort_by: 'score' });
    try {
      const found = await this.server.search<Metric>('metric_names', query, this.signal);
      this.metrics = found.results;
      this.more ||= found.more;
    } catch { /* see above */ }
    return this.metrics.map(metric => metric.name);
  }

  async metricMetadata() {
    return Object.fromEntries(this.metrics.filter(m => m.type || m.help).map(m => [m.name, [{ type: m.type ?? '', help: m.help ?? '' }]]));
  }

  labelNames(metric = ''): Promise<string[]> {
    return this.list('labels', metric);
  }

  labelValues(label: string, metric = '', matchers: Matcher[] = []): Promise<string[]> {
    return this.list(`label/${encodeURIComponent(label)}/values`, labelMatchersToString(metric, matchers, label));
  }

  private async list(path: string, selector: string): Promise<string[]> {
    const query: Record<string, string> = { ...this.server.times(), limit: String(most) };
    if (selector && selector !== '{}') query['match[]'] = selector;
    try {
      const { data } = await this.server.call<string[]>(path, query, this.signal);
      this.more ||= data.length >= most;
      return data;
    } catch {
      return [];
    }
  }

  series = async () => [];
  flags = async () => ({});
}

/** awaited reports whether somebody who types expects a list: in a name, and where one must begin. */
function awaited({ state, pos }: CompletionContext): boolean {
  return syntaxTree(state).resolveInner(pos, -1).name === 'StringLiteral' || /([a-zA-Z_:][\w:]*|[({,]\s*)$/.test(state.sliceDoc(Math.max(0, pos - 200), pos));
}

const plain = /^[a-zA-Z_:][\w:]*$/;

/** completing returns the source of the lists. */
export function completing(server: Server): CompletionSource {
  return async context => {
    if (!context.explicit && !awaited(context)) return null;
    const ended = new AbortController();
    context.addEventListener('abort', () => ended.abort(), { onDocChange: true });
    const names = new Names(server, ended.signal);
    const result = await new HybridComplete(names).promQL(context);
    if (!result) return null;
    const quoted = syntaxTree(context.state).resolveInner(context.pos, -1).name === 'StringLiteral';
    const metrics = new Set(names.metrics.map(metric => metric.name));
    const options = result.options.map(({ info, ...option }) => {
      const described: Described = { ...option, help: typeof info === 'string' ? info : undefined };
      // Names with dots and other signs need quotes.
      if (metrics.has(option.label) && !quoted && !plain.test(option.label)) described.apply = `{${JSON.stringify(option.label)}}`;
      return described;
    });
    // A list that is not whole has to be asked for again with the next letter.
    return { ...result, options, validFor: names.more ? undefined : result.validFor };
  };
}

interface Described extends Completion { help?: string }

/** helpOf shows what a metric or a function is, below its name. */
export function helpOf({ help }: Described): Node | null {
  if (!help) return null;
  const element = document.createElement('span');
  element.className = 'help';
  element.textContent = help;
  return element;
}
