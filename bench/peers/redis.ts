import { rmSync } from 'node:fs';
import { type Child, type Children, freePort, SERVER_CORE, untilReady, versionOf } from '../children.js';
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

/**
 * A primary with two replicas, all with `appendfsync always`; its port is the primary's. Not pinned: the three share all cores, as
 * MemDB's three nodes do. Stopping it removes its files.
 */
export async function startReplicatedValkey(children: Children): Promise<Peer> {
  const ports: number[] = [];
  const directories: string[] = [];
  const servers: Child[] = [];
  for (let index = 0; index < 3; index++) {
    ports.push(await freePort());
    directories.push(children.makeDirectory('valkey-server'));
    const role = index === 0 ? ['--repl-diskless-sync-delay', '0'] : ['--replicaof', '127.0.0.1', String(ports[0])];
    const args = [...argumentsFor('always', directories[index], ports[index]), ...role];
    servers.push(children.start('valkey-server', 'valkey-server', args));
    await untilReady(servers[index], () => redisAnswers(ports[index]));
  }
  await untilReady(servers[0], () => bothReplicasSync(ports[0]));
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => children.stop(server)));
    for (const directory of directories) rmSync(directory, { recursive: true });
  };
  return { ports: [ports[0]], pids: servers.map(({ pid }) => pid), stop };
}

async function bothReplicasSync(port: number): Promise<boolean> {
  const isWhole = (reply: string): boolean => /(^-.*|:\d+\r\n:\d+)\r\n/m.test(reply);
  return (await redisCommand(port, 'SET ready 1\r\nWAITAOF 1 2 200\r\n', isWhole)).endsWith(':1\r\n:2\r\n');
}

/** Starts the process only; the restart row does its own waiting. */
export function launchRedis(
  children: Children,
  persistence: RedisPersistence,
  directory: string,
  port: number,
  program: Program = 'redis-server',
): Child {
  return children.start(program, program, argumentsFor(persistence, directory, port), { core: SERVER_CORE });
}

function argumentsFor(persistence: RedisPersistence, directory: string, port: number): string[] {
  const appendOnly =
    persistence === 'none'
      ? ['--appendonly', 'no']
      : // Never rewritten: what is measured is the log of the writes, on both sides.
        ['--appendonly', 'yes', '--appendfsync', persistence, '--auto-aof-rewrite-percentage', '0'];
  return ['--bind', '127.0.0.1', '--port', String(port), '--save', '', '--dir', directory, ...appendOnly];
}

/** `used_memory` of INFO: what Redis has allocated for its data, in bytes. */
export async function redisUsedMemory(port: number): Promise<number> {
  const info = await redisCommand(port, 'INFO memory\r\n', (reply) => reply.includes('used_memory_dataset:'));
  return Number(/used_memory:(\d+)/.exec(info)?.[1] ?? Number.NaN);
}
