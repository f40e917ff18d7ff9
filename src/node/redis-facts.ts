import { isAtomicDatabase } from '../model/database-prefix.js';
import type { DatabaseRange } from '../model/database-range.js';
import type { Fields, InfoSections } from '../redis/commands/core/command-context.js';
import { MASTER, replicationInfo } from '../redis/commands/core/node-role.js';
import { SERVER_INFO } from '../redis/endpoint/connection-state.js';
import type { RedisServer } from '../redis/endpoint/redis-server.js';
import type { NodeConfig, NodeOptions } from './options.js';
import type { NodeState } from './status.js';

export interface RedisInfoSources {
  /** The one that the client has selected. */
  readonly database: number;
  readonly node: NodeState;
  readonly server: RedisServer;
  readonly ports: NodeOptions;
  readonly limits: NodeConfig['limits'];
}

const DAY_SECONDS = 86_400;

/**
 * Builds the sections of Redis's INFO reply, with the field names that Redis tools expect. Unmeasured fields are
 * omitted. Commands, errors, bytes and expired keys are those of the databases in `range`.
 */
export function redisInfoSections(sources: RedisInfoSources, range: DatabaseRange): InfoSections {
  const { node, server, ports, limits } = sources;
  return {
    Server: () => serverInfoSection(sources),
    Clients: () => ({
      connected_clients: server.connections,
      maxclients: limits.connectionsMax,
      tracking_clients: server.tracking.trackers.size,
      blocked_clients: server.blocked.count,
      ...server.blocked.keyCounts,
    }),
    Memory: () => ({
      ...byteSizeFields('used_memory', node.store?.accountedBytes ?? 0),
      ...(node.process && byteSizeFields('used_memory_rss', node.process.residentBytes())),
      ...byteSizeFields('maxmemory', memoryLimit(sources)),
      maxmemory_policy: evictionPolicy(sources),
      number_of_cached_scripts: server.cachedScripts,
    }),
    Persistence: () => ({
      loading: node.notReadyReason() === undefined ? 0 : 1,
      aof_enabled: ports.disk === undefined ? 0 : 1,
    }),
    Stats: () => ({
      total_connections_received: server.connectionsTotal,
      ...server.traffic.statsOf(range),
      rejected_connections: server.connectionsRefused,
      expired_keys: node.replication?.expirations.totalOf(range) ?? 0,
      evicted_keys: node.replication?.evictions ?? 0,
      keyspace_hits: server.lookups.hits,
      keyspace_misses: server.lookups.misses,
      ...server.tracking.facts,
    }),
    Replication: () => replicationInfo(MASTER),
    CPU: () => cpuInfoSection(node),
    Commandstats: () => server.traffic.commandStatsOf(range),
    Errorstats: () => server.traffic.errorStatsOf(range),
    Cluster: () => ({ cluster_enabled: 0 }),
    Keyspace: () => keyspaceInfoSection(node),
  };
}

/** The CONFIG GET settings that come from the node's configuration. */
export function redisConfigSettings(sources: RedisInfoSources): Fields {
  const { server, ports, limits } = sources;
  return {
    port: server.port,
    maxclients: limits.connectionsMax,
    maxmemory: memoryLimit(sources),
    'maxmemory-policy': evictionPolicy(sources),
    'proto-max-bulk-len': limits.valueBytesMax,
    appendonly: ports.disk === undefined ? 'no' : 'yes',
  };
}

function serverInfoSection({ node: { process }, server, ports }: RedisInfoSources): Fields {
  const seconds = process && Math.max(0, Math.round((ports.clock.wallMs() - process.startedAtMs) / 1000));
  return {
    ...SERVER_INFO,
    process_id: process?.pid ?? 0,
    tcp_port: server.port,
    uptime_in_seconds: seconds ?? 0,
    uptime_in_days: Math.floor((seconds ?? 0) / DAY_SECONDS),
  };
}

function cpuInfoSection({ process }: NodeState): Fields {
  if (process === undefined) return {};
  const { system, user } = process.cpuSeconds();
  return { used_cpu_sys: system.toFixed(6), used_cpu_user: user.toFixed(6) };
}

function keyspaceInfoSection(node: NodeState): Fields {
  const lines = (node.keyspace?.databases ?? []).flatMap(({ keys, expiring, averageTtlMs }, database) =>
    keys === 0 ? [] : [[`db${database}`, `keys=${keys},expires=${expiring},avg_ttl=${averageTtlMs}`]],
  );
  return Object.fromEntries(lines);
}

/** The limit on `used_memory`. Each process of a server has its share of `storage.max_memory`. */
function memoryLimit({ node }: RedisInfoSources): number {
  return node.store?.bounds.memoryBytesMax ?? 0;
}

/** The name of the Redis eviction policy that is closest to this node's configured one. */
function evictionPolicy({ ports, node, database }: RedisInfoSources): string {
  if (isAtomicDatabase(database)) return node.replication?.budgets.evictorOf(database)?.policy ?? 'noeviction';
  return ports.config.storage.eviction === 'reject' ? 'noeviction' : 'allkeys-lru';
}

/** Builds two INFO fields for a size: `name` in bytes, and `name_human` in a form like `1.50M`. */
function byteSizeFields(name: string, bytes: number): Fields {
  const power = [1, 2, 3, 4].filter((one) => bytes >= 1024 ** one).length;
  const human = power === 0 ? `${bytes}B` : `${(bytes / 1024 ** power).toFixed(2)}${'BKMGT'[power]}`;
  return { [name]: bytes, [`${name}_human`]: human };
}
