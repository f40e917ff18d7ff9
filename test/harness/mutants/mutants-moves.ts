import type { Mutant } from './mutants.js';

const TRANSFERS = 'dist/src/cluster/rebalance';
const PLAN = `${TRANSFERS}/transfer-plan.js`;
const LEAVING = `${TRANSFERS}/partition-releaser.js`;
const PEER_REQUESTS = 'dist/src/server/peer-requests.js';
const PURGER = 'dist/src/replicas/purge/purger.js';

/** Planted in partition moves: joint quorums, transfers, handover, and purges during a move. */
export const MOVE_MUTANTS: readonly Mutant[] = [
  {
    name: 'copyset-changed-at-once',
    why: 'A node fetches all partitions of its new copyset before it drops those of the old one.',
    workload: 'moves-copysets',
    file: 'dist/src/cluster/reconfiguration/steps.js',
    find: 'if (moved === moves.length)',
    replace: 'if (true)',
  },
  {
    name: 'step-forgets-former-replicas',
    why: 'After a step the old replicas drop their partitions without handing them over.',
    workload: 'moves-copysets',
    file: 'dist/src/cluster/reconfiguration/epoch-transitions.js',
    find: 'const connecting = { ...stepped,',
    replace: 'const connecting = { ...stepped, former: [],',
  },
  {
    name: 'stream-from-one-owner',
    why: 'A new replica counts as filled after a transfer from only one old replica.',
    workload: 'moves',
    file: PLAN,
    find: 'needed: Math.min(surviving.length, Math.ceil(now.length / 2)),',
    replace: 'needed: 1,',
  },
  {
    name: 'source-of-an-earlier-epoch',
    why: 'A replica serves as a transfer source before it logs the pending epoch, so its later writes are missed.',
    workload: 'moves',
    file: PEER_REQUESTS,
    find: 'if (replica() === undefined || requestEpoch !== epoch())',
    replace: 'if (replica() === undefined)',
    also: [
      {
        file: 'dist/src/cluster/links/outgoing-requests.js',
        find: '!isOfOtherEpoch &&',
        replace: '',
      },
      {
        file: PEER_REQUESTS,
        find: 'const counts = transfers !== undefined && requestEpoch === epoch();',
        replace: 'const counts = transfers !== undefined;',
      },
      {
        file: `${TRANSFERS}/transfer-source.js`,
        find: 'return pending !== undefined && preferenceListOf(owners',
        replace: 'return preferenceListOf(owners',
      },
    ],
  },
  {
    name: 'floor-of-an-incomplete-owner',
    why: 'A new replica adopts the purge watermark of its source before it has the data.',
    workload: 'moves',
    file: `${TRANSFERS}/partition-fill.js`,
    find: 'this.#sourceWatermark = theirs.floor;',
    replace:
      'this.#sourceWatermark = theirs.floor; partitionVersions.adoptWatermark(this.plan.partition, theirs.floor);',
  },
  {
    name: 'floor-survives-a-drop',
    why: 'A node keeps the purge watermark of a dropped partition, and uses it when the partition returns.',
    workload: 'moves',
    file: 'dist/src/storage/store.js',
    find: 'directory.watermarks.forget(partition);',
    replace: '',
  },
  {
    name: 'old-data-is-kept',
    why: 'A former replica reports a partition as released but keeps its data.',
    workload: 'moves',
    file: LEAVING,
    find: 'return (partitionVersions.keyCountOf(partition) === 0 &&',
    replace: 'return (true || partitionVersions.keyCountOf(partition) === 0 &&',
  },
  {
    name: 'dropped-before-it-is-handed-over',
    why: 'A former replica drops a partition before the current replicas have all its data.',
    workload: 'moves',
    file: `${TRANSFERS}/handover.js`,
    find: 'return this.#replicas.length === 0;',
    replace: 'return true;',
  },
  {
    name: 'full-for-another-change',
    why: 'Partitions filled for an aborted reconfiguration count as filled for the next one.',
    workload: 'moves',
    file: `${TRANSFERS}/fill-ledger.js`,
    find: "if (reader.u32('epoch') !== begun)",
    replace: "if (reader.u32('epoch') === 0)",
  },
  {
    name: 'full-before-it-is-durable',
    why: 'A partition counts as filled before the transferred data is synced.',
    workload: 'moves',
    file: `${TRANSFERS}/fill-ledger.js`,
    find: 'this.#store.syncNow(done);',
    replace: 'done();',
  },
  {
    name: 'leftovers-are-kept',
    why: 'A new replica keeps the leftover data of an aborted reconfiguration.',
    workload: 'moves',
    file: PLAN,
    find: 'if (!joins || !isFilled) leftovers.push(partition);',
    replace: '',
  },
  {
    name: 'listed-is-held',
    why: 'A transfer counts as complete once the source has listed its versions, before they are fetched.',
    workload: 'moves',
    file: `${TRANSFERS}/partition-fill.js`,
    find: "if (lacking.length === 0) this.#continueWith(then); else this.#step = { kind: 'fetch', lacking, then };",
    replace: 'this.#continueWith(then);',
  },
  {
    name: 'purge-beside-a-former-owner',
    why: 'Tombstones are purged although a former replica may still hold the deleted values.',
    workload: 'moves',
    file: PURGER,
    find: 'const isSettled = former.length === 0 &&',
    replace: 'const isSettled =',
  },
  {
    name: 'purge-while-a-partition-moves',
    why: 'Tombstones are purged without checking the new replicas of a pending reconfiguration.',
    test: 'test/replicas/purger.moves.sim.test.ts',
    file: PURGER,
    find: '&& sets.ofPartition(partition).nextMask === 0;',
    replace: ';',
    also: [
      {
        file: PURGER,
        find: 'set.members.filter((member) => member !== self)',
        replace: '[...sets.preference(partition)].filter((member) => member !== self)',
      },
      { file: 'dist/src/replicas/purge/purge-replica.js', find: 'set.nextMask !== 0 ||', replace: '' },
    ],
  },
  {
    name: 'old-log-for-a-new-owner',
    why: 'A new replica is streamed writes from before it became a replica, even deleted and purged ones.',
    workload: 'old-logs',
    file: 'dist/src/replicas/stream-positions.js',
    find: 'Math.max(this.#ownedSince.startLsnOf(replica, partition),',
    replace: 'Math.max(0, ',
  },
  {
    name: 'new-owner-not-owed-what-is-under-way',
    why: 'A write in flight when its partition gets a new replica counts as stored there, and is not sent to it.',
    workload: 'moves',
    file: 'dist/src/replicas/owned-since.js',
    find: 'Math.min(lsn, (oldest.get(partition) ?? Number.POSITIVE_INFINITY) - 1)',
    replace: 'lsn',
  },
  {
    name: 'cursor-above-what-is-counted-anew',
    why: 'After a restart, writes that were resent at the last epoch count as acknowledged.',
    workload: 'moves',
    file: 'dist/src/replicas/stream-positions.js',
    find: 'this.#cursors.rewindCursor(number, restartLsn - 1);',
    replace: ';',
  },
  {
    name: 'quorum-of-the-owners-only',
    why: 'During a reconfiguration, a majority of the old replicas alone is a quorum.',
    workload: 'moves',
    file: 'dist/src/cluster/epochs/quorum.js',
    find: 'return { current: set.majority, next: set.nextMajority };',
    replace: 'return { current: set.majority, next: 0 };',
  },
  {
    name: 'quorum-of-the-next-owners-only',
    why: 'During a reconfiguration, a majority of the new replicas alone is a quorum.',
    workload: 'moves',
    file: 'dist/src/cluster/epochs/quorum.js',
    find: 'return { current: set.majority, next: set.nextMajority };',
    replace: 'return { current: set.nextMask === 0 ? set.majority : 0, next: set.nextMajority };',
  },
  {
    name: 'stream-of-another-epoch',
    why: 'Records are stored and acknowledged whatever epoch they were sent in.',
    workload: 'moves',
    file: 'dist/src/replicas/incoming-stream.js',
    find: 'if (frameEpoch(view, start) !== epoch)',
    replace: 'if (frameEpoch(view, start) === 0)',
    also: [
      {
        file: 'dist/src/replicas/outgoing-streams.js',
        find: 'if (frameEpoch(view, start) === this.#options.sets.epoch)',
        replace: 'if (true)',
      },
    ],
  },
];
