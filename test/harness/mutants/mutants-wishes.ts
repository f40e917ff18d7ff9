import type { Edit, Mutant } from './mutants.js';

const CHANGES = 'dist/src/cluster/changes';
/** Not imported from the simulator: the modules in which bugs are planted would be loaded before that. */
const workload = 'wishes';

const RETURNED_GO: Edit = {
  file: `${CHANGES}/next-epoch.js`,
  find: 'if (kept.length < pending.changes.length)',
  replace: 'if (false)',
};

/** Planted in what becomes of changes that operators asked for, and do not want any more. */
export const WISH_MUTANTS: readonly Mutant[] = [
  {
    name: 'proposal-outlives-its-reasons',
    why: 'What was to be proposed while the majority was away is decided as it was once they are back: they are removed.',
    workload,
    file: 'dist/src/cluster/epochs/epochs.js',
    find: 'this.#proposer.propose(this.#current, compose);',
    replace: 'this.#proposer.propose(this.#current, () => next);',
    also: [RETURNED_GO],
  },
  {
    name: 'removed-before-it-follows',
    why: 'Of two nodes that are brought back one after the other, the second is removed as soon as the first is there.',
    workload,
    file: `${CHANGES}/changes.js`,
    find: 'return this.#queue.all.filter(({ request }) => !areReturning || !isForTheDead(request));',
    replace: 'return this.#queue.all;',
  },
  {
    name: 'abort-forgets-what-waits',
    why: 'An abort where no change is pending leaves what waits to begin.',
    workload,
    file: `${CHANGES}/request-queue.js`,
    find: "if (request.kind !== 'join') this.#requests.delete(subject);",
    replace: '',
  },
];
