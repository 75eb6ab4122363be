// Made-up answers of a cluster of nine nodes, which has more sets than a test can start.

const DAY = 86_400_000;

/** answers returns what a cluster with so many days and shards says of itself. */
function answers(days, shards) {
  const today = Math.floor(Date.now() / DAY) * DAY;
  const at = t => new Date(t).toISOString().replace('.000', '');
  const nodes = Array.from({ length: 9 }, (_, i) => ({
    name: `node-${i + 1}`, number: i + 1, state: 'active', roles: 'data', zone: `eu-1${'abc'[i % 3]}`, address: '', replicas: days * shards / 3, leads: 2, heard: '1s ago',
    heard_at: at(Date.now()), free_bytes: 8e11, disk_bytes: 2e12, memory_bytes: 1e10, cpu: 0.3, writes_per_second: 3e4, space: 'ample', ...i === 0 && { meta: 'leader' },
  }));
  const buckets = [];
  const sets = [];
  for (let day = 0; day < days; day++) {
    const start = today + (day - days + 3) * DAY; // the last two are planned
    const state = start < today ? 'sealed' : start > today ? 'planned' : 'open';
    buckets.push({ bucket: day + 1, policy: 'default', start: at(start), end: at(start + DAY), state, sets: shards, sealed: state === 'sealed' ? shards : 0, overlays: 0, samples: state === 'planned' ? 0 : 8e8 });
    for (let shard = 0; shard < shards; shard++) {
      const set = day * shards + shard + 1;
      const members = [0, 1, 2].map(i => `${set * 3 + i}@node-${(set * 7 + i * 4) % 9 + 1}`);
      sets.push({
        set, bucket: day + 1, shard, start: at(start), end: at(start + DAY), state: state === 'sealed' ? state : 'open', members, broken: set % 97 === 0 ? [`${members[1]}: no disk`] : null,
        ...state === 'sealed' ? { samples: 8e8 + set, series: 194_000, bytes: 9e8 + set * 1e5, checksum: 'c6ed712f801b', checked_at: at(today - set % 7 * DAY) } : { leader: members[0], samples: 1e8, series: 1e5, bytes: 3e8, lag: { [set * 3 + 1]: 0, [set * 3 + 2]: 3 } },
      });
    }
  }
  return { nodes, buckets, 'cluster/sets': sets, problems: [] };
}

/** showManySets has a page see such a cluster in place of the real one. */
export function showManySets(page, days, shards) {
  const made = answers(days, shards);
  return page.route('**/api/v1/admin/**', (route, request) => {
    const url = new URL(request.url());
    const data = made[url.pathname.replace(/.*\/admin\//, '')];
    if (url.searchParams.has('set')) url.searchParams.set('set', '1'); // the real server describes one of its own
    return data ? route.fulfill({ json: { status: 'success', data } }) : route.continue({ url: url.href });
  });
}
