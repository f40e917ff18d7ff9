import { Redis } from 'ioredis';
import { redisPassword } from '../generators/redis-opening.js';
import type { MemdbPeer } from './memdb.js';

/** A Redis client of one node. It neither reconnects nor retries, so a lost connection fails its commands. */
export async function redisClientOf({ redisPorts, credentials }: MemdbPeer, node: number): Promise<Redis> {
  const password = redisPassword(credentials);
  const redis = new Redis({
    host: '127.0.0.1',
    port: redisPorts[node],
    password,
    lazyConnect: true,
    retryStrategy: () => null,
  });
  await redis.connect();
  return redis;
}
