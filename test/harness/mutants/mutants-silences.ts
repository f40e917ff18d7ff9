import type { Mutant } from './mutants.js';

const HEALTH = 'dist/src/cluster/health/health.js';
const BROKER = 'dist/src/messages/broker.js';

export const SILENCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'quiet-partner-is-not-pinged',
    why: 'A node finds a peer silent only after it has waited for that peer itself.',
    workload: 'silences',
    file: 'dist/src/cluster/health/silence.js',
    find: 'mayPing || this.isAwaited',
    replace: 'false',
  },
  {
    name: 'stalled-disk-counts-as-working',
    why: 'Keys stay with a proposer until its disk has hung for 1.5 s.',
    workload: 'silences',
    file: HEALTH,
    find: 'return isStalled ? ',
    replace: 'return false ? ',
  },
  {
    name: 'watch-awaits-stalled-log',
    why: 'A watch waits a second for the log of a silent node.',
    workload: 'silences',
    file: 'dist/src/watch/member-logs.js',
    find: 'if (isWorthAwaiting(member))',
    replace: 'if (true)',
  },
  {
    name: 'skipped-peer-reports-no-miss',
    why: 'A subscriber that was confirmed without a silent node misses its messages, and is not told.',
    workload: 'silences',
    file: BROKER,
    find: 'isNew && reportsMisses',
    replace: 'false',
  },
];
