import type { Mutant } from './mutants.js';

const RULES = 'dist/src/model/acceptor-rules.js';
const PROPOSER = 'dist/src/serial/proposer.js';
const STREAMED = 'dist/src/serial/streamed-proposals.js';

/** Planted in openings (a key's first proposal, without Prepare), and in proposals sent on replication streams. */
export const OPENING_MUTANTS: readonly Mutant[] = [
  {
    name: 'opening-forgets-its-base',
    why: 'The plain write that an opening builds on is not remembered, so its coordinator applies it again.',
    workload: 'counterexamples',
    file: 'dist/src/serial/draft.js',
    find: 'if (head.baseContent > SerialContent.never)',
    replace: 'if (false)',
    also: [{ file: 'dist/src/serial/apply.js', find: 'return isBase ||', replace: 'return' }],
  },
  {
    name: 'opening-over-a-newer-version',
    why: 'A replica accepts an opening although it holds a version newer than the one the opening builds on.',
    test: 'test/model/acceptor-rules.test.ts',
    file: RULES,
    find: 'return comparePlainVersions(state, base) <= 0;',
    replace: 'return true;',
  },
  {
    name: 'opening-over-a-promise',
    why: 'A replica accepts an opening although it has already promised a ballot for the key.',
    workload: 'short-lived',
    file: RULES,
    find: 'if (state.promised.counter !== 0) return false;',
    replace: 'if (state.promised.counter !== 0) return true;',
  },
  {
    name: 'opening-decided-by-a-majority',
    why: 'An opening counts as decided once a majority has it, instead of all replicas.',
    workload: 'short-lived',
    file: STREAMED,
    find: 'if (!round.isOpening || voters === set.currentMask)',
    replace: 'if (true)',
  },
  {
    name: 'opening-ranks-as-firm',
    why: 'A round prefers an opening to a newer plain version, and a read trusts it.',
    workload: 'short-lived',
    file: RULES,
    find: 'return accepted.counter !== 0 && base === undefined;',
    replace: 'return accepted.counter !== 0;',
  },
  {
    name: 'opening-ignored-by-rounds',
    why: 'A round ranks an opening below the plain version that it builds on.',
    workload: 'counterexamples',
    file: RULES,
    find: 'other.base ?? other) || ballots;',
    replace: 'other.base ?? other) || -ballots;',
  },
  {
    name: 'opening-read-from-a-majority',
    why: 'A serial read returns an opening that only a majority holds.',
    workload: 'counterexamples',
    file: 'dist/src/serial/quorum-states.js',
    find: 'state.isVote && isFirmState(state) &&',
    replace: 'state.isVote &&',
  },
  {
    name: 'opening-relayed',
    why: 'Read repair and anti-entropy relay an opening as if it were a prepared proposal.',
    workload: 'counterexamples',
    file: RULES,
    find: '|| incoming.base !== undefined ||',
    replace: '||',
  },
  {
    name: 'refusal-counts-as-a-vote',
    why: 'A stream acknowledgement counts as a vote although the replica refused the proposal.',
    workload: 'short-lived',
    file: STREAMED,
    find: 'const voters = reached & ~round.refused;',
    replace: 'const voters = reached;',
    also: [{ file: STREAMED, find: 'round.onRefused(at, promised);', replace: '' }],
  },
  {
    name: 'given-up-ballot-continued',
    why: 'A proposer builds on its own last proposal although no quorum has accepted it.',
    workload: 'counterexamples',
    file: PROPOSER,
    find: '&& ballots.isNextBallotPromised(round.hash, lsn)',
    replace: '',
  },
  {
    name: 'ballot-continued-after-a-restart',
    why: 'A proposer continues in a ballot from before its restart.',
    workload: 'counterexamples',
    file: PROPOSER,
    find: '&& head.acceptedGeneration === generation',
    replace: '',
    also: [
      {
        file: PROPOSER,
        find: '&& ballots.isNextBallotPromised(round.hash, lsn)',
        replace:
          '&& (head.acceptedGeneration !== this.#options.generation || ballots.isNextBallotPromised(round.hash, lsn))',
      },
    ],
  },
  {
    name: 'taken-over-version-not-remembered',
    why: 'A proposer does not record the version that it adopts, so the previous proposer reapplies its operations.',
    workload: 'short-lived-redis',
    file: PROPOSER,
    find: 'draft.remembered.addVersion(head.stampCounter, head.stampNode);',
    replace: ';',
  },
  {
    name: 'unanswered-ids-dropped',
    why: 'A key forgets the ids of operations that their sender still has in flight.',
    workload: 'short-lived-redis',
    file: 'dist/src/serial/remembered-operations.js',
    find: 'isOfSender && sequence > answeredAbove && sequence <= answeredUpTo',
    replace: 'isOfSender',
  },
  {
    name: 'opening-not-listed',
    why: 'A scan mistakes the opening of a new key for a value below the purge watermark.',
    workload: 'redis',
    file: 'dist/src/keys/merge-pages.js',
    find: 'isOpening === true ? !isNewer(watermark, stamp) :',
    replace: 'false ? 0 :',
  },
  {
    name: 'unstored-ballot-used-again',
    why: 'A proposer whose disk is full makes two proposals in the same ballot.',
    test: 'test/serial/round-driver.test.ts',
    file: 'dist/src/serial/round-driver.js',
    find: 'ballots.doubt(hash, store.lastLsn);',
    replace: '',
  },
];
