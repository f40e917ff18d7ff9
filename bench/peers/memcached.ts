import { userInfo } from 'node:os';
import { type Children, freePort, SERVER_CORE, untilReady, versionOf } from '../children.js';
import type { Peer } from './peer.js';
import { redisCommand } from './redis-command.js';

export const MEMCACHED_INSTALL = 'apt-get install memcached';
/** More than any row stores: nothing is evicted. */
const MEMORY_MIB = 2048;
/** With its own default of 20 it leaves a connection before all of its pipelined requests are answered. */
const REQUESTS_PER_EVENT = 1024;

/** "memcached 1.6.18" shortened to the version, or undefined when memcached is not installed. */
export function memcachedVersion(): string | undefined {
  return versionOf('memcached', ['--version'])?.split(' ').pop();
}

/** A memcached on loopback, with one worker thread. */
export async function startMemcached(children: Children): Promise<Peer> {
  const port = await freePort();
  const args = ['--listen=127.0.0.1', `--port=${port}`, '--threads=1', `--memory-limit=${MEMORY_MIB}`];
  // It does not run as root unless it is told to.
  args.push(`--max-reqs-per-event=${REQUESTS_PER_EVENT}`, `--user=${userInfo().username}`);
  const child = children.start('memcached', 'memcached', args, { core: SERVER_CORE });
  await untilReady(child, () => answers(port));
  return { ports: [port], pids: [child.pid], stop: () => children.stop(child) };
}

async function answers(port: number): Promise<boolean> {
  try {
    return (await redisCommand(port, 'version\r\n', (reply) => reply.endsWith('\r\n'))).startsWith('VERSION');
  } catch {
    return false;
  }
}
