import type { Turn } from '../ports/turn.js';
import { SERVER_FACTS } from '../redis/endpoint/connection-state.js';
import { RedisServer } from '../redis/endpoint/redis-server.js';
import type { Operations } from '../server/operations.js';
import type { NodeConfig, NodeOptions, RedisOptions } from './options.js';
import type { NodeComponents } from './recovery.js';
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
  const { store, lamport } = components;
  /** Estimates the keys of the whole cluster from those held here; keys are spread evenly over the partitions. */
  const keyCount = (): number => {
    const { topology, number } = node;
    const owned = topology?.owners.filter((owner) => owner === number).length ?? 0;
    return owned === 0 ? 0 : Math.round((store.stats().keys * (topology?.partitions ?? 1)) / owned);
  };
  const server: RedisServer = new RedisServer({
    transport: redis.transport,
    clientKeys: redis.clientKeys,
    random: ports.random,
    startScripts: redis.startScripts,
    shareScript: redis.shareScript,
    timers,
    telemetry,
    turn,
    lamport,
    operations,
    limits,
    keyCount,
    facts: () => factsOf(node, server, redis.listen.port, keyCount(), ports),
  });
  return server;
}

/** The answer to INFO, with the section and field names that Redis tools expect. */
function factsOf(
  node: NodeState,
  server: RedisServer,
  port: number,
  keys: number,
  { clock, disk }: NodeOptions,
): ReadonlyMap<string, Readonly<Record<string, string | number>>> {
  const { process, store } = node;
  const uptimeSeconds =
    process === undefined ? 0 : Math.max(0, Math.round((clock.wallMs() - process.startedAtMs) / 1000));
  const isLoading = node.ready() !== undefined;
  return new Map<string, Readonly<Record<string, string | number>>>([
    ['Server', { ...SERVER_FACTS, process_id: process?.pid ?? 0, tcp_port: port, uptime_in_seconds: uptimeSeconds }],
    ['Clients', { connected_clients: server.connections, blocked_clients: 0 }],
    ['Memory', { used_memory: store?.stats().accountedBytes ?? 0 }],
    ['Persistence', { loading: isLoading ? 1 : 0, aof_enabled: disk === undefined ? 0 : 1 }],
    ['Stats', { total_connections_received: server.connectionsEver, total_commands_processed: server.commandsEver }],
    ['Replication', { role: 'master', connected_slaves: 0 }],
    ['Cluster', { cluster_enabled: 0 }],
    ['Keyspace', keys === 0 ? {} : { db0: `keys=${keys},expires=0,avg_ttl=0` }],
  ]);
}
