import type { Mutant } from './mutants.js';

const PLANTED: readonly Mutant[] = [
  {
    name: 'delivery-is-not-journalled',
    why: 'Only the proposer knows of a delivery, so its successor delivers the entry again.',
    file: 'dist/src/collections/working-set.js',
    find: 'const edits = new Edits(tree, this.undoLog, this.journal);',
    replace: 'const edits = new Edits(tree, this.undoLog, this.isDelivering ? undefined : this.journal);',
  },
  {
    name: 'deleted-stream-wakes-nobody',
    why: 'The consumers of a deleted stream wait for ever.',
    workload: 'wake-ups',
    file: 'dist/src/collections/atomic-database.js',
    find: 'if (wasStream) return true;',
    replace: '',
  },
  {
    name: 'delivery-hides-an-entry',
    why: 'A delivery takes the wake-up away from an XADD in the same round.',
    workload: 'wake-ups',
    file: 'dist/src/serial/collections/collection-draft.js',
    find: 'this.hasNews ||= isNews;',
    replace: 'this.hasNews = isNews;',
  },
];

/** Planted in the rules for consumer groups (docs/design/collections.md#consumer-groups). */
export const GROUP_MUTANTS: readonly Mutant[] = PLANTED.map((mutant) => ({ workload: 'groups', ...mutant }));
