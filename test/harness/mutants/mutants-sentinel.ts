import type { Mutant } from './mutants.js';

const SENTINEL = 'dist/src/node/sentinel.js';
const workload = 'sentinel-incidents';

/** Bugs in the choice of a node for Redis clients. */
export const SENTINEL_MUTANTS: readonly Mutant[] = [
  {
    name: 'sentinel-names-silent-node',
    why: 'A sentinel names a node that does not answer, as long as its connection is open.',
    workload,
    file: SENTINEL,
    find: '&& serves',
    replace: '',
  },
  {
    name: 'sentinel-of-minority-names-itself',
    why: 'A node that is cut off believes that it has a majority.',
    workload,
    file: 'dist/src/node/readiness.js',
    find: 'hasServingMajority(topology, (member) => membership.reachable',
    replace: 'topology.nodes.some(({ number: member }) => membership.reachable',
  },
  {
    name: 'stopping-node-is-named',
    why: 'A node that stops does not withdraw its Redis port first.',
    workload,
    file: SENTINEL,
    find: 'this.#isWithdrawn = true;',
    replace: '',
  },
  {
    name: 'stopping-node-refuses-forwarded',
    why: 'Nodes keep forwarding to a node that stops, which refuses.',
    workload,
    file: 'dist/src/server/client-requests.js',
    find: '&& target.isPeerThatHeedsGoodbye !== true',
    replace: '',
    also: [
      {
        file: 'dist/src/cluster/health/health.js',
        find: 'this.peers.of(link.number).goodbye = link.peer;',
        replace: '',
      },
    ],
  },
  {
    name: 'leaving-node-keeps-clients',
    why: 'A node that leaves keeps its Redis clients until it is no member any more.',
    workload,
    file: SENTINEL,
    find: 'server.closeConnections();',
    replace: ';',
  },
  {
    name: 'cut-off-node-closes-readers',
    why: 'A node without a majority closes READONLY connections too.',
    workload,
    file: 'dist/src/redis/endpoint/redis-server.js',
    find: '!state.isReadOnly ||',
    replace: 'true ||',
  },
  {
    name: 'map-names-its-own-node',
    why: 'Each node names itself as the master for clients of Redis Cluster, also when it is cut off.',
    workload,
    file: 'dist/src/node/shard-map.js',
    find: 'isBalanced ? [address] :',
    replace: 'true ? [address, address] :',
  },
  {
    name: 'redis-ports-sent-once',
    why: 'A node does not announce its Redis port again on a new connection.',
    workload: 'sentinel',
    file: 'dist/src/cluster/gossip/peer-redis-ports.js',
    find: 'this.#sent.get(link.peer)',
    replace: 'this.#sent.get(link)',
    also: [
      {
        file: 'dist/src/cluster/gossip/peer-redis-ports.js',
        find: 'this.#sent.set(link.peer, own)',
        replace: 'this.#sent.set(link, own)',
      },
    ],
  },
];
