import type { Turn } from '../ports/turn.js';
import { RedisServer } from '../redis/endpoint/redis-server.js';
import type { Operations } from '../server/operations.js';
import { estimateOf } from './keyspace.js';
import type { NodeConfig, NodeOptions, RedisOptions } from './options.js';
import type { NodeComponents } from './recovery.js';
import { type RedisInfoSources, redisConfigSettings, redisInfoSections } from './redis-facts.js';
import type { NodeState } from './status.js';

export interface RedisWiring {
  readonly ports: NodeOptions;
  readonly redis: RedisOptions;
  readonly turn: Turn;
  readonly components: NodeComponents;
  readonly operations: Operations;
  readonly limits: () => NodeConfig['limits'];
}

/** Makes the endpoint for clients of Redis; it does not listen yet. */
export function makeRedisServer(node: NodeState, wiring: RedisWiring): RedisServer {
  const { ports, redis, turn, components, operations, limits } = wiring;
  const { timers, telemetry } = ports;
  const { lamport } = components;
  const sources = (): RedisInfoSources => ({ node, server, ports, limits: limits() });
  const server: RedisServer = new RedisServer({
    transport: redis.transport,
    clientKeys: redis.clientKeys,
    random: ports.random,
    lua: redis.lua,
    shareScript: redis.shareScript,
    timers,
    telemetry,
    turn,
    lamport,
    operations,
    limits,
    estimateKeys: (database) => {
      const { keyspace } = node;
      // A node that owns nothing yet has no estimate, and counts with a scan.
      return keyspace === undefined ? { keys: 0, versions: 0 } : estimateOf(keyspace, database);
    },
    facts: () => redisInfoSections(sources()),
    settings: () => redisConfigSettings(sources()),
  });
  return server;
}
