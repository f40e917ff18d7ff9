import type { Mutant } from './mutants.js';

const BUCKETS = 'dist/src/collections/buckets';
const READS = 'dist/src/serial/collections/roundless-reads.js';

/** Planted in the buckets of atomic databases, and in their reads without a round (docs/design/atomic-databases.md). */
export const BUCKET_MUTANTS: readonly Mutant[] = [
  {
    name: 'large-round-waits-for-no-log-file',
    why: 'A round whose pages use up the prepared log files is built again, for ever.',
    workload: 'large-rounds',
    file: 'dist/src/serial/round-driver.js',
    find: 'if (unlogged.length === 0 || unlogged.length === pages.length)',
    replace: 'if (true)',
  },
  {
    name: 'new-open-keys-count-as-decided',
    why: 'A read without a round sees the deletions of a round that has emptied the database and written it again.',
    workload: 'tiny-databases',
    file: 'dist/src/collections/undecided-keys.js',
    find: '#areAllChanged = true; #wereAllChanged = true;',
    replace: '#areAllChanged = false; #wereAllChanged = false;',
  },
  {
    name: 'read-skips-the-check-for-rivals',
    why: 'A proposer answers reads from its open keys without asking what the other replicas have promised.',
    workload: 'roundless-reads',
    file: READS,
    find: 'if (check.isQuorum(witnesses)) {',
    replace: 'if (true) {',
    also: [{ file: READS, find: 'return check.isQuorum(loyal);', replace: 'return true;' }],
  },
  {
    name: 'read-misses-a-deletion',
    why: 'A read finds a key absent that only the round in flight has deleted.',
    workload: 'roundless-reads',
    file: 'dist/src/collections/undecided-keys.js',
    find: 'this.#lastDeleted.has(name)',
    replace: 'false',
  },
  {
    name: 'read-compares-nodes',
    why: 'A proposer that has lost the database and bids for it again takes promises to itself as proof that its keys are current.',
    workload: 'roundless-reads',
    file: READS,
    find: 'compareBallots(promised, accepted) <= 0 || compareBallots(promised, next) === 0',
    replace: 'promised.node === head.promisedNode',
    also: [
      {
        file: 'dist/src/serial/proposer.js',
        find: 'this.#isFoundRecordOwnProposal() && ballots.isNextBallotPromised(hash, found.lsn)',
        replace: 'found.head.promisedNode === this.#options.self',
      },
      {
        file: READS,
        find: 'driver.decidedVersionAt(options.store.found.lsn)',
        replace: 'options.store.found.head.stampCounter',
      },
    ],
  },
  {
    name: 'read-shows-the-round-in-flight',
    why: 'A read shows a value that only the round in flight has written.',
    workload: 'roundless-reads',
    file: 'dist/src/collections/undecided-keys.js',
    find: 'version > this.#decidedVersion',
    replace: 'false',
  },
  {
    name: 'checkpoint-takes-later-writes',
    why: 'A checkpoint leaves out the keys that were written again after it began.',
    workload: 'atomic',
    file: `${BUCKETS}/checkpoint.js`,
    find: 'table.changes.beforeOf(place) : place;',
    replace: '0 : place;',
  },
  {
    name: 'bucket-gets-no-deletion',
    why: 'A checkpoint appends no record for a deleted key, so the next proposer finds its old one.',
    workload: 'atomic-reads',
    file: `${BUCKETS}/checkpoint.js`,
    find: '!isGone || this.#frozen.beforeOf(place) !== 0',
    replace: '!isGone',
  },
  {
    name: 'scan-skips-at-a-bucket',
    why: 'A scan that has begun in one bucket leaves out the first key of the next.',
    workload: 'atomic-reads',
    file: `${BUCKETS}/key-listing.js`,
    find: 'index.seek(Math.max(from, bucket.start))',
    replace: 'index.seek(from === 0 ? bucket.start : Math.max(from, bucket.start + 1))',
  },
  {
    name: 'conversion-revives-keys',
    why: 'The conversion moves a key of the tree over a newer version.',
    workload: 'atomic-reads-upgrade4',
    file: `${BUCKETS}/bucket-keys.js`,
    find: 'if (this.#lastSlot !== NO_SLOT) continue;',
    replace: '',
  },
  {
    name: 'journal-holds-no-long-values',
    why: 'No root refers to the page of a long value before the next checkpoint.',
    workload: 'atomic',
    file: 'dist/src/collections/journal.js',
    find: 'run.held + alsoHeld',
    replace: 'alsoHeld',
  },
  {
    name: 'commands-pass-a-threads-journal',
    why: 'Commands run on open keys that lack what a thread has written.',
    workload: 'atomic',
    file: 'dist/src/collections/open-collections.js',
    find: 'const lag = this.#lag;',
    replace: 'const lag = undefined;',
  },
];
