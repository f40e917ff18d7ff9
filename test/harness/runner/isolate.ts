/** Hooks that keep the tests of one process from disturbing each other. */
import { spareBuffers } from '@memdb/protocol';
import test from 'ava';
import nacl from 'tweetnacl';

// ava starts all tests of a process at once. A long simulation would then hold up a test that waits for a real socket,
// so each test waits for the one before it.
let last = Promise.resolve();
const releases: (() => void)[] = [];
test.beforeEach(() => {
  const before = last;
  last = new Promise((release) => releases.push(release));
  return before;
});

// A simulated world replaces these functions with fast stand-ins (`useFastCrypto`). The next test gets the real ones,
// and no spare buffer, whose size would show in tests of how buffers grow.
const { hash, scalarMult } = nacl;
const { fromSecretKey } = nacl.box.keyPair;
test.afterEach.always(() => {
  Object.assign(nacl, { hash, scalarMult });
  nacl.box.keyPair.fromSecretKey = fromSecretKey;
  spareBuffers.clear();
  releases.shift()?.();
});
