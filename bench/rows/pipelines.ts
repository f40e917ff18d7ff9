import { GENERATOR_CORE } from '../children.js';
import { type Context, profileFolder } from '../context.js';
import { startPipelines } from '../generators/generator-handle.js';
import { type Command, FRESH, repeat } from '../generators/load.js';
import { createApplication, primaryPortOf } from '../peers/application.js';
import { type MemdbOptions, type MemdbPeer, withMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import type { Side } from './rounds.js';

/** A third of them for each of three nodes. */
export const CLIENTS = 51;
export const ATOMIC_DATABASE = 16;

/** Three nodes with disks and default settings, of this checkout or another. `row` names the folder of their profiles. */
export function onThreeNodes<Result>(
  context: Context,
  row: string,
  checkout: string | undefined,
  use: (memdb: MemdbPeer) => Promise<Result>,
  more: Pick<MemdbOptions, 'setUp'> = {},
): Promise<Result> {
  const profileDirectory = profileFolder(context, checkout === undefined ? row : `${row}-other`);
  return withMemdb(context.children, { durability: 'sync', nodes: 3, checkout, profileDirectory, ...more }, use);
}

/** A generator of Redis commands whose connections are spread over all nodes. Beside a single node it has its own core. */
export async function pipelinesTo({ children }: Context, memdb: MemdbPeer, database = 0): Promise<Side> {
  const generator = startPipelines(children, memdb.pids.length === 1 ? GENERATOR_CORE : undefined, memdb.credentials);
  await generator.connect(memdb.redisPorts, CLIENTS);
  const side = { generator, pids: memdb.pids };
  if (database !== 0) await generator.ask({ kind: 'select', database });
  return side;
}

/** A generator in a new application, whose connections go where its Sentinel sends them. */
export async function pipelinesToApplication(
  { children }: Context,
  memdb: MemdbPeer,
  sentinelPort: number,
  checkout: string | undefined,
): Promise<Side> {
  const application = await createApplication(memdb, checkout);
  const { username, password } = new URL(application.redisUrl);
  const generator = startPipelines(children, undefined);
  const ports = [await primaryPortOf(application, sentinelPort)];
  await generator.ask({ kind: 'connect', ports, connections: CLIENTS, login: [username, password] });
  return { generator, pids: memdb.pids };
}

export async function pipelinesToValkey({ children }: Context, { ports, pids }: Peer): Promise<Side> {
  const generator = startPipelines(children, undefined);
  await generator.connect(ports, CLIENTS);
  return { generator, pids };
}

/** Sends the command once for each of the first `count` keys. */
export async function fillWith({ generator }: Side, count: number, command: Command, depth: number): Promise<void> {
  const load = repeat(FRESH, command);
  await generator.measure({ kind: 'load', load, depth, firstAction: 0, actions: count, serverPids: [] });
}
