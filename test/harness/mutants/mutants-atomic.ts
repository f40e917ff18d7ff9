import type { Mutant } from './mutants.js';

const DATABASE = 'dist/src/collections/atomic-database.js';
const COMMANDS = 'dist/src/serial/collections/commands.js';

const PLANTED: readonly Mutant[] = [
  {
    name: 'exec-compares-one-key',
    why: 'EXEC compares only the first of the watched keys.',
    file: 'dist/src/redis/proposer/transaction-runner.js',
    find: 'at + 1 < guard.length; at += 2',
    replace: 'at < 2; at += 2',
  },
  {
    name: 'hash-ends-with-its-first-field',
    why: 'The record of a hash expires with its first field, and takes the others with it.',
    workload: 'expiring-fields',
    file: 'dist/src/serial/collections/collection-draft.js',
    find: 'fieldTimes?.lastMs',
    replace: 'fieldTimes?.firstMs',
  },
  {
    name: 'read-leaves-expired-fields',
    why: 'A read hides an expired field, and does not have its removal decided.',
    workload: 'atomic-clocks',
    file: 'dist/src/collections/working-set.js',
    find: 'if (this.removesExpired) {',
    replace: 'if (false) {',
  },
  {
    name: 'key-keeps-its-version',
    why: 'A write gives a key of an atomic database no new version, so WATCH misses it.',
    file: DATABASE,
    find: 'entry.version = this.version;',
    replace: 'entry.version = before?.version ?? this.version;',
  },
  {
    name: 'repeated-script-runs-again',
    why: 'A script whose round was lost runs again, although that round was decided.',
    file: 'dist/src/serial/apply.js',
    find: 'const { result, task } = operation; if (operation.proposed',
    replace: `const { result, task } = operation;
      if (task === 'execute' && operation.key.length === 4) return applyRedisCommands(draft, operation, stamper);
      if (operation.proposed`,
  },
  {
    name: 'long-command-wakes-nobody',
    why: 'A push by a command that has run in a thread wakes no waiter.',
    workload: 'wake-ups',
    file: COMMANDS,
    find: 'for (const name of readyKeys) draft.readyKeys.push(name);',
    replace: '',
  },
  {
    name: 'only-a-new-stream-wakes',
    why: 'XADD wakes readers only when it creates the stream.',
    test: 'test/redis/blocking/blocked-clients.streams.sim.test.ts',
    file: DATABASE,
    find: "if (waitersOf(type) === 'read') return true;",
    replace: "if (waitersOf(type) === 'read') return isNew;",
  },
  {
    name: 'one-stream-reader-wakes',
    why: 'XADD wakes only one of the readers at a node.',
    workload: 'wake-ups',
    file: 'dist/src/redis/blocking/waited-key.js',
    find: 'this.isConsumed ? 1 : this.clients.size',
    replace: '1',
  },
  {
    name: 'new-proposer-wakes-no-database',
    why: 'The readers of an atomic database sleep on when a new proposer decides the entry of a lost one.',
    test: 'test/redis/blocking/blocked-clients.lost-proposer.sim.test.ts',
    file: 'dist/src/redis/blocking/blocked-clients.js',
    find: '[stored, prefix]',
    replace: '[stored]',
  },
  {
    name: 'polls-end-when-the-link-is-up',
    why: 'A reader sleeps on when the stream of a restarted node decides its last proposal.',
    workload: 'wake-ups',
    file: 'dist/src/redis/blocking/blocked-clients.js',
    find: 'broker.hadGapWithin(2 * SWEEP_MS)',
    replace: 'false',
  },
  {
    name: 'abandoned-script-writes',
    why: 'A script that starts again in the thread has already written to the database.',
    file: 'dist/src/redis/proposer/executor.js',
    find: "keys.undo(mark); return 'long';",
    replace: "return 'long';",
  },
  {
    name: 'database-expires-by-the-faster-clock',
    why: 'With two clocks left, the keys of an atomic database expire by the one that is ahead.',
    workload: 'atomic-clocks',
    file: COMMANDS,
    find: 'expiryMs: turn.wallMs,',
    replace: 'expiryMs: turn.beginMs,',
  },
  {
    name: 'read-leaves-expired-keys',
    why: 'A read hides an expired key of an atomic database, and does not have its removal decided.',
    workload: 'atomic-clocks',
    file: COMMANDS,
    find: "keys.removesExpired = attempt !== 'poll';",
    replace: 'keys.removesExpired = operation.isWrite;',
  },
];

/** Planted in the rules for atomic databases and streams (docs/design/atomic-databases.md). */
export const ATOMIC_MUTANTS: readonly Mutant[] = PLANTED.map((mutant) => ({ workload: 'atomic', ...mutant }));
