import type { Mutant } from './mutants.js';

const RULES = 'dist/src/model/acceptor-rules.js';
const REPLICA = 'dist/src/replicas/purge/purge-replica.js';
const PURGER = 'dist/src/replicas/purge/purger.js';
const SURVEY = 'dist/src/storage/index/purge.js';
const STATES = 'dist/src/serial/quorum-states.js';

/** Planted in the purge of serial keys. */
export const PURGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'purged-promise-forgotten',
    why: 'A purged key accepts a ballot below the purge watermark.',
    workload: 'short-lived',
    file: RULES,
    find: 'promised.counter === 0 ? ballot.counter < watermark :',
    replace: 'promised.counter === 0 ? false :',
    also: [{ file: 'dist/src/storage/index/serial-intake.js', find: 'return isAboveWatermark &&', replace: 'return' }],
  },
  {
    name: 'ballot-continued-after-a-purge',
    why: 'A proposer continues in a ballot whose promises other replicas have purged.',
    workload: 'short-lived',
    file: 'dist/src/serial/ballots.js',
    find: 'return acceptedCounter === 0 || !isAlive;',
    replace: 'return false;',
  },
  {
    name: 'purged-ids-not-inherited',
    why: 'A recreated key applies a retry whose first attempt was purged.',
    workload: 'short-lived',
    file: 'dist/src/serial/draft.js',
    find: 'markIdsForgottenUpTo(forgotten) {',
    replace: 'markIdsForgottenUpTo() { const forgotten = 0;',
  },
  {
    name: 'missed-purge-never-settled',
    why: 'A replica that has missed the purge of a serial key refuses its later plain versions for ever.',
    workload: 'counterexamples',
    file: 'dist/src/storage/index/serial-intake.js',
    find: 'isNewer(awaited, own)',
    replace: 'false',
  },
  {
    name: 'purged-state-adopted',
    why: 'A round starts from a state that one of its acceptors has purged.',
    workload: 'counterexamples',
    file: STATES,
    find: 'watermarks.some((watermark) => isStatePurgedBy(watermark, state))',
    replace: 'false',
  },
  {
    name: 'purge-passes-a-round-in-flight',
    why: 'The purge watermark rises above the versions of operations that are still in flight.',
    workload: 'short-lived',
    file: REPLICA,
    find: 'limit: Math.min(limit, oldest),',
    replace: 'limit,',
  },
  {
    name: 'purge-passes-a-pending-write',
    why: 'A serial state is purged while a plain write that it replaced still gathers its quorum.',
    workload: 'counterexamples',
    file: SURVEY,
    find: '(isSerial && lsn > bounds.pendingLsn)',
    replace: 'false',
  },
  {
    name: 'purge-ignores-restarts',
    why: 'Replicas purge although one has not learned that another has restarted.',
    workload: 'counterexamples',
    file: 'dist/src/replicas/purge/purge-round.js',
    find: 'restartSum !== own.restartSum',
    replace: 'false',
  },
  {
    name: 'purge-before-the-own-sync',
    why: 'The first replica purges a deletion that is not on its disk yet.',
    workload: 'counterexamples',
    file: PURGER,
    find: 'this.#options.store.whenSynced(() => { onReply(0, own);',
    replace: '((run) => run())(() => { onReply(0, own);',
  },
  {
    name: 'purge-outlives-its-epoch',
    why: 'A purge that has waited for the disk goes on in an epoch with other replicas.',
    workload: 'counterexamples',
    file: PURGER,
    find: 'this.#activeRoundsByPartition.get(partition) !== round',
    replace: 'false',
  },
  {
    name: 'purge-passes-a-base',
    why: 'A purge survey omits the plain version that underlies a promise or an opening.',
    workload: 'counterexamples',
    file: SURVEY,
    find: 'this.#digestUnderlyingVersion(hash, segment, offset);',
    replace: ';',
  },
  {
    name: 'purge-erases-a-live-lock',
    why: 'The purge watermark covers a serial value that has not expired.',
    workload: 'short-lived',
    file: 'dist/src/model/purge-rules.js',
    find: '(head.expiresAtMs === 0 || head.expiresAtMs > cutoffMs)',
    replace: 'head.expiresAtMs === 0',
  },
  {
    name: 'absence-without-a-stamp',
    why: 'A purged key has the same stamp as before its first write, so WATCH misses a set and a delete.',
    workload: 'counterexamples',
    file: 'dist/src/serial/proposer.js',
    find: 'head.content === SerialContent.never && round.namespace',
    replace: 'false && round.namespace',
  },
  {
    name: 'eviction-of-a-newer-serial-value',
    why: 'The round that evicts a serial key removes whatever value it finds.',
    workload: 'allkeys-lru',
    file: 'dist/src/serial/serial-maintenance.js',
    find: 'change.reset(Condition.stamp,',
    replace: 'change.reset(Condition.none,',
  },
  {
    name: 'copy-taken-for-clean-for-ever',
    why: 'Compaction drops a purged tombstone although an older compacted segment still holds its value.',
    workload: 'sediment',
    file: 'dist/src/storage/compaction/compactor.js',
    find: 'job.output.cleanLsn = log.lastLsn;',
    replace: 'job.output.cleanLsn = Number.MAX_SAFE_INTEGER;',
  },
];
