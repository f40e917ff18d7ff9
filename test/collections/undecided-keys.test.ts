import test from 'ava';
import { Entry } from '../../src/collections/entry.js';
import { UndecidedKeys } from '../../src/collections/undecided-keys.js';

test('new open keys take no absence for decided until they have seen a whole round', (t) => {
  const keys = new UndecidedKeys();
  const isUndecided = (decidedVersion: number) => {
    keys.beginRead(decidedVersion);
    keys.onRead('deleted before the keys were opened', Entry.absent());
    return keys.endRead();
  };
  t.true(isUndecided(7), 'they were opened on the root of a thread');
  keys.onProposed();
  t.true(isUndecided(7), 'they were opened amid the round');
  t.false(isUndecided(Number.POSITIVE_INFINITY), 'no round is in flight');
  keys.onProposed();
  t.false(isUndecided(8));
});

test('the absence of a key is undecided only while the round that has deleted it is in flight', (t) => {
  const keys = new UndecidedKeys();
  const isUndecided = (name: string) => {
    keys.beginRead(7);
    keys.onRead(name, Entry.absent());
    return keys.endRead();
  };
  keys.onProposed();
  keys.onDeleted('deleted');
  keys.onProposed();
  t.deepEqual([isUndecided('deleted'), isUndecided('never written')], [true, false]);
  keys.onProposed();
  t.false(isUndecided('deleted'));
});
