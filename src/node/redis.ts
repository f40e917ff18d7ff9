import { SLOW_REQUESTS_KEPT } from '../inspection/slow-log.js';
import type { Turn } from '../ports/turn.js';
import { ConnectionNumbers } from '../redis/admin/client-ids.js';
import { RedisServer } from '../redis/endpoint/redis-server.js';
import { atomicFactsOf } from './atomic-databases.js';
import { keyEstimateOfDatabase } from './key-counts.js';
import type { NodeConfig, NodeOptions, RedisOptions } from './options.js';
import type { NodeComponents } from './recovery.js';
import { type RedisInfoSources, redisConfigSettings, redisInfoSections } from './redis-facts.js';
import type { ServingComponents } from './serving.js';
import type { NodeState } from './status.js';

export interface RedisServerDependencies {
  readonly ports: NodeOptions;
  readonly redis: RedisOptions;
  readonly turn: Turn;
  readonly components: NodeComponents;
  readonly serving: ServingComponents;
  readonly isFullyLinked: () => boolean;
  readonly limits: () => NodeConfig['limits'];
}

/** Makes the endpoint for clients of Redis; it does not listen yet. */
export function makeRedisServer(node: NodeState, wiring: RedisServerDependencies): RedisServer {
  const { ports, redis, turn, components, serving, isFullyLinked, limits } = wiring;
  const { operations, broker, executor, inspection, questions } = serving;
  const { timers, telemetry } = ports;
  const { lamport, store, identity } = components;
  const sources = (database: number): RedisInfoSources => ({ database, node, server, ports, limits: limits() });
  const server: RedisServer = new RedisServer({
    transport: redis.transport,
    clientKeys: redis.clientKeys,
    local: executor,
    feeds: serving.feeds,
    errors: serving.errors,
    inputs: serving.server.inputs,
    memory: serving.server.memory,
    clock: ports.clock,
    store,
    broker,
    peers: questions,
    connectionNumbers: new ConnectionNumbers(store, identity.generation),
    member: () => node.number,
    isFullyLinked,
    timers,
    telemetry,
    turn,
    lamport,
    operations,
    inspection,
    limits,
    applications: () => node.topology?.applications?.all ?? [],
    estimateKeys: (database) => {
      const { keyspace } = node;
      // A node that owns nothing yet has no estimate, and counts with a scan.
      return keyspace === undefined ? { keys: 0, versions: 0 } : keyEstimateOfDatabase(keyspace, database);
    },
    atomicDatabases: () => atomicFactsOf(node),
    knowsAtomicFacts: (database) =>
      (node.topology?.nodes.length ?? 0) <= (node.topology?.replicas ?? 0) &&
      !node.replication?.budgets.evictorOf(database),
    facts: (database, range) => redisInfoSections(sources(database), range),
    settings: (database) => ({
      ...redisConfigSettings(sources(database)),
      'slowlog-log-slower-than': 1000 * inspection.thresholdMs,
      'slowlog-max-len': SLOW_REQUESTS_KEPT,
    }),
  });
  return server;
}
