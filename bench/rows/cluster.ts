import type { Context } from '../context.js';
import { startGenerator } from '../generators/generator-handle.js';
import type { MemdbPeer } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { startStub } from '../peers/stub.js';
import { besideEtcd, untilCompiled } from './beside-etcd.js';
import { closedRounds, prepare, type Side } from './rounds.js';
import { rowOfRounds } from './row.js';
import { TARGETS } from './targets.js';

const KEYS = 100_000;
const MANY_CLIENTS = 300;

interface Load {
  readonly connections: number;
  /** Requests that each connection to MemDB keeps outstanding; a client of etcd has one. */
  readonly depth: 1 | 64;
}

const LOADS: readonly Load[] = [
  { connections: 51, depth: 64 },
  { connections: 51, depth: 1 },
  { connections: MANY_CLIENTS, depth: 1 },
];

/** Durable quorum SET on three nodes, beside three etcd members. */
export async function clusterRows(context: Context): Promise<void> {
  await besideEtcd(context, async (memdb, etcd) => {
    for (const load of LOADS) await clusterRow(context, memdb, etcd, load);
    await noteCeiling(context, etcd);
  });
}

async function clusterRow(context: Context, memdb: MemdbPeer, etcd: Peer, load: Load): Promise<void> {
  const { connections, depth } = load;
  const title = `quorum SET, 3 nodes, ${connections} clients, depth ${depth}`;
  context.progress(title);
  const { children } = context;
  const ours: Side = { generator: startGenerator(children, 'memdb', undefined, memdb.credentials), pids: memdb.pids };
  const theirs: Side = { generator: startGenerator(children, 'etcd', undefined), pids: etcd.pids };
  await ours.generator.connect(memdb.ports, connections);
  await theirs.generator.connect(etcd.ports, connections);
  await prepare([ours, theirs], 'set', KEYS);
  if (load === LOADS[0]) await untilCompiled(ours, depth);
  const rounds = await closedRounds(context, ours, theirs, depth, 1);
  context.rows.push(rowOfRounds(title, 'etcd', rounds, depth === 64 ? TARGETS.clusterDepth64 : TARGETS.clusterDepth1));
  for (const side of [ours, theirs]) await side.generator.stop();
}

/** What one process reaches beside etcd that answers at once, with no log and no copies: the sockets of the clients alone. */
async function noteCeiling(context: Context, etcd: Peer): Promise<void> {
  const title = `a responder that does no work, ${MANY_CLIENTS} clients, depth 1`;
  context.progress(title);
  const { children } = context;
  const stub = await startStub(children, 'memdb', 'set');
  const ours: Side = { generator: startGenerator(children, 'memdb', undefined), pids: stub.pids };
  const theirs: Side = { generator: startGenerator(children, 'etcd', undefined), pids: etcd.pids };
  await ours.generator.connect(stub.ports, MANY_CLIENTS);
  await theirs.generator.connect(etcd.ports, MANY_CLIENTS);
  await prepare([ours, theirs], 'set', KEYS);
  const { memdb: rate, ratio } = rowOfRounds(title, 'etcd', await closedRounds(context, ours, theirs, 1), {});
  context.notes.push(
    `${title}: ${Math.round(rate.median).toLocaleString('en')} ops/s, ${ratio.median.toFixed(1)} × etcd`,
  );
  for (const side of [ours, theirs]) await side.generator.stop();
  await stub.stop();
}
