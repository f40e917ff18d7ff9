import { spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { temporaryDirectory } from '../../system/e2e/memdb-process.js';
import type { Teardown } from '../../system/e2e/teardown.js';

/** `REDIS_SERVER` can name any compatible server. The default is the installed Redis. */
const PROGRAM = process.env.REDIS_SERVER ?? 'redis-server';

/** Why Redis cannot run on this machine; undefined if it can. */
export function whyNoRedis(): string | undefined {
  return spawnSync(PROGRAM, ['--version']).status === 0 ? undefined : `${PROGRAM} is not installed`;
}

/** Starts a Redis without persistence, and returns the path of its socket. It ends with the test. */
export async function startRedis(t: Teardown, password: string): Promise<string> {
  const path = join(temporaryDirectory(t), 'redis.sock');
  const words = ['--port', '0', '--unixsocket', path, '--save', '', '--databases', '256', '--requirepass', password];
  // SORT ALPHA follows the locale.
  const server = spawn(PROGRAM, words, { stdio: ['ignore', 'pipe', 'inherit'], env: { ...process.env, LC_ALL: 'C' } });
  t.teardown(() => {
    server.kill('SIGKILL');
  });
  let said = '';
  for await (const chunk of server.stdout) {
    said += chunk;
    if (/ready to accept/i.test(said)) return path;
  }
  throw new Error(`${PROGRAM} did not start: ${said}`);
}
