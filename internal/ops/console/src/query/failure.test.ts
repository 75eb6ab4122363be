import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '../api';
import { remedyOf } from './failure';

test('only what may work the next time is tried again', () => {
  for (const [status, kind, message, remedy] of [
    [422, 'execution', 'tenant "a" is over its limit max_fetched_series_per_query of 10: the query has 60', 'shrink'],
    [400, 'bad_data', 'exceeded maximum resolution of 11,000 points per timeseries.', 'shrink'],
    [503, 'timeout', 'query timed out in expression evaluation', 'shrink'],
    [503, 'timeout', 'query timed out in reading from storage', 'relax'],
    [503, 'timeout', 'tenant "queue" is over its limit max_query_duration of 1ms: query timed out in expression evaluation', 'shrink'],
    [503, 'timeout', 'tenant "a" is over its limit max_query_duration of 1ms: query timed out in reading from storage', 'shrink'],
    [503, 'timeout', 'tenant "a" is over its limit max_query_duration of 1ms: query timed out in query queue', 'relax'],
    [400, 'bad_data', 'parse error: unexpected string "the limit is"', 'correct'],
    [422, 'execution', 'many-to-many matching not allowed', 'correct'],
    [400, 'bad_data', 'parse error', 'correct'],
    [503, 'unavailable', 'set 7 has no leader', 'relax'],
    [0, 'unreachable', 'The server does not answer.', 'repeat'],
  ] as const) {
    assert.equal(remedyOf(new Refusal(status, kind, message)), remedy);
  }
});
