import type { Mutant } from './mutants.js';

const test = 'test/keys/writes.once.sim.test.ts';
const CONTESTED = 'dist/src/keys/contested-writes.js';

/** Planted in the rules by which a plain write takes effect once. */
export const ONCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'repeat-without-round',
    why: 'The repeat of a plain write is stamped like a first attempt.',
    test,
    file: 'dist/src/keys/writes.js',
    find: 'return terms.isRepeat &&',
    replace: 'return false &&',
  },
  {
    name: 'refused-repeat-promises-nothing',
    why: 'The repeat of a deletion that finds its key deleted does not shut out the earlier writes of its client.',
    test,
    file: 'dist/src/serial/proposer.js',
    find: 'terms.isRepeat ||',
    replace: '',
    also: [{ file: 'dist/src/serial/apply.js', find: 'return draft.hasValue &&', replace: 'return' }],
  },
  {
    name: 'pending-write-is-confirmed',
    why: 'A coordinator confirms a write to readers that it may still stamp again.',
    test,
    file: 'dist/src/keys/writes.js',
    find: 'this.load.writes === 0',
    replace: 'true',
  },
  {
    name: 'serial-read-sees-pending-write',
    why: 'An acceptor reports a write of its own that it may still stamp again.',
    test,
    file: 'dist/src/serial/acceptor.js',
    find: 'ownVersions.isUnconfirmed(held.stamp.counter, held.stamp.node, hash)',
    replace: 'false',
  },
  {
    name: 'held-version-is-refused',
    why: 'A replica refuses a version that it got by read repair and has overwritten since.',
    test,
    file: 'dist/src/keys/replica.js',
    find: 'store.heldStamps.note(counter, node);',
    replace: '',
  },
  {
    name: 'seen-write-is-stamped-again',
    why: 'A write gets a second stamp although a majority may have shown the first.',
    test,
    file: CONTESTED,
    find: 'write.refusers(set) === 0 || !write.isUnseen',
    replace: 'write.refusers(set) === 0',
  },
  {
    name: 'seen-write-goes-to-round',
    why: 'A write that meets a promise is applied again although a majority may have shown it.',
    test,
    file: CONTESTED,
    find: '!unanswered.every(({ isUnseen }) => isUnseen)',
    replace: 'false',
  },
];
