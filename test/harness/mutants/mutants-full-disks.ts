import type { Mutant } from './mutants.js';

const RULES = 'dist/src/serial/full-disk-read.js';

export const FULL_DISK_MUTANTS: readonly Mutant[] = [
  {
    name: 'poll-returns-undecided-state',
    why: 'A read on full disks returns a firm state that only one replica has accepted.',
    workload: 'full-disks',
    file: RULES,
    find: 'if (isQuorum(hasVoted)) return true;',
    replace: 'return true;',
  },
  {
    name: 'poll-misses-later-decision',
    why: 'A read on full disks returns a state that was decided once, although a quorum may hold a later one.',
    workload: 'full-disks',
    file: RULES,
    find: 'return isQuorum((state) => !outranks(state, one));',
    replace: 'return true;',
  },
  {
    name: 'read-skips-refused-repair',
    why: 'A quorum read returns a plain version that too few replicas could store.',
    workload: 'full-disks',
    file: 'dist/src/replicas/quorum-reads.js',
    find: 'read.leftOut = leftOut; this.start(read);',
    replace: 'this.finish(read);',
  },
];
