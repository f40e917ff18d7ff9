import type { Mutant } from './mutants.js';

const CHANGES = 'dist/src/cluster/reconfiguration';

/** Planted in how nodes join: several at once, or at the address of their former selves. */
export const JOIN_MUTANTS: readonly Mutant[] = [
  {
    name: 'joiners-count-at-once',
    why: 'Quorums need the joining nodes from the epoch on that first names them.',
    workload: 'joins',
    file: `${CHANGES}/next-epoch.js`,
    find: 'return connectingFirstIfNeeded(next, facts.reachable);',
    replace: 'return next;',
  },
  {
    name: 'joiners-count-before-all-reach-them',
    why: 'Partitions begin to move although a member has reported that it does not reach the joining nodes.',
    workload: 'joins',
    file: `${CHANGES}/progress-poll.js`,
    find: ' && progress.isConnecting !== true',
    replace: '',
  },
  {
    name: 'former-self-stays',
    why: 'A dead node without a disk is taken out only while its successor asks to join, and only as a full member.',
    workload: 'former-selves',
    file: `${CHANGES}/former-selves.js`,
    find: 'const gone = formerSelvesOf(topology, requests, reachable);',
    replace:
      "const gone = formerSelvesOf(topology, requests, reachable).filter((node) => node.standing !== 'departing' && joinsAmong(requests).some(({ record }) => record.address === node.address));",
  },
  {
    name: 'wrong-peer-is-redialed-at-once',
    why: 'A link that finds another node at its address dials again without backing off.',
    workload: 'former-selves',
    file: 'dist/src/cluster/links/peer-link.js',
    find: 'this.reset(mismatch);',
    replace: 'this.#redialBackoffMs = REDIAL_MS_MIN; this.reset(mismatch);',
  },
];
