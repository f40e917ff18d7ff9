import type { Edit, Mutant } from './mutants.js';

const CHANGES = 'dist/src/cluster/reconfiguration';
/** Not imported from the simulator, which would load the modules before they are mutated. */
const workload = 'wishes';

const RETURNED_GO: Edit = {
  file: `${CHANGES}/next-epoch.js`,
  find: 'if (kept.length < pending.changes.length)',
  replace: 'if (false)',
};

/** Planted in the handling of reconfiguration requests that have become obsolete. */
export const OBSOLETE_REQUEST_MUTANTS: readonly Mutant[] = [
  {
    name: 'proposal-outlives-its-reasons',
    why: 'A removal proposed while the majority was down is decided unchanged after those nodes return.',
    test: 'test/cluster/request-queue.sim.long.test.ts',
    file: 'dist/src/cluster/epochs/epochs.js',
    find: 'this.#proposer.propose(this.#current, compose);',
    replace: 'this.#proposer.propose(this.#current, () => next);',
    also: [RETURNED_GO],
  },
  {
    name: 'removed-before-it-follows',
    why: 'When two dead nodes restart in turn, the second is removed as soon as the first is back.',
    workload,
    file: `${CHANGES}/reconfigurer.js`,
    find: 'return this.#queue.all.filter(({ request }) => !areReturning || !targetsDeadNode(request));',
    replace: 'return this.#queue.all;',
  },
  {
    name: 'abort-forgets-what-waits',
    why: 'An abort leaves queued requests in place if no reconfiguration is pending.',
    workload,
    file: `${CHANGES}/request-queue.js`,
    find: "if (request.kind !== 'join') this.#requests.delete(subject);",
    replace: '',
  },
];
