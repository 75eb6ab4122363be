import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes } from '../format';
import { progress } from './moves';

test('the progress counts each set once, and each move in one state', () => {
  const move = { set: 7, reason: 'zones', running: false };
  assert.equal(progress([move]), 'Still to move: 1 set. 0 running, 1 waiting, 0 blocked.');
  const moves = [{ ...move, running: true, bytes: 1024 }, { ...move, bytes: 1024 }, { ...move, set: 8, running: true, blocked: 'the set has no quorum' }];
  assert.equal(progress(moves), `Still to move: 2 sets with ${bytes(2048)} of sealed files. 1 running, 1 waiting, 1 blocked.`);
});
