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
  {
    name: 'locks-of-one-node',
    why: 'A listing has only the locks that the first node stores.',
    file: 'clients/typescript/dist/tools/locks.js',
    find: 'new Set(answers.flatMap(',
    replace: 'new Set(answers.slice(0, 1).flatMap(',
    workload: 'inspection',
  },
];
