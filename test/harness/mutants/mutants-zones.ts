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
  {
    name: 'distant-refusal-counts-at-once',
    why: 'A refusal counts as an acknowledgement already for the first stamp of a write.',
    file: 'dist/src/keys/contested-writes.js',
    find: 'const isTaken = hasMajority(set, holders);',
    replace: 'const isTaken = hasMajority(set, reached);',
    workload: 'distant-writes',
  },
  {
    name: 'overtaken-write-done-too-early',
    why: 'An overtaken write is acknowledged by a later one that was stamped before a majority had answered.',
    file: 'dist/src/keys/contested-writes.js',
    find: 'reachedLsns[level] > write.majorityAnsweredAtLsn',
    replace: 'reachedLsns[level] > write.lsn',
    workload: 'distant-writes',
  },
];
