import assert from 'node:assert/strict';
import { test } from 'node:test';
import { everything, picked, shownOf, toggled } from './choice';

const lines = ['a', 'b', 'c'];
const seen = (choice = everything, all = lines) => all.filter((_, i) => shownOf(choice, all)[i]).join('');

test('a line is shown alone, and then all again', () => {
  const alone = picked(everything, lines, 'b');
  assert.equal(seen(alone), 'b');
  assert.equal(seen(picked(alone, lines, 'b')), 'abc');
  assert.equal(seen(picked(alone, lines, 'c')), 'c');
  assert.equal(seen(toggled(alone, lines, 'a')), 'ab');
  assert.equal(seen(toggled(alone, lines, 'b')), 'abc');
});

test('a choice holds for the next answer, whatever its order', () => {
  const next = ['new', 'c', 'b'];
  assert.equal(seen(picked(everything, lines, 'b'), next), 'b');
  assert.equal(seen(toggled(everything, lines, 'b'), next), 'newc');
  assert.equal(seen(picked(everything, lines, 'a'), next), 'newcb');
  assert.equal(seen(toggled(picked(everything, lines, 'a'), next, 'c'), next), 'newb');
});
