import type { Mutant } from './mutants.js';

export const INSPECTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'usage-from-any-node',
    why: 'A node reports the usage of a partition that it does not hold, or has not received yet.',
    file: 'dist/src/server/admin-requests.js',
    find: 'selfIndex === -1 || (currentMask & (1 << selfIndex)) === 0',
    replace: 'false',
    workload: 'inspection',
  },
];
