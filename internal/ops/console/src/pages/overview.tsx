// Overview: is everything all right? If not, what, since when, and what is to do?
import { to } from '../address';
import type { Bucket, ClusterEvent, Link, Node, Problem, Vitals } from '../cluster/answers';
import { answering, isEmpty, silent } from '../cluster/answers';
import { type ArchiveStatus, summarize } from '../cluster/archive';
import { ago, HOUR, many, moment, short, when } from '../format';
import { POLL, useAnswer, useLive } from '../live';
import { hasMetrics } from '../metrics/names';
import { Copy } from '../parts/controls';
import { Icon, type Kind } from '../parts/icon';
import { Age, Opening } from '../parts/notice';
import { Signals } from '../parts/signals';
import { mayChange, seesCluster, sender, tenant } from '../tenant';
import { Welcome } from './welcome';

const icons: Record<Problem['level'], Kind> = { broken: 'bad', attention: 'warn', mending: 'work', note: 'note' };

export function Overview() {
  const ofCluster = (path: string) => (seesCluster() ? path : '');
  const problems = useLive<Problem[]>('admin/problems', {}, POLL / 2);
  const notes = useLive<Problem[]>(ofCluster('admin/notes'));
  const nodes = useLive<Node[]>(ofCluster('admin/nodes'));
  const buckets = useLive<Bucket[]>(ofCluster('admin/buckets'));
  const archive = useLive<ArchiveStatus>(ofCluster('admin/archive'));
  const events = useLive<ClusterEvent[]>('admin/events', { limit: '50' });
  const vitals = useLive<Vitals>(ofCluster('admin/vitals'), { window: '3h' }, 30_000);
  // The first hours of this are those of the day before, which do not change.
  const before = useLive<Vitals>(ofCluster('admin/vitals'), { window: '27h' }, HOUR);
  const written = useAnswer(!seesCluster() && sender.value?.may.includes('query') && tenant.value ? 'written' : '', hasMetrics);
  if (!problems.data) return <Opening name="Overview" of={problems} what="the state of the cluster"><Copy text="quorate ctl status" /></Opening>;
  const answers = nodes.data ? answering(nodes.data, silent(problems.fresh, nodes.data)) : '';
  const empty = buckets.fresh ? isEmpty(buckets.fresh) : written.fresh === false;
  if (empty && problems.fresh?.length === 0) return <Welcome nodes={answers} />;
  const listed = [...problems.data, ...notes.fresh ?? []];
  return (
    <>
      <Age of={problems} />
      <Verdict problems={problems.fresh} nodes={answers} buckets={buckets.data} archive={archive.fresh} />
      {listed.length > 0 && <div class="problems">{listed.map(p => <Trouble key={p.id} problem={p} />)}</div>}
      <div class={vitals.data ? 'two' : ''}>
        {vitals.data && <Signals vitals={vitals.data} before={before.data} marks={problems.data.map(p => Date.parse(p.since))} />}
        {events.data && <Changes events={events.data} />}
      </div>
    </>
  );
}

/** verdict is the first sentence of the console: about the cluster, or only about some tenants. */
export function verdict(problems: Problem[], cluster = true): { kind: Kind; text: string } {
  const count = (level: Problem['level']) => problems.filter(p => p.level === level).length;
  const broken = count('broken');
  const attention = count('attention');
  const stuck = problems.find(p => p.id === 'leaderless');
  if (stuck) return { kind: 'bad', text: `${stuck.what}: writes and queries fail there.` };
  if (broken) return { kind: 'bad', text: `${many(broken, 'thing does', 'things do')} not work.` };
  if (!cluster && !problems.length) return { kind: 'good', text: 'The cluster works, and you are within your limits.' };
  if (problems.some(p => /^(unheard\/|unopened\/|electing$)/.test(p.id))) return { kind: 'warn', text: 'It is not known yet whether everything works.' };
  if (attention) return { kind: 'warn', text: `${cluster ? 'Samples are written and read. ' : ''}${many(attention, 'thing needs', 'things need')} you.` };
  const near = problems.filter(p => p.id.startsWith('near/')).length; // a limit, which does not mend itself
  if (near && near === problems.length) return { kind: 'good', text: `Everything works. ${near > 1 ? 'Some tenants are' : 'A tenant is'} near a limit.` };
  if (problems.length) return { kind: 'work', text: `Everything works. ${many(problems.length - near, 'thing is', 'things are')} being repaired.` };
  return { kind: 'good', text: 'Everything is all right.' };
}

