import type { Mutant } from './mutants.js';

const CLIENT = 'clients/typescript/dist';

/** Planted in commits, and in the rounds that updates share. */
export const CHECKOUT_MUTANTS: readonly Mutant[] = [
  {
    name: 'commit-keeps-earlier-writes',
    why: 'A commit whose add passes its bound keeps the writes before that.',
    workload: 'checkouts',
    file: 'dist/src/redis/commands/keys/commit.js',
    find: 'if (reply instanceof RedisError) throw',
    replace: 'if (reply instanceof RedisError) return',
  },
  {
    name: 'update-fails-on-unstored-value',
    why: "An update fails with what its function has thrown on another's result, before that is stored.",
    workload: 'checkouts',
    file: `${CLIENT}/databases/shared-updates.js`,
    find: 'isStored && run.next === undefined',
    replace: 'run.next === undefined',
  },
  {
    name: 'late-update-counts-on-any-value',
    why: 'The result of a slow function is stored although the key has changed since.',
    workload: 'checkouts',
    file: `${CLIENT}/databases/shared-updates.js`,
    find: 'lateRun && areEqual(lateRun.given, bytes)',
    replace: 'lateRun',
  },
];
