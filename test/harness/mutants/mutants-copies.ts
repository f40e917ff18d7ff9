import type { Mutant } from './mutants.js';

const TARGET = 'dist/src/migrate/target';

/** Planted in what imports and restores share. */
export const COPY_MUTANTS: readonly Mutant[] = [
  {
    name: 'import-drops-a-checked-space',
    why: 'An import empties a small space that it has checked, with the keys that were written since.',
    test: 'test/cli/import.spaces.sim.test.ts',
    file: `${TARGET}/commit-space.js`,
    find: "action !== 'overwrite'",
    replace: 'true',
  },
  {
    name: 'import-trusts-an-early-check',
    why: 'An import stores a staged space without regard to the writes since its check.',
    test: 'test/cli/import.spaces.sim.test.ts',
    file: `${TARGET}/space-import.js`,
    find: 'guard.confirm(part)',
    replace: 'Promise.resolve()',
  },
  {
    name: 'repeated-copy-adds-again',
    why: 'A repeated run adds the sum of a counter without regard to what the counter has.',
    test: 'test/migrate/target/counter-writer.sim.test.ts',
    file: `${TARGET}/counter-writer.js`,
    find: 'from: held.get(atMs) ?? 0n',
    replace: 'from: 0n',
  },
  {
    name: 'large-space-is-not-staged',
    why: 'The first part of a large space appears as if it were all of it.',
    workload: 'copies',
    file: `${TARGET}/write-commands.js`,
    find: 'space.hasMore || ',
    replace: '',
  },
  {
    name: 'import-keeps-low-tokens',
    why: "An import does not pass the stamps of its file's cluster.",
    workload: 'copies',
    file: 'dist/src/cli/commands/import.js',
    find: 'return raiseStamps(client, origin, timeoutMs)',
    replace: 'return',
  },
  {
    name: 'restore-ignores-later-tokens',
    why: 'A restore passes only the stamps in its backup, and not those that the old cluster has given out since.',
    workload: 'copies',
    file: 'dist/src/backup/restore/restore-backup.js',
    find: 'highestCounter + restoreMarginOf(topology?.highestNumber ?? 0)',
    replace: 'highestCounter',
  },
  {
    name: 'erasure-recycles-files',
    why: 'An erasure leaves the old records in files that are used again.',
    workload: 'erasures',
    file: 'dist/src/storage/log/spare-files.js',
    find: 'this.#recycles = false;',
    replace: '',
  },
  {
    name: 'erasure-spares-buckets',
    why: 'An erasure leaves the dead records in the buckets of atomic databases.',
    workload: 'erasures',
    file: 'dist/src/collections/buckets/checkpoint.js',
    find: 'if (bucket.deadBytes === 0)',
    replace: 'if (true)',
  },
  {
    name: 'erasure-spares-replies',
    why: 'An erasure leaves the replies that keys keep for retries.',
    workload: 'erasures',
    file: 'dist/src/server/erasure.js',
    find: 'keepsReplies(view, offset) || hasJournal',
    replace: 'hasJournal',
  },
  {
    name: 'erasure-spares-patched-bytes',
    why: 'An erasure leaves the bytes of a long string that SETRANGE has overwritten.',
    workload: 'erasures',
    file: 'dist/src/collections/paged-string.js',
    find: 'if (shown !== piece)',
    replace: 'if (false)',
  },
];
