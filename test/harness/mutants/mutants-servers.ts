import type { Mutant } from './mutants.js';

/** Not imported from the simulator, which would load the modules before they are mutated. */
const workload = 'servers';

/** Planted in the code that treats the processes of a server as one unit. */
export const SERVER_MUTANTS: readonly Mutant[] = [
  {
    name: 'processes-placed-as-servers',
    why: 'Each process is placed as a separate server, so one machine holds two replicas of a partition.',
    test: 'test/cluster/whole-servers.test.ts',
    file: 'dist/src/cluster/epochs/place-nodes.js',
    find: 'const servers = serversOf(nodes); const placement',
    replace: 'const servers = nodes.map((node) => [node]); const placement',
  },
  {
    name: 'every-process-votes',
    why: 'Each process has a vote: when the largest server is dead, the others cannot remove it.',
    test: 'test/cluster/whole-servers.test.ts',
    file: 'dist/src/model/majority.js',
    find: '.map(([first]) => first)',
    replace: '.flat()',
  },
  {
    name: 'dead-server-removed-in-part',
    why: 'Only the named process of a dead server is removed, so the reconfiguration waits for the others for ever.',
    workload,
    file: 'dist/src/cluster/reconfiguration/whole-servers.js',
    find: 'return isAway ?',
    replace: 'return false ?',
  },
  {
    name: 'filled-while-it-is-erased',
    why: 'A partition is reassigned to a node that is still erasing it, and the doomed data counts as held.',
    test: 'test/cluster/partition-receiver.test.ts',
    file: 'dist/src/cluster/rebalance/partition-releaser.js',
    find: '&& !this.#regainsDroppingPartition(next)',
    replace: '',
  },
  {
    name: 'surplus-process-stays',
    why: 'A process beyond the configured ones does not ask to leave.',
    workload,
    file: 'dist/src/cluster/reconfiguration/reconfigurer.js',
    find: 'this.#options.isSurplus &&',
    replace: 'false &&',
  },
];
