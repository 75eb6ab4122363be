import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { CompletionContext, type CompletionResult } from '@codemirror/autocomplete';
import { LRLanguage } from '@codemirror/language';
import { EditorState } from '@codemirror/state';
import { parser } from '@prometheus-io/lezer-promql';
import { completing, type Server } from './complete';

// CodeMirror stops parsing after 20 ms, which a busy machine may take. So the clock stands still.
mock.timers.enable({ apis: ['Date'] });

/** complete asks for what may come at the | of a text. It returns the result, and what the server was asked. */
async function complete(text: string, answers: Partial<Server> = {}) {
  const asked: string[] = [];
  const note = (path: string, { limit, ...query }: Record<string, string> = {}) => asked.push([path, query['search[]'] ?? query['match[]'] ?? '', limit].join(' '));
  const server: Server = {
    times: () => ({ start: '1', end: '2' }),
    call: async (path, query) => { note(path, Object.fromEntries(new URLSearchParams(query))); return { data: ['job', 'pod'] as never, warnings: [], infos: [] }; },
    search: async (path, query) => { note(path, query); return { results: [{ name: 'room.celsius', type: 'gauge', help: 'Warm?' }] as never[], more: true }; },
    ...answers,
  };
  const pos = text.indexOf('|');
  const state = EditorState.create({ doc: text.replace('|', ''), extensions: LRLanguage.define({ parser }) });
  const result = await completing(server)(new CompletionContext(state, pos, false)) as CompletionResult | null;
  return { result, asked, labels: result?.options.map(option => option.label) ?? [] };
}

test('metrics come from the search, a few at a time', async () => {
  const { result, asked } = await complete('sum(roo|)');
  assert.deepEqual(asked, ['metric_names roo 50']);
  assert.deepEqual(result!.options.find(option => option.label === 'room.celsius'), { label: 'room.celsius', type: 'constant', detail: 'gauge', help: 'Warm?', apply: '{"room.celsius"}' });
  assert.equal(result!.validFor, undefined); // there are more, so the next letter asks again
});

test('labels and values are those of the selected series', async () => {
  assert.deepEqual((await complete('up{|}')).asked, ['labels up 50']);
  assert.deepEqual((await complete('sum by (|) (up)')).asked, ['labels up 50']);
  const { asked, labels } = await complete('up{job="api", pod="|"}');
  assert.deepEqual(asked, ['label/pod/values up{job="api"} 50']);
  assert.deepEqual(labels, ['job', 'pod']);
});

test('functions are completed without an answer, and nothing where no name is awaited', async () => {
  const refuse = async () => { throw new Error('no answer'); };
  assert.equal((await complete('rat|', { search: refuse })).labels.includes('rate'), true);
  for (const text of ['sum(up)|', 'up[5|]', 'up > |']) assert.equal((await complete(text)).result, null);
});