function Verdict({ problems, nodes, buckets, archive }: { problems?: Problem[]; nodes: string; buckets?: Bucket[]; archive?: ArchiveStatus }) {
  // What was right a while ago may not be now.
  const { kind, text } = problems ? verdict(problems, seesCluster()) : { kind: 'warn' as const, text: 'It is not known how the cluster is.' };
  const facts = [nodes];
  if (buckets) {
    const known = buckets.every(b => b.samples !== null);
    const samples = buckets.reduce((sum, b) => sum + (b.samples ?? 0), 0);
    facts.push(many(buckets.reduce((sum, b) => sum + b.sets, 0), 'set') + (known ? ` with ${short(samples)} ${samples === 1 ? 'sample' : 'samples'}.` : '.'));
  }
  const backup = archive && summarize(archive);
  if (backup && !backup.none) facts.push(backup.sentence);
  return (
    <div class="verdict">
      <Icon kind={kind} />
      <div>
        <h1>{text}</h1>
        <p class="lead">{facts.join(' ')}</p>
      </div>
    </div>
  );
}

interface Button { text: string; address: string }

/** linkOf leads to the page that explains a problem, if there is one that the sender may see. */
export function linkOf(problem: Problem): Button | undefined {
  const [kind = ''] = problem.id.split('/');
  if (/^(rules|rulefiles|alerts|retention\/rules)(\/|$)/.test(problem.id)) return toSamples('See the rules', 'alerts', problem.tenant);
  if (problem.tenant) return linkOfTenant(problem.id, problem.tenant);
  return seesCluster() ? linkOfCluster(kind, problem) : undefined;
}

/** toSamples leads to a page that needs the right to query. */
function toSamples(text: string, page: string, name?: string): Button | undefined {
  if (!sender.value?.may.includes('query')) return undefined;
  return { text, address: to(page, name && sender.value.header ? { tenant: name } : {}) };
}

function linkOfTenant(id: string, name: string): Button | undefined {
  if (/^(excess|near|label-set|merge)(\/|$)/.test(id)) {
    return mayChange() ? { text: 'Change the limit', address: to('tenants', { limits: name }) } : toSamples('See its metrics', 'metrics', name);
  }
  if (!seesCluster()) return undefined;
  if (id.startsWith('retention/filters/')) return { text: 'See the filters', address: to('tenants', { filters: name }) };
  return id.startsWith('loss/') ? { text: 'See the ledger', address: to('tenants', { ledger: name }) } : { text: 'See the tenant', address: to('tenants', { find: name }) };
}

function linkOfCluster(kind: string, { sets = [], nodes = [] }: Problem): Button | undefined {
  if (kind === 'moves') return { text: 'Show the moves', address: to('cluster', {}) };
  if (sets.length) return { text: sets.length > 1 ? 'Show the first set' : 'Show the set', address: to('cluster', { set: String(sets[0]) }) };
  if (kind === 'archive') return { text: 'Show the archive', address: to('cluster', {}) };
  const explained = nodes.length === 1 && !/^(settings|tokens|certificate|forwarder|refused|denied|clock)/.test(kind); // no page has these
  return explained ? { text: 'Show its sets', address: to('cluster', { node: nodes[0]! }) } : undefined;
}

/** describeLink names a broken link, its direction and its fault. */
export function describeLink({ from, to, fault, bypassed }: Link): string {
  return `${from} → ${to}: ${fault.replaceAll('_', ' ')}${bypassed ? ' (bypassed)' : ''}`;
}

function Trouble({ problem }: { problem: Problem }) {
  const since = Date.parse(problem.since);
  const link = linkOf(problem);
  return (
    <article class="problem">
      <Icon kind={icons[problem.level]} />
      <div>
        <h2>{problem.what}</h2>
        <p>{problem.effect}</p>
        {problem.links && <ul aria-label="Broken links">{problem.links.map(l => <li key={l.from + ' ' + l.to}>{describeLink(l)}</li>)}</ul>}
        {problem.self && <p class="quiet">{problem.self}</p>}
      </div>
      <dl class="since">
        {problem.level !== 'note' && <>
          <dt>Since</dt>
          <dd><b title={moment(since) + ' UTC'}>{when(since)}</b> <span class="quiet small">{ago(since)}</span></dd>
        </>}
      </dl>
      <dl>
        <dt>To do</dt>
        <dd>{problem.todo}</dd>
        <dd class="row">
          {link && <a class="button low" href={link.address}>{link.text}</a>}
          {problem.command && <Copy text={problem.command} />}
        </dd>
      </dl>
    </article>
  );
}

function Changes({ events }: { events: ClusterEvent[] }) {
  return (
    <section>
      <div class="head"><h2>What changed</h2></div>
      {events.length === 0 && <p class="quiet">Nothing has changed since the cluster was started.</p>}
      <ol class="log">
        {events.map(event => {
          const at = Date.parse(event.at);
          return (
            <li key={event.at + event.text}>
              <time dateTime={event.at} title={moment(at) + ' UTC'}>{when(at)}</time>
              <span>{event.kind === 'ended' && <><span class="good-ink">Over:</span> </>}{event.text}</span>
            </li>
          );
        })}
      </ol>
    </section>
  );
}
