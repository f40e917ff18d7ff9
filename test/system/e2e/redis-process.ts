import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { startServer, temporaryDirectory } from './memdb-process.js';
import type { Teardown } from './teardown.js';

/** `REDIS_SERVER` can name any compatible server. */
export const PROGRAM: string = process.env.REDIS_SERVER ?? 'redis-server';

/** Whether `redis-server` is installed, in this version or a later one. */
export function hasRedis(version: number): boolean {
  const { stdout } = spawnSync(PROGRAM, ['--version'], { encoding: 'utf8' });
  return Number(/v=(\d+)/.exec(stdout ?? '')?.[1] ?? 0) >= version;
}

/** Why Redis cannot run on this machine; undefined if it can. */
export function whyNoRedis(): string | undefined {
  return hasRedis(1) ? undefined : `${PROGRAM} is not installed`;
}

/** Starts a Redis on loopback that writes no data to disk. Resolves with a connection once it answers; both end with the test. */
export async function startRedis(
  t: Teardown,
  port: number,
  words: readonly string[] = [],
  password?: string,
): Promise<Redis> {
  const secret = password === undefined ? [] : ['--requirepass', password];
  const place = ['--port', `${port}`, '--bind', '127.0.0.1', '--save', '', '--dir', temporaryDirectory(t)];
  startServer(t, [PROGRAM, ...place, ...secret, ...words]);
  const redis = new Redis({
    port,
    ...(password === undefined ? {} : { password }),
    retryStrategy: () => 50,
    maxRetriesPerRequest: null,
  });
  redis.on('error', () => {});
  t.teardown(() => redis.disconnect());
  await redis.ping();
  return redis;
}

/** Starts a Redis without persistence, and returns the path of its socket. It ends with the test. */
export async function startRedisOnSocket(t: Teardown, password: string): Promise<string> {
  const path = join(temporaryDirectory(t), 'redis.sock');
  const words = ['--port', '0', '--unixsocket', path, '--save', '', '--databases', '256', '--requirepass', password];
  // SORT ALPHA follows the locale.
  await startServer(t, [PROGRAM, ...words], { environment: { LC_ALL: 'C' } }).printed(/ready to accept/i);
  return path;
}
