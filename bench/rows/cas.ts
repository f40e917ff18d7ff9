import type { Context } from '../context.js';
import { startEtcdAdder, startGenerator } from '../generators/generator-handle.js';
import { COUNTER_NAME } from '../generators/memdb-serial-wire.js';
import type { Operation } from '../generators/request-pool.js';
import type { MemdbPeer } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { besideEtcd, untilCompiled } from './beside-etcd.js';
import { placementOf, portOfCounter } from './placement.js';
import { closedRounds, SEED, type Side } from './rounds.js';
import { rowOfRounds, type Targets } from './row.js';
import { TARGETS } from './targets.js';

/** The keys that the clients compare and set again and again. */
export const SERIAL_KEYS = 3000;
const CLIENTS = 51;
const ADDERS = 50;
/** Each row has some code of its own, which a few thousand rounds a second bring to the compiler late. */
const WARM_SECONDS = 10;

/** Consensus on three nodes, beside three etcd members. */
export async function casRows(context: Context): Promise<void> {
  await besideEtcd(context, async (memdb, etcd) => {
    const known = 'CAS, 3 nodes, 51 clients, distinct keys; etcd puts';
    await casRow(context, memdb, etcd, 'cas', known, TARGETS.casDistinct);
    const fresh = 'CAS, 3 nodes, 51 clients, keys never touched before; etcd puts';
    await casRow(context, memdb, etcd, 'create', fresh, TARGETS.casFresh);
    await addRow(context, memdb, etcd);
  });
}

async function casRow(
  context: Context,
  memdb: MemdbPeer,
  etcd: Peer,
  operation: Operation,
  title: string,
  targets: Targets,
): Promise<void> {
  context.progress(title);
  const { children } = context;
  const placement = await placementOf(memdb);
  const ours = await loadOf(context, memdb, memdb.ports, CLIENTS);
  const theirs: Side = { generator: startGenerator(children, 'etcd', undefined), pids: etcd.pids };
  await theirs.generator.connect(etcd.ports, CLIENTS);
  if (operation === 'cas') {
    const filler = startGenerator(children, 'memdb', undefined, memdb.credentials);
    await filler.connect(memdb.ports, CLIENTS);
    await filler.ask({ kind: 'fill', first: 0, count: SERIAL_KEYS, depth: 1 });
    await filler.stop();
  }
  await ours.generator.ask({ kind: 'prepare', operation, keyCount: SERIAL_KEYS, seed: SEED, placement });
  await theirs.generator.ask({ kind: 'prepare', operation: 'set', keyCount: SERIAL_KEYS, seed: SEED });
  if (operation === 'cas') await untilCompiled(ours, 1);
  const rounds = await closedRounds(context, ours, theirs, 1, 1, WARM_SECONDS);
  context.rows.push(rowOfRounds(title, 'etcd', rounds, targets));
  for (const side of [ours, theirs]) await side.generator.stop();
}

async function addRow(context: Context, memdb: MemdbPeer, etcd: Peer): Promise<void> {
  const title = 'serial adds to one counter, 3 nodes, 50 clients; etcd compare-and-swap loop';
  context.progress(title);
  // All clients ask the first replica of the counter.
  const ours = await loadOf(context, memdb, [portOfCounter(await placementOf(memdb), COUNTER_NAME)], ADDERS);
  const theirs: Side = { generator: startEtcdAdder(context.children), pids: etcd.pids };
  await theirs.generator.connect(etcd.ports, ADDERS);
  await ours.generator.ask({ kind: 'prepare', operation: 'add', keyCount: 1, seed: 1 });
  const rounds = await closedRounds(context, ours, theirs, 1, 1, WARM_SECONDS);
  context.rows.push(rowOfRounds(title, 'etcd', rounds, TARGETS.serialAdds));
  for (const side of [ours, theirs]) await side.generator.stop();
}

async function loadOf(
  context: Context,
  memdb: MemdbPeer,
  ports: readonly number[],
  connections: number,
): Promise<Side> {
  const generator = startGenerator(context.children, 'memdb-serial', undefined, memdb.credentials);
  await generator.connect(ports, connections);
  return { generator, pids: memdb.pids };
}
