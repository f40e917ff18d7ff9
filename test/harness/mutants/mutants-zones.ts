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
    why: 'On long links a refusal counts as an acknowledgement already for the first stamp of a write.',
    file: 'dist/src/keys/writes.js',
    find: 'if (queue.isAboveMajority(slot))',
    replace: 'if (this.#options.zones.longLinkMs !== 0)',
    workload: 'distant-writes',
  },
  {
    name: 'overtaken-write-done-too-early',
    why: 'An overtaken write is acknowledged by a later one that was stamped before a majority had answered.',
    file: 'dist/src/keys/overtaken-writes.js',
    find: 'this.#acknowledgeWaiting(lsn, lsn - 1);',
    replace: 'this.#acknowledgeWaiting(lsn, Infinity);',
    workload: 'distant-writes',
  },
];
