import { type ApplicationsReport, serversOf } from '@memdb/protocol';
import { type Address, formatAddress, isLoopback, parseAddress } from '../config/address.js';
import type { SharedKey } from '../config/key-ring.js';
import { PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { redisPassword } from '../redis/endpoint/password.js';
import type { RegistryView } from './application-registry.js';

/** The URL with which a Redis client logs in as `key`. */
export function redisUrl(key: SharedKey, address: Address, isEncrypted: boolean): string {
  const scheme = isEncrypted ? 'rediss' : 'redis';
  return `${scheme}://${key.id}:${redisPassword(key.secret)}@${formatAddress(address)}`;
}

/** `redis.load_balancer` of the first node that has one. */
export function loadBalancerOf(reports: readonly ApplicationsReport[]): string | undefined {
  return reports.map(({ redisPorts }) => redisPorts?.loadBalancer).find((address) => address !== undefined);
}

/** What the URL for Redis clients names: the load balancer, or else the first node with a Redis port. */
export function redisEndpointOf(reports: readonly ApplicationsReport[]): ApplicationsReport['redis'] {
  const first = reports.find(({ redis }) => redis !== undefined)?.redis;
  return first && { ...first, ...parseAddress(loadBalancerOf(reports) ?? '') };
}

/** What to use instead, if that URL names one node of a cluster on several machines. */
export function singleNodeAdvice(application: string, { byNode, topology }: RegistryView): string | undefined {
  const reports = [...byNode.values()];
  const named = redisEndpointOf(reports);
  if (named === undefined || isLoopback(named.host) || loadBalancerOf(reports) !== undefined) return undefined;
  if (serversOf(topology.nodes).length === 1) return undefined;
  const sentinel = `memdb redis-url --app ${application} --sentinel`;
  const hasSentinel = reports.some(({ redisPorts }) => redisPorts?.sentinel !== undefined);
  const first = hasSentinel ? sentinel : `set redis.sentinel_listen, then run ${sentinel}`;
  return `REDIS_URL names only ${named.host}, and fails while that node is down. In production, use Sentinel (${first}), or name a load balancer in redis.load_balancer`;
}

/** The first atomic database. */
export const ATOMIC_DATABASE: number = PARTITIONED_DATABASES;
