import type { Mutant } from './mutants.js';

export const PROMOTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'promotion-keeps-the-clock',
    why: 'The survivors grant tokens below those of the old side.',
    workload: 'promotions',
    file: 'dist/src/node/node.js',
    find: 'lamport.observe(topology.promotion.counter);',
    replace: ';',
  },
  {
    name: 'old-side-takes-the-raised-clock',
    why: 'A returning node could grant tokens as high as those of the promoted side.',
    workload: 'promotions',
    file: 'dist/src/model/lamport-clock.js',
    find: 'isSameEpoch || ',
    replace: 'true || ',
  },
  {
    name: 'stranded-partition-is-not-copied',
    why: 'A new replica takes a partition without a majority for empty.',
    workload: 'promotions',
    file: 'dist/src/cluster/rebalance/transfer-plan.js',
    find: 'Math.min(surviving.length, Math.ceil(now.length / 2))',
    replace: 'surviving.length < now.length / 2 ? 0 : Math.ceil(now.length / 2)',
  },
  {
    name: 'fenced-nodes-are-not-dialed',
    why: 'An old side that has removed the survivors serves on for ever.',
    workload: 'promotions',
    file: 'dist/src/cluster/epochs/fence.js',
    find: 'link.open();',
    replace: ';',
  },
  {
    name: 'join-outlives-promotion',
    why: 'The survivors begin to admit a node that asked before the cut, and is on the lost side.',
    file: 'dist/src/cluster/reconfiguration/request-queue.js',
    find: 'promoted !== topology.promotion?.epoch',
    replace: 'false',
  },
  {
    name: 'old-side-is-served',
    why: 'The survivors take the writes that the old side forwards.',
    workload: 'promotions',
    file: 'dist/src/server/peer-requests.js',
    find: '!OLD_SIDE_OPCODES.has(opcode)',
    replace: 'false',
  },
];
