import { AsyncLocalStorage } from 'node:async_hooks';
import { type Client, type CreateClientOptions, MemDbError } from '@memdb/client';
import { byteText, databaseKeyPrefix, textBytes } from '@memdb/protocol';
import { libraryClient } from '../../harness/simulator/actors/connections.js';
import { SimCluster, type SimClusterOptions } from '../../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../../harness/simulator/world/sim-world.js';

/** Runs a program with a client of simulated nodes. Its machine is called `client`. */
export async function withClient(
  options: Partial<SimClusterOptions>,
  program: (db: Client, cluster: SimCluster) => Promise<void>,
  clientOptions: Partial<CreateClientOptions> = {},
): Promise<void> {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 3, partitions: 4, ...options });
  cluster.start();
  cluster.awaitReady();
  const run = async (): Promise<void> => {
    const db = await clientOn(cluster, 'client', clientOptions);
    await program(db, cluster);
    await db.close();
  };
  await world.settle(run(), world.nowMs + 600_000);
  if (cluster.fatal.size !== 0) throw new Error(cluster.fatalTexts().join('\n'));
}

/** A connected client on a machine of its own. */
export async function clientOn(
  cluster: SimCluster,
  machine: string,
  options: Partial<CreateClientOptions> = {},
): Promise<Client> {
  const db = libraryClient(cluster, cluster.world.createPorts(machine), options);
  await db.ready();
  return db;
}

/** "code outcome: message" of a call that must fail. */
export async function failureOf(call: Promise<unknown>): Promise<string> {
  const error = await call.catch((thrown) => thrown);
  return error instanceof MemDbError ? `${error.code} ${error.outcome}: ${error.message}` : `no MemDbError: ${error}`;
}

export function pass({ world }: SimCluster, ms: number): Promise<void> {
  return new Promise((resolve) => world.at(world.nowMs + ms, resolve));
}

/** Cuts a machine off from all nodes. With `oneWay` its requests still arrive. */
export function cutOff({ world, names }: SimCluster, machine: string, oneWay = false): void {
  for (const node of names) world.cut(node, machine, { oneWay });
}

/** The name of the node that drives the rounds of a key, of a space, or of an atomic database. */
export async function proposerOf(db: Client, cluster: SimCluster, key: string | number): Promise<string> {
  const { owners } = await db.explain(typeof key === 'number' ? databaseKeyPrefix(key) : key);
  return cluster.nameOf(owners[0].node) as string;
}

/** The reply to a Redis command in an atomic database, in RESP. */
export async function commandIn(db: Client, database: number, ...words: string[]): Promise<string> {
  const { replies } = await db.relayCommands(databaseKeyPrefix(database), [words.map(textBytes)], true);
  return byteText(replies[0]);
}

/** Runs `work` as another task of the program would, although a transaction's function calls it. */
export const asOtherTask: <Result>(work: () => Result) => Result = AsyncLocalStorage.snapshot();

/** A client that reaches only this node, which so coordinates its calls. */
export function clientAt(cluster: SimCluster, node: string, machine = `at-${node}`): Promise<Client> {
  for (const other of cluster.names) if (other !== node) cluster.world.cut(machine, other);
  return clientOn(cluster, machine, { timeoutMs: 20_000 });
}

/** Leaves these nodes no room on their disks. */
export async function fillDisks(cluster: SimCluster, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const disk = cluster.world.disk(name);
    disk.behaviour.capacityBytes = disk.usedBytes();
  }
  for (const name of names) {
    const db = await clientAt(cluster, name, `filler-${name}`);
    for (const bytes of [2000, 1])
      for (let at = 0; cluster.node(name).store?.admission(bytes === 1 ? 50 : 5000, 0) !== 'disk-full'; at++)
        await db.set(`filler ${name} ${bytes} ${at}`, 'f'.repeat(bytes), { consistency: 'one' }).catch(() => {});
    await db.close();
  }
}
