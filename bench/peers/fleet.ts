import { readFileSync, rmSync } from 'node:fs';
import { type Context, profileFolder } from '../context.js';
import type { ScaleTarget } from '../generators/jobs.js';
import { redisPassword } from '../generators/redis-opening.js';
import { type MemdbPeer, memdbMetric, startMemdb } from './memdb.js';
import { startValkeyCluster } from './valkey.js';

/** The processes of one side of a comparison, in one or several clusters. */
export interface Fleet {
  readonly name: string;
  /** The processes of each server. */
  readonly servers: readonly (readonly number[])[];
  /** One for each copyset, or shard of Valkey Cluster. */
  readonly targets: readonly ScaleTarget[];
  /** The sum of a metric over all nodes; NaN for Valkey. */
  total(metric: string): Promise<number>;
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
    servers: peers.flatMap(({ pids }) => pids.map((pid) => (processes === 1 ? [pid] : childrenOf(pid)))),
    targets: peers.flatMap(({ url, redisPorts, credentials }) =>
      sharesOf((nodes * processes) / 3).map((share) => ({
        url,
        redisPorts,
        password: redisPassword(credentials),
        share,
      })),
    ),
    async total(metric) {
      const ports = peers.flatMap(({ httpPorts }) => httpPorts);
      const counts = await Promise.all(ports.map((port) => memdbMetric(port, metric)));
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
  const targets = sharesOf(shards).map((share) => ({ redisPorts: [ports[share.index]], share }));
  return { name, servers: pids.map((pid) => [pid]), targets, stop, total: async () => Number.NaN };
}

function sharesOf(of: number): { index: number; of: number }[] {
  return Array.from({ length: of }, (_, index) => ({ index, of }));
}

function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').trim().split(' ').map(Number);
}
