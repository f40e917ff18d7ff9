import type { Mutant } from './mutants.js';

/** Planted in the rules that only apply between zones. */
export const ZONE_MUTANTS: readonly Mutant[] = [
  {
    name: 'idle-key-taken-without-prepare',
    why: 'A replica continues the ballot of a proposer in another zone, instead of beginning with Prepare.',
    workload: 'serial-zones',
    file: 'dist/src/serial/proposer.js',
    find: 'const isOwn = head.isVote && head.acceptedNode === self && head.acceptedGeneration === generation;',
    replace:
      'const isOwn = head.isVote && (head.acceptedNode === self ? head.acceptedGeneration === generation : this.#options.zones.longLinkMs !== 0);',
  },
];
