import { type Children, freePort, SERVER_CORE, untilReady, versionOf } from '../children.js';
import type { Peer } from './peer.js';
import { redisAnswers, redisCommand } from './redis-command.js';

export type RedisPersistence =
  /** Memory only. */
  | 'none'
  /** Append-only file, fdatasync before each reply. */
  | 'always'
  /** Append-only file, synced once a second. */
  | 'everysec';

export const REDIS_INSTALL = 'apt-get install redis-server';
export const VALKEY_INSTALL = 'conda install -c conda-forge valkey-server, and put it on the PATH';

/** Valkey takes the options of Redis, and answers as it does. */
type Program = 'redis-server' | 'valkey-server';

/** "Redis server v=7.0.15 …" shortened to the version, or undefined when Redis is not installed. */
export function redisVersion(): string | undefined {
  return versionOfProgram('redis-server');
}

export function valkeyVersion(): string | undefined {
  return versionOfProgram('valkey-server');
}

function versionOfProgram(program: Program): string | undefined {
  const line = versionOf(program, ['--version']);
  return line === undefined ? undefined : (/v=(\S+)/.exec(line)?.[1] ?? line);
}

/** A Redis server on loopback with a directory of its own. */
export async function startRedis(children: Children, persistence: RedisPersistence): Promise<Peer> {
  return await start(children, persistence, 'redis-server');
}

export async function startValkey(children: Children, persistence: RedisPersistence): Promise<Peer> {
  return await start(children, persistence, 'valkey-server');
}

async function start(children: Children, persistence: RedisPersistence, program: Program): Promise<Peer> {
  const port = await freePort();
  const child = launchRedis(children, persistence, children.makeDirectory(program), port, program);
  await untilReady(child, () => redisAnswers(port));
  return { ports: [port], pids: [child.pid], stop: () => children.stop(child) };
}

/** Starts the process only; the restart row does its own waiting. */
export function launchRedis(
  children: Children,
  persistence: RedisPersistence,
  directory: string,
  port: number,
  program: Program = 'redis-server',
): ReturnType<Children['start']> {
  const appendOnly =
    persistence === 'none'
      ? ['--appendonly', 'no']
      : // Never rewritten: what is measured is the log of the writes, on both sides.
        ['--appendonly', 'yes', '--appendfsync', persistence, '--auto-aof-rewrite-percentage', '0'];
  const args = ['--bind', '127.0.0.1', '--port', String(port), '--save', '', '--dir', directory, ...appendOnly];
  return children.start(program, program, args, { core: SERVER_CORE });
}

/** `used_memory` of INFO: what Redis has allocated for its data, in bytes. */
export async function redisUsedMemory(port: number): Promise<number> {
  const info = await redisCommand(port, 'INFO memory\r\n', (reply) => reply.includes('used_memory_dataset:'));
  return Number(/used_memory:(\d+)/.exec(info)?.[1] ?? Number.NaN);
}
