import { readFileSync, rmSync } from 'node:fs';
import { type Context, profileFolder } from '../context.js';
import type { ScaleSetup } from '../generators/jobs.js';
import { redisPassword } from '../generators/redis-opening.js';
import { type MemdbPeer, memdbMetric, startMemdb } from './memdb.js';
import { startValkeyCluster } from './valkey.js';

/** The processes of one side of a comparison, in one or several clusters. */
export interface Fleet {
  readonly name: string;
  readonly pids: readonly number[];
  /** Of Valkey Cluster: its shards. */
  readonly clusters: ScaleSetup['clusters'];
  /** The syncs of all logs so far. Valkey does not count them. */
  syncs(): Promise<number>;
  stop(): Promise<void>;
}

export interface FleetShape {
  readonly clusters: number;
  readonly servers: number;
  readonly processes: number;
  readonly checkout?: string | undefined;
}

export async function startMemdbFleet(context: Context, name: string, shape: FleetShape): Promise<Fleet> {
  const { servers: nodes, processes, checkout } = shape;
  const profileDirectory = profileFolder(
    context,
    `${name} ${shape.clusters}x${nodes}x${processes}`.replaceAll(' ', '-'),
  );
  const environment = { MEMDB_LIMITS_REQUEST_TIMEOUT: '30s' };
  const options = { durability: 'sync', nodes, processes, checkout, profileDirectory, environment } as const;
  const peers: MemdbPeer[] = await Promise.all(
    Array.from({ length: shape.clusters }, () => startMemdb(context.children, options)),
  );
  return {
    name,
    pids: peers.flatMap(({ pids }) => (processes === 1 ? pids : pids.flatMap(childrenOf))),
    clusters: peers.map(({ url, redisPorts, credentials }) => ({
      url,
      redisPorts,
      password: redisPassword(credentials),
    })),
    async syncs() {
      const ports = peers.flatMap(({ httpPorts }) => httpPorts);
      const counts = await Promise.all(ports.map((port) => memdbMetric(port, 'memdb_log_sync_seconds_count')));
      return counts.reduce((sum, count) => sum + count);
    },
    async stop() {
      await Promise.all(peers.map((peer) => peer.stop()));
      for (const directory of peers.flatMap((peer) => peer.dataDirectories)) rmSync(directory, { recursive: true });
    },
  };
}

export async function startValkeyFleet({ children }: Context, name: string, shards: number): Promise<Fleet> {
  const { ports, pids, stop } = await startValkeyCluster(children, shards);
  return { name, pids, stop, clusters: ports.map((port) => ({ redisPorts: [port] })), syncs: async () => Number.NaN };
}

function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').trim().split(' ').map(Number);
}
