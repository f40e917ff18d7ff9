import type { Mutant } from './mutants.js';

const ADMISSION_SERVER = 'dist/src/cluster/links/admission-server.js';

/** Not imported from the simulator, which would load the modules before they are mutated. */
const workload = 'starts';

/** Planted in the admission of starting nodes. */
export const MEMBERSHIP_MUTANTS: readonly Mutant[] = [
  {
    name: 'no-introduction-before-the-first-answer',
    why: 'A starting node serves before a majority has confirmed its identity.',
    file: 'dist/src/cluster/links/admission-client.js',
    find: 'if (this.admitted || this.#countAcceptingVoters() < majorityOf(this.#options.voters().length))',
    replace: 'if (this.admitted)',
    workload,
  },
  {
    name: 'log-end-ignored',
    why: 'A node with a data directory restored from an old copy is admitted.',
    file: ADMISSION_SERVER,
    find: 'profile.logEnd >= held.profile.logEnd)',
    replace: 'profile.logEnd >= 0)',
    workload,
  },
  {
    name: 'earlier-start-not-asked',
    why: 'A second process of a node is admitted while the first one still answers.',
    file: ADMISSION_SERVER,
    find: 'if (held !== undefined && held.bootNonce !== self.bootNonce)',
    replace: 'if (false)',
    workload,
  },
  {
    name: 'address-of-another-welcome',
    why: 'A node is admitted at the address of another live node.',
    file: ADMISSION_SERVER,
    find: 'return profile.address === own.profile.address ? addressTakenMessage(own) : undefined;',
    replace: 'return undefined;',
    workload,
  },
  {
    name: 'boot-nonce-ignored',
    why: 'Two processes with the same restart count are taken for one.',
    test: 'test/cluster/admission-server.test.ts',
    file: 'dist/src/cluster/links/admission-server.js',
    find: 'if (bootNonce === held.bootNonce)',
    replace: 'if (true)',
    workload,
  },
  {
    name: 'epoch-of-peers-ignored',
    why: 'A node that was away stays in the epoch that it knew.',
    file: 'dist/src/cluster/epochs/epochs.js',
    find: 'onPeerEpoch(member, epoch) {',
    replace: 'onPeerEpoch(member, epoch) { return;',
    workload,
  },
  {
    name: 'members-not-remembered',
    why: 'A starting node knows of the members only what its epoch and its seeds say.',
    test: 'test/cluster/admission-server.restarts.sim.long.test.ts',
    file: 'dist/src/cluster/gossip/member-records.js',
    find: 'return [...this.#savedMembersByUuid.values()];',
    replace: 'return [];',
    workload,
  },
  {
    name: 'moves-not-followed',
    why: 'A member is always dialed at the address that its epoch lists.',
    file: 'dist/src/cluster/gossip/member-links.js',
    find: 'return parseAddress(candidates[attempt % candidates.length]);',
    replace: 'return parseAddress(member.address);',
    workload,
  },
  {
    name: 'silence-not-noticed',
    why: 'A peer counts as reachable until its connection breaks.',
    file: 'dist/src/cluster/gossip/member-links.js',
    find: 'this.#setReachable(link.number, !isUnreachable);',
    replace: '',
    workload,
  },
  {
    name: 'stranger-counted-on',
    why: 'A link carries data although the process at its other end has not been admitted.',
    test: 'test/cluster/admission-server.fencing.sim.test.ts',
    file: 'dist/src/cluster/gossip/member-links.js',
    find: '|| compareRuns(held, peer) !== 0)',
    replace: ')',
    workload,
  },
  {
    name: 'superseded-goes-on',
    why: 'A process goes on after another start of its node has replaced it.',
    file: 'dist/src/cluster/gossip/membership.js',
    find: "if (error.code !== 'duplicate-node' || peer === undefined)",
    replace: 'if (this.admitted || peer === undefined)',
    also: [
      {
        file: 'dist/src/cluster/gossip/membership.js',
        find: "this.#options.onRefused(new MemDbError('duplicate-node', message));",
        replace: '',
      },
    ],
    workload,
  },
];
