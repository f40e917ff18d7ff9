import { rmSync } from 'node:fs';
import { type Children, freePort, SERVER_CORE, versionOf } from '../children.js';
import { SLOTS } from '../generators/key-space.js';
import type { Child } from '../servers/child.js';
import type { Peer } from './peer.js';
import { redisAnswers, redisCommand } from './redis-command.js';

/** Memory only, or an append-only file with fdatasync before each reply. */
type Persistence = 'none' | 'always';

export interface ValkeyPeer extends Peer {
  readonly directory: string;
  /** Starts the stopped server again; does not wait. */
  launch(): Child;
}

/** Undefined when Valkey is not installed. */
export function valkeyVersion(): string | undefined {
  return versionOf('valkey-server', ['--version'])?.replace(/.*v=(\S+).*/, '$1');
}

export function requireValkey(): void {
  if (valkeyVersion() === undefined)
    throw new Error('valkey-server is not on the PATH: conda install -c conda-forge valkey-server');
}

/** One server on loopback with a directory of its own, pinned to the servers' core. */
export async function startValkey(children: Children, persistence: Persistence): Promise<ValkeyPeer> {
  requireValkey();
  const [port, directory] = [await freePort(), children.makeDirectory('valkey-server')];
  const launch = (): Child =>
    children.start('valkey-server', 'valkey-server', argumentsFor(persistence, directory, port), { core: SERVER_CORE });
  const child = launch();
  await child.untilReady(() => redisAnswers(port));
  return { ports: [port], pids: [child.pid], directory, launch, stop: () => children.stop(child) };
}

/**
 * A primary with two replicas, all with `appendfsync always`; its port is the primary's. Not pinned: the three share all cores, as
 * MemDB's three nodes do. Stopping it removes its files.
 */
export async function startReplicatedValkey(children: Children): Promise<Peer> {
  requireValkey();
  const ports: number[] = [];
  const directories: string[] = [];
  const servers: Child[] = [];
  for (let index = 0; index < 3; index++) {
    ports.push(await freePort());
    directories.push(children.makeDirectory('valkey-server'));
    const role = index === 0 ? ['--repl-diskless-sync-delay', '0'] : ['--replicaof', '127.0.0.1', String(ports[0])];
    const args = [...argumentsFor('always', directories[index], ports[index]), ...role];
    servers.push(children.start('valkey-server', 'valkey-server', args));
    await servers[index].untilReady(() => redisAnswers(ports[index]));
  }
  await servers[0].untilReady(() => bothReplicasSync(ports[0]));
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => children.stop(server)));
    for (const directory of directories) rmSync(directory, { recursive: true });
  };
  const loggedBytes = async (): Promise<number> => {
    const info = await redisCommand(ports[0], 'INFO persistence\r\n', (reply) => reply.endsWith('\r\n\r\n'));
    return Number(/aof_current_size:(\d+)/.exec(info)?.[1]);
  };
  return { ports: [ports[0]], pids: servers.map(({ pid }) => pid), loggedBytes, stop };
}

/** A Valkey Cluster whose shards are as durable as that. Its ports are those of the primaries, which have equal ranges of slots. */
export async function startValkeyCluster(children: Children, shards: number): Promise<Peer> {
  requireValkey();
  const servers: { child: Child; port: number; bus: number; directory: string }[] = [];
  const ask = (port: number, words: string): Promise<string> =>
    redisCommand(port, `CLUSTER ${words}\r\n`, (reply) => reply.endsWith('\r\n'));
  while (servers.length < 3 * shards) {
    const [port, bus, directory] = [await freePort(), await freePort(), children.makeDirectory('valkey-server')];
    // The timeouts outlast a freeze.
    const cluster = `--cluster-enabled yes --cluster-port ${bus} --cluster-node-timeout 3600000 --repl-timeout 3600 --repl-diskless-sync-delay 0`;
    const child = children.start('valkey-server', 'valkey-server', [
      ...argumentsFor('always', directory, port),
      ...cluster.split(' '),
    ]);
    await child.untilReady(() => redisAnswers(port));
    const [from, to] = [servers.length, servers.length + 1].map((shard) => Math.ceil((shard * SLOTS) / shards));
    if (servers.length < shards) await ask(port, `ADDSLOTSRANGE ${from} ${to - 1}`);
    for (const other of servers) await ask(port, `MEET 127.0.0.1 ${other.port} ${other.bus}`);
    servers.push({ child, port, bus, directory });
  }
  const primaries = servers.slice(0, shards);
  for (const [at, { child, port }] of servers.slice(shards).entries()) {
    const [, id] = (await ask(primaries[at % shards].port, 'MYID')).split('\r\n');
    await child.untilReady(async () => (await ask(port, `REPLICATE ${id}`)) === '+OK\r\n');
  }
  for (const { child, port } of primaries) {
    await child.untilReady(async () => (await ask(port, 'INFO')).includes('cluster_state:ok'));
    const info = (): Promise<string> =>
      redisCommand(port, 'INFO replication\r\n', (reply) => reply.endsWith('\r\n\r\n'));
    await child.untilReady(async () => (await info()).match(/state=online/g)?.length === 2);
  }
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map(({ child }) => children.stop(child)));
    for (const { directory } of servers) rmSync(directory, { recursive: true });
  };
  return { ports: primaries.map(({ port }) => port), pids: servers.map(({ child }) => child.pid), stop };
}

async function bothReplicasSync(port: number): Promise<boolean> {
  const isWhole = (reply: string): boolean => /(^-.*|:\d+\r\n:\d+)\r\n/m.test(reply);
  return (await redisCommand(port, 'SET ready 1\r\nWAITAOF 1 2 5000\r\n', isWhole)).endsWith(':1\r\n:2\r\n');
}

function argumentsFor(persistence: Persistence, directory: string, port: number): string[] {
  const appendOnly =
    persistence === 'none'
      ? ['--appendonly', 'no']
      : // Never rewritten: what is measured is the log of the writes, on both sides.
        ['--appendonly', 'yes', '--appendfsync', persistence, '--auto-aof-rewrite-percentage', '0'];
  return ['--bind', '127.0.0.1', '--port', String(port), '--save', '', '--dir', directory, ...appendOnly];
}

/** `used_memory` of INFO: what Valkey has allocated for its data, in bytes. */
export async function valkeyUsedMemory(port: number): Promise<number> {
  const info = await redisCommand(port, 'INFO memory\r\n', (reply) => reply.includes('used_memory_dataset:'));
  return Number(/used_memory:(\d+)/.exec(info)?.[1] ?? Number.NaN);
}
