import type { Mutant } from './mutants.js';

const TARGET = 'dist/src/migrate/target';

/** Planted in what imports and restores share. */
export const COPY_MUTANTS: readonly Mutant[] = [
  {
    name: 'repeated-copy-adds-again',
    why: 'A repeated run adds the sum of a counter without regard to what the counter has.',
    workload: 'copies',
    file: `${TARGET}/counter-writer.js`,
    find: 'from: held.get(atMs) ?? 0n',
    replace: 'from: 0n',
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
