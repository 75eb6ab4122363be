import assert from 'node:assert/strict';
import { test } from 'node:test';
import { precise } from '../format';
import { digitsOf, multiplesOf, rangeOf, tickTexts } from './axis';

test('the axis fits the values', () => {
  assert.deepEqual(rangeOf(9000, 9100, false), [8992, 9108]);
  assert.deepEqual(rangeOf(-200, -100, false), [-208, -92]);
  assert.deepEqual(rangeOf(1, 101, false), [0, 109]);
  assert.deepEqual(rangeOf(90, 100, true), [0, 108]);
  assert.deepEqual(rangeOf(-100, -90, true), [-108, 8]);
});

test('a constant is a flat line, also with rounding errors', () => {
  assert.deepEqual(rangeOf(100, 100 + 1e-13, false).map(Math.round), [92, 108]);
  assert.deepEqual(rangeOf(-100, -100, false), [-108, -92]);
  assert.deepEqual(rangeOf(0, 0, false), [0, 1]);
  assert.deepEqual(rangeOf(Infinity, -Infinity, true), [0, 1]);
});

test('close values get different labels', () => {
  assert.deepEqual(tickTexts(multiplesOf(1e-7, 0.99999975, 1.00000005), 1e-7), ['0.9999998', '0.9999999', '1']);
  assert.deepEqual(tickTexts([799.75e9, 800e9, 800.25e9], 0.25e9), ['799.75 G', '800 G', '800.25 G']);
  assert.deepEqual(tickTexts([-1000.0005, -1000, -999.9995], 0.0005), ['-1,000.0005', '-1,000', '-999.9995']);
  assert.deepEqual(tickTexts([0, 0.1 + 0.2], 0.3), ['0', '0.3']);
  assert.equal(precise(798.71234e9, digitsOf(798.7e9, 800e9)), '798.71 G');
  assert.deepEqual([digitsOf(0, 0), digitsOf(5, 5), digitsOf(-1, 1), digitsOf(Infinity, -Infinity)], [3, 3, 3, 3]);
});
