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
];
