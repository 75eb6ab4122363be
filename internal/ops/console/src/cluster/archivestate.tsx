import { useLive } from '../live';
import { Copy } from '../parts/controls';
import { Age, Failed, Notice } from '../parts/notice';
import { type ArchiveStatus, summarize } from './archive';
import { Fact } from './card';

/** ArchiveState shows how the backup does. */
export function ArchiveState() {
  const live = useLive<ArchiveStatus>('admin/archive');
  const { data, error } = live;
  if (!data && (!error || error.missing)) return null; // nodes of older versions answer 404
  const summary = data && summarize(data);
  return (
    <section>
      <div class="head">
        <div>
          <h2>Archive</h2>
          {summary && <p class="quiet">{summary.sentence}</p>}
        </div>
        <Copy text="quorate ctl archive status" />
      </div>
      {data ? <Age of={live} /> : <Failed error={error!} again={live.again} />}
      {!!summary?.reasons.length && <Notice kind="warn"><span class="words">{summary.reasons.join('\n')}</span></Notice>}
      {summary && !summary.none && (
        <dl class="facts">
          {summary.facts.map(([name, value]) => <Fact key={name} name={name}>{value}</Fact>)}
          {data.url && <Fact name="Folder"><span class="words">{data.url}</span></Fact>}
        </dl>
      )}
    </section>
  );
}
