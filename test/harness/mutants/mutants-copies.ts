import type { Mutant } from './mutants.js';

const TARGET = 'dist/src/migrate/target';

/** Planted in what imports and restores share. */
export const COPY_MUTANTS: readonly Mutant[] = [
  {
    name: 'copy-makes-all-adds-serial',
    why: "A copy writes a counter's whole sum as one serial add.",
    workload: 'copies',
    file: `${TARGET}/set-counter.js`,
    find: 'wanted.serial === undefined ?',
    replace: 'true ?',
  },
  {
    name: 'repeated-copy-adds-again',
    why: 'A repeated run adds the plain part of a counter without regard to what the counter has.',
    workload: 'copies',
    file: `${TARGET}/counter-writer.js`,
    find: 'from: held.get(atMs) ?? ZERO_SUM',
    replace: 'from: ZERO_SUM',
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
];
