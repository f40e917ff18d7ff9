import { type Address, isWildcard } from './address.js';
import type { MemDbConfig } from './config.js';

/** Where clients reach a node's Redis port, its Sentinel port and its port for Redis Cluster; undefined for a port that is off. */
export function advertisedRedisPorts({ node, redis }: Pick<MemDbConfig, 'node' | 'redis'>): {
  readonly data: Address | undefined;
  readonly sentinel: Address | undefined;
  readonly cluster: Address | undefined;
} {
  const hostFor = ({ host }: Address): string =>
    redis.advertise?.host ?? (isWildcard(host) ? node.advertise.host : host);
  const { listen, sentinelListen, clusterListen } = redis;
  return {
    data: listen && { host: hostFor(listen), port: redis.advertise?.port ?? listen.port },
    sentinel: sentinelListen && { host: hostFor(sentinelListen), port: sentinelListen.port },
    cluster: clusterListen && (redis.clusterAdvertise ?? { host: hostFor(clusterListen), port: clusterListen.port }),
  };
}
