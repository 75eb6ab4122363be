import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { type Answer, patience } from './api';
import { type Live, poll } from './live';

/** asked has poll ask every 5 s. Its calls are answered, or not, by the test. */
function asked() {
  mock.timers.enable({ apis: ['Date', 'setTimeout', 'setInterval'], now: 1e12 });
  Object.assign(globalThis, { document: { hidden: false } });
  const calls: { signal: AbortSignal; answer: (data: string) => Promise<void>; fail: () => Promise<void> }[] = [];
  const seen = { at: 0, warnings: [] } as Partial<Live<string>>;
  let state = seen as Live<string>;
  const settled = () => new Promise<void>(done => { queueMicrotask(() => queueMicrotask(() => queueMicrotask(done))); });
  const polls = poll<string>(signal => new Promise<Answer<string>>((found, failed) => {
    calls.push({
      signal,
      answer: data => { found({ data, warnings: [], infos: [] }); return settled(); },
      fail: () => { failed(new Error('no')); return settled(); },
    });
  }), 5000, change => { state = change(state) as Live<string>; });
  return { calls, polls, state: () => state, end: () => { polls.end(); mock.timers.reset(); } };
}

test('after a change, the answer to an earlier call does not count', async () => {
  const { calls, polls, state, end } = asked();
  polls.again();
  assert.deepEqual(calls.map(call => call.signal.aborted), [true, false]);
  await calls[1]!.answer('new');
  await calls[0]!.answer('old');
  assert.equal(state().data, 'new');
  mock.timers.tick(2000); // another node may not have known of the change
  assert.equal(calls.length, 3);
  await calls[2]!.answer('newer');
  mock.timers.tick(4000);
  assert.equal(calls.length, 3);
  end();
});

test('an answer is old if no other follows, whether or not that is an error', async () => {
  const { calls, state, end } = asked();
  await calls[0]!.answer('well');
  mock.timers.tick(15_000);
  assert.equal(!!state().old, false);
  mock.timers.tick(1000);
  assert.equal(state().old, true);
  await calls[1]!.fail();
  assert.deepEqual([state().data, state().old, state().error!.message], ['well', true, 'no']);
  mock.timers.tick(5000);
  await calls[2]!.answer('well');
  assert.deepEqual([state().old, state().error], [undefined, undefined]);
  end();
});

test('only what the server limits itself may take for ever', () => {
  const want = { whoami: 10, 'admin/problems': 10, rules: 10, 'status/tsdb?by=a': 120, 'search/metric_names': 120, query_range: 86_400, 'admin/sets/repair': 86_400 };
  for (const [path, seconds] of Object.entries(want)) assert.equal(patience(path), seconds * 1000, path);
});
