import assert from 'node:assert/strict';
import { test } from 'node:test';
import { read, readLines, Refusal } from './api';

const answer = (status: number, body: string, type = 'application/json') => new Response(body, { status, headers: { 'Content-Type': type } });

test('an answer has data, and perhaps warnings', async () => {
  const got = await read<number[]>(answer(200, '{"status":"success","data":[1],"warnings":["partial"]}'));
  assert.deepEqual(got, { data: [1], warnings: ['partial'], infos: [] });
});

test('an error has the words of the server', async () => {
  const want: [Response, string, boolean][] = [
    [answer(400, '{"status":"error","errorType":"bad_data","error":"1:7: unclosed"}'), '1:7: unclosed', false],
    [answer(403, '{"status":"error","errorType":"forbidden","error":"token \\"a\\" lacks the scope read"}'), 'token "a" lacks the scope read', true],
    [answer(404, '404 page not found\n', 'text/plain; charset=utf-8'), '404 page not found', true],
    [answer(502, '<html><b>Bad gateway</b></html>', 'text/html'), 'The answer is not JSON (status 502).', false],
    [answer(500, '{}'), 'The server answers with status 500.', false],
  ];
  for (const [response, text, missing] of want) {
    await assert.rejects(read(response), error => error instanceof Refusal && error.message === text && error.missing === missing);
  }
});

test('a search answers in lines', async () => {
  const lines = (...text: string[]) => answer(200, text.join('\n') + '\n', 'application/x-ndjson; charset=utf-8');
  assert.deepEqual(await readLines(lines('{"results":[1]}', '{"results":[2]}', '{"status":"success","has_more":true}')), { results: [1, 2], more: true });
  await assert.rejects(readLines(lines('{"results":[1]}', '{"status":"error","error":"a set is gone"}')), error => error.message === 'a set is gone');
  await assert.rejects(readLines(answer(400, '{"status":"error","error":"too many terms"}')), error => error.message === 'too many terms');
});
