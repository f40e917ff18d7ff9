import { spawn, spawnSync } from 'node:child_process';
import { Redis } from 'ioredis';
import { temporaryDirectory } from './memdb-process.js';
import type { Teardown } from './teardown.js';

/** `REDIS_SERVER` can name any compatible server. */
export const PROGRAM: string = process.env.REDIS_SERVER ?? 'redis-server';

/** Whether `redis-server` is installed, in this version or a later one. */
export function hasRedis(version: number): boolean {
  const { stdout } = spawnSync(PROGRAM, ['--version'], { encoding: 'utf8' });
  return Number(/v=(\d+)/.exec(stdout ?? '')?.[1] ?? 0) >= version;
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
  const server = spawn(PROGRAM, [...place, ...secret, ...words], { stdio: 'ignore' });
  t.teardown(() => void server.kill('SIGKILL'));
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
