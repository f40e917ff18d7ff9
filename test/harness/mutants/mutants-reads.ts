import type { Mutant } from './mutants.js';

const QUORUM_REQUESTS = 'dist/src/replicas/quorum-requests.js';
const READS = 'dist/src/replicas/quorum-reads.js';

/** Planted in the read path. */
export const READ_MUTANTS: readonly Mutant[] = [
  {
    name: 'read-fails-between-steps',
    why: 'A replica that is logging the next step of a reconfiguration counts as failed, and is not asked again.',
    workload: 'growth',
    file: 'dist/src/replicas/quorum-requests.js',
    find: "=== ErrorCode['wrong-epoch']",
    replace: '=== -1',
  },
  {
    name: 'write-back-skipped',
    why: 'A quorum read returns a version that only one replica may hold.',
    file: READS,
    find: 'id !== 0 && read.isQuorum(read.confirmed))',
    replace: 'id !== 0)',
  },
  {
    name: 'read-answered-by-one',
    why: 'A quorum read returns the local version without waiting for other replicas.',
    file: 'dist/src/keys/reads.js',
    find: 'if (!read.isQuorum(read.answered))',
    replace: 'if (read.answered === 0)',
  },
  {
    name: 'repair-counts-when-refused',
    why: 'A replica that failed to store a read repair counts as holding the version.',
    workload: 'full',
    file: QUORUM_REQUESTS,
    find: 'if ((frameFlags(view, start) & Flag.error) === 0) return request;',
    replace: 'if ((frameFlags(view, start) & Flag.error) === 0 || request.isRepairing) return request;',
  },
  {
    name: 'late-answer-to-another-read',
    why: 'An answer to an earlier read counts for the present one.',
    test: 'test/replicas/quorum-requests.test.ts',
    file: QUORUM_REQUESTS,
    find: 'return request?.id === id ? request : undefined;',
    replace: 'return request;',
  },
  {
    name: 'answer-of-an-older-epoch',
    why: 'A replica answers a read of another epoch, and the coordinator counts that answer.',
    workload: 'moves',
    file: QUORUM_REQUESTS,
    find: 'if (frameEpoch(view, start) !== this.#options.sets.epoch)',
    replace: 'if (false)',
    also: [
      {
        file: 'dist/src/server/peer-requests.js',
        find: 'if (epoch === 0 || frameEpoch(view, start) !== epoch)',
        replace: 'if (epoch === 0)',
      },
    ],
  },
  {
    name: 'one-read-of-what-is-not-durable',
    why: 'A read at `one` returns a record that is not synced.',
    workload: 'slow',
    file: 'dist/src/keys/local-reads.js',
    find: 'const { durable } = found;',
    replace: 'const durable = true;',
  },
  {
    name: 'replica-speaks-of-what-is-not-durable',
    why: "A replica answers a coordinator's read with an unsynced record.",
    workload: 'slow',
    file: 'dist/src/keys/replica.js',
    find: 'const durable = !has || found.durable;',
    replace: 'const durable = true;',
  },
  {
    name: 'held-replies-leave-early',
    why: 'Replies that wait for a sync are released by the next one, even if it does not cover their records.',
    workload: 'slow',
    file: 'dist/src/requests/held-replies.js',
    find: 'index < this.#lsns.length && this.#lsns[index] <= lsn',
    replace: 'index < this.#lsns.length',
  },
  {
    name: 'unconfirmed-record-read',
    why: "A key's driver reads its own record although the other replicas have accepted a later ballot.",
    workload: 'serial',
    file: 'dist/src/serial/round-driver.js',
    find: 'isConfirmed ? this.#reads.answerConfirmed() : undefined',
    replace: 'this.#reads.answerConfirmed()',
  },
  {
    name: 'record-replaced-while-confirmed',
    why: 'The confirmation of a record counts for an undecided one that has replaced it.',
    test: 'test/serial/serial-reads.sim.test.ts',
    file: 'dist/src/serial/serial-reads.js',
    find: '|| found.lsn !== this.#lsn',
    replace: '',
  },
  {
    name: 'always-agreed',
    why: 'A quorumGet says that the replicas agree when they do not.',
    file: 'dist/src/keys/read-state.js',
    find: "agreed: responses.every((response) => response.kind === 'same' || response.kind === 'error'),",
    replace: 'agreed: true,',
  },
  {
    name: 'read-sees-a-later-write',
    why: 'A write begins while an earlier read of its connection is not answered yet.',
    workload: 'pipelines',
    file: 'dist/src/server/key-router.js',
    find: 'isWrite && (reads.isInFlight(session, hash) ||',
    replace: 'isWrite && (',
  },
  {
    name: 'serial-write-passed-by-a-read',
    why: 'A plain read does not wait for the Paxos round of an earlier operation on its connection.',
    workload: 'pipelines',
    file: 'dist/src/server/key-router.js',
    find: 'if (!(isHere && isSerial) && coordinator.isInFlight(session, hash, isWrite, true)) return false;',
    replace: '',
  },
];
