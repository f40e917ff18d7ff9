import type { Mutant } from './mutants.js';

const PLANTED: readonly Mutant[] = [
  {
    name: 'delivery-is-not-journalled',
    why: 'Only the proposer knows of a delivery, so its successor delivers the entry again.',
    file: 'dist/src/collections/keys.js',
    find: 'if (this.isRecording) this.records += record;',
    replace: 'if (this.isRecording && !this.isDelivering) this.records += record;',
  },
];

/** Planted in the rules for consumer groups (docs/design/collections.md#consumer-groups). */
export const GROUP_MUTANTS: readonly Mutant[] = PLANTED.map((mutant) => ({ workload: 'groups', ...mutant }));
