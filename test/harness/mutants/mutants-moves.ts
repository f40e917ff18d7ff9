import type { Mutant } from './mutants.js';

const TRANSFERS = 'dist/src/cluster/rebalance';
const PLAN = `${TRANSFERS}/transfer-plan.js`;
const LEAVING = `${TRANSFERS}/give-away.js`;
const PEER_REQUESTS = 'dist/src/server/peer-requests.js';
const PURGER = 'dist/src/replicas/purge/purger.js';

/** Planted in what moves partitions: quorums of two sets of replicas, transfers, handing over, purging meanwhile. */
export const MOVE_MUTANTS: readonly Mutant[] = [
  {
    name: 'stream-from-one-owner',
    why: 'A next replica is complete with the state of one of the replicas.',
    workload: 'moves',
    file: PLAN,
    find: 'needed: Math.ceil(now.length / 2),',
    replace: 'needed: 1,',
  },
  {
    name: 'source-of-an-earlier-epoch',
    why: 'A replica that has not logged the pending epoch is a source: what it has, and acknowledges later, counts as taken.',
    workload: 'moves',
    file: PEER_REQUESTS,
    find: 'if (replica() === undefined || asked !== epoch())',
    replace: 'if (replica() === undefined)',
    also: [
      {
        file: `${TRANSFERS}/peer-asks.js`,
        find: 'frameEpoch(view, start) === this.#epoch() &&',
        replace: '',
      },
      {
        file: PEER_REQUESTS,
        find: 'const counts = transfers !== undefined && asked === epoch();',
        replace: 'const counts = transfers !== undefined;',
      },
      {
        file: `${TRANSFERS}/transfer-source.js`,
        find: 'return pending !== undefined && rowOf(owners',
        replace: 'return rowOf(owners',
      },
    ],
  },
  {
    name: 'floor-of-an-incomplete-owner',
    why: 'A next replica takes over the floor of a replica before it holds what that one holds.',
    workload: 'moves',
    file: `${TRANSFERS}/partition-fill.js`,
    find: 'this.#sourceWatermark = theirs.floor;',
    replace:
      'this.#sourceWatermark = theirs.floor; partitionVersions.adoptWatermark(this.plan.partition, theirs.floor);',
  },
  {
    name: 'floor-survives-a-drop',
    why: 'A node that drops a partition keeps its floor, and answers with it when it is to own the partition again.',
    workload: 'moves',
    file: 'dist/src/storage/store.js',
    find: 'directory.watermarks.forget(partition);',
    replace: '',
  },
  {
    name: 'old-data-is-kept',
    why: 'A former replica says that it is rid of what it still holds, and keeps it.',
    workload: 'moves',
    file: LEAVING,
    find: 'return (partitionVersions.keysOf(partition) === 0 &&',
    replace: 'return (true || partitionVersions.keysOf(partition) === 0 &&',
  },
  {
    name: 'dropped-before-it-is-handed-over',
    why: 'A former replica drops a partition although replicas lack some of what it holds.',
    workload: 'moves',
    file: `${TRANSFERS}/handover.js`,
    find: 'return this.#replicas.length === 0;',
    replace: 'return true;',
  },
  {
    name: 'full-for-another-change',
    why: 'Partitions that were filled for a change that was aborted count as full for the next one.',
    workload: 'moves',
    file: `${TRANSFERS}/fill-ledger.js`,
    find: "if (reader.u32('epoch') !== begun)",
    replace: "if (reader.u32('epoch') === 0)",
  },
  {
    name: 'full-before-it-is-durable',
    why: 'A partition counts as full although what was taken may be lost in a power cut.',
    workload: 'moves',
    file: `${TRANSFERS}/fill-ledger.js`,
    find: 'this.#store.syncNow(done);',
    replace: 'done();',
  },
  {
    name: 'leftovers-are-kept',
    why: 'What a change that was aborted left behind is taken for what a next replica holds.',
    workload: 'moves',
    file: PLAN,
    find: 'if (!joins || !isFilled) leftovers.push(partition);',
    replace: '',
  },
  {
    name: 'listed-is-held',
    why: 'A source counts as soon as it has listed what it holds.',
    workload: 'moves',
    file: `${TRANSFERS}/partition-fill.js`,
    find: "if (lacking.length === 0) this.#goOn(then); else this.#step = { kind: 'fetch', lacking, then };",
    replace: 'this.#goOn(then);',
  },
  {
    name: 'purge-beside-a-former-owner',
    why: 'Deletions are purged although a node that owned the partition may still hold what they hide.',
    workload: 'moves',
    file: PURGER,
    find: 'const isSettled = former.length === 0 &&',
    replace: 'const isSettled =',
  },
  {
    name: 'purge-while-a-partition-moves',
    why: 'Deletions are purged without evidence about the replicas of a change that is pending.',
    workload: 'moves',
    file: PURGER,
    find: '&& sets.ofPartition(partition).next === 0;',
    replace: ';',
    also: [
      {
        file: PURGER,
        find: 'set.members.filter((member) => member !== self)',
        replace: '[...sets.preference(partition)].filter((member) => member !== self)',
      },
      { file: 'dist/src/replicas/purge/purge-replica.js', find: 'set.next !== 0 ||', replace: '' },
    ],
  },
  {
    name: 'old-log-for-a-new-owner',
    why: 'A new replica is sent what was coordinated before it was one, deleted and purged or not.',
    workload: 'moves',
    file: 'dist/src/replicas/stream-positions.js',
    find: 'Math.max(this.#ownedSince.of(replica, partition),',
    replace: 'Math.max(0, ',
  },
  {
    name: 'new-owner-not-owed-what-is-under-way',
    why: 'A write that is under way when its partition gets a new replica counts as held by that one, and is not sent to it.',
    workload: 'moves',
    file: 'dist/src/replicas/owned-since.js',
    find: 'Math.min(lsn, (oldest.get(partition) ?? Number.POSITIVE_INFINITY) - 1)',
    replace: 'lsn',
  },
  {
    name: 'cursor-above-what-is-counted-anew',
    why: 'A restart takes for acknowledged what was sent again when the last epoch came into force.',
    workload: 'moves',
    file: 'dist/src/replicas/stream-positions.js',
    find: 'this.#cursors.lower(number, anewLsn - 1);',
    replace: ';',
  },
  {
    name: 'quorum-of-the-owners-only',
    why: 'While a change is pending a majority of the replicas now is enough.',
    workload: 'moves',
    file: 'dist/src/cluster/epochs/quorum.js',
    find: 'return { replicas: set.majority, next: set.nextMajority };',
    replace: 'return { replicas: set.majority, next: 0 };',
  },
  {
    name: 'quorum-of-the-next-owners-only',
    why: 'While a change is pending a majority of the next replicas is enough.',
    workload: 'moves',
    file: 'dist/src/cluster/epochs/quorum.js',
    find: 'return { replicas: set.majority, next: set.nextMajority };',
    replace: 'return { replicas: set.next === 0 ? set.majority : 0, next: set.nextMajority };',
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
        file: 'dist/src/server/replication-components.js',
        find: 'if (frameEpoch(view, start) === this.sets.epoch)',
        replace: 'if (true)',
      },
    ],
  },
];
