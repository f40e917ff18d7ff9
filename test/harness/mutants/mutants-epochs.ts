import type { Mutant } from './mutants.js';

/** Planted in the consensus on epochs. */
export const EPOCH_MUTANTS: readonly Mutant[] = [
  {
    name: 'epoch-vote-before-sync',
    why: 'A voter answers before its vote is synced.',
    workload: 'contest',
    file: 'dist/src/cluster/epochs/epoch-vote.js',
    find: 'this.#store.syncNow(done);',
    replace: 'done();',
  },
  {
    name: 'epoch-used-before-sync',
    why: 'A node enters an epoch before it has synced it.',
    workload: 'contest',
    file: 'dist/src/cluster/epochs/epochs.js',
    find: 'topology.pending?.begun; store.syncNow(() => this.#activateEpoch(topology, encoded));',
    replace: 'topology.pending?.begun; this.#activateEpoch(topology, encoded);',
  },
  {
    name: 'epoch-accepted-value-forgotten',
    why: 'A proposer keeps its own value although a voter has accepted another.',
    workload: 'contest',
    file: 'dist/src/cluster/epochs/epoch-proposer.js',
    find: 'const value = round.highest?.value ?? buildEncodedTopology(wanted);',
    replace: 'const value = buildEncodedTopology(wanted);',
  },
  {
    name: 'joiners-vote-on-epochs',
    why: 'Joining nodes vote on epochs, so their death blocks even an abort.',
    workload: 'contest',
    file: 'dist/src/model/majority.js',
    find: "standing === 'member'",
    replace: "standing !== 'departing'",
  },
];
