import type { Mutant } from './mutants.js';

const FOLDER = 'dist/src/migrate/follow';

const PLANTED: readonly Mutant[] = [
  {
    name: 'follower-repeats-unknown-write',
    why: 'A follower sends a write of unknown outcome again, under a new id.',
    test: 'test/migrate/target/settled-relay.test.ts',
    file: 'dist/src/migrate/target/settled-relay.js',
    find: 'if (id === undefined)',
    replace: 'if (true)',
  },
  {
    name: 'follower-copies-key-early',
    why: 'A key that is copied anew is stored at once, and then gets the writes that it has already.',
    file: `${FOLDER}/shard-follower.js`,
    find: 'next === undefined || next.offset !== feed.applied',
    replace: 'next === undefined',
  },
  {
    name: 'follower-resumes-at-applied',
    why: 'After a broken link, a follower asks again for writes that wait in its spool.',
    file: `${FOLDER}/replica-link.js`,
    find: 'asked.received + 1',
    replace: '(asked.applied ?? asked.received) + 1',
  },
  {
    name: 'follower-holds-no-expiry',
    why: 'A key expires in MemDB while the write that prolongs it is on its way.',
    file: `${FOLDER}/deadlines.js`,
    find: '? nowMs + HOLD_MS : realMs',
    replace: '? realMs : realMs',
  },
  {
    name: 'follower-overlooks-its-stall',
    why: 'A follower that has stalled does not copy the keys anew that have expired meanwhile.',
    test: 'test/migrate/follow/deadlines.test.ts',
    file: `${FOLDER}/deadlines.js`,
    find: 'storedMs <= limitMs',
    replace: 'false',
  },
  {
    name: 'follower-keeps-keys-of-old-copy',
    why: 'After a new snapshot, keys stay that the source has deleted in between.',
    file: `${FOLDER}/follower.js`,
    find: '(_, owner) => isOutdated(owner)',
    replace: '() => false',
  },
  {
    name: 'follower-splits-transactions',
    why: 'A follower applies the commands of a transaction one by one.',
    file: `${FOLDER}/command-writer.js`,
    find: 'await this.#runTogether(group, onReply);',
    replace: 'for (const step of group) await this.#runTogether([step], onReply);',
  },
  {
    name: 'follower-trusts-moved-elements',
    why: 'An element that was moved out of a stale list is taken to be the right one.',
    test: 'test/migrate/follow/target.test.ts',
    file: `${FOLDER}/target.js`,
    find: 'written.length + read.length > 1',
    replace: 'false',
  },
  {
    name: 'follower-trusts-a-restarted-source',
    why: 'A source that has restarted empty is copied anew, which removes the last copy of its keys.',
    test: 'test/migrate/follow/lost-source.test.ts',
    file: `${FOLDER}/lost-source.js`,
    find: '2 * missing <= sample.length',
    replace: 'true',
  },
  {
    name: 'follower-forgets-a-write-during-its-read',
    why: 'A notification that comes while its key is being read is dropped.',
    test: 'test/migrate/follow/scan-follower.test.ts',
    file: `${FOLDER}/scan-follower.js`,
    find: 'return size - absent.size;',
    replace: 'for (const id of batch) this.#subscription.changed.delete(id); return size - absent.size;',
  },
  {
    name: 'follower-overlooks-a-flush',
    why: 'Without PSYNC, the keys of a flush stay, since no notification names them.',
    file: `${FOLDER}/notification-audit.js`,
    find: 'if (wholesale !== undefined)',
    replace: 'if (false)',
  },
];

export const FOLLOW_MUTANTS: readonly Mutant[] = PLANTED.map((mutant) => ({ ...mutant, workload: 'follow' }));
