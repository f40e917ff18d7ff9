import { connect } from '@memdb/client';
import type { Context, Part } from '../context.js';
import { type GeneratorHandle, startGenerator } from '../generators/generator-handle.js';
import type { Placement } from '../generators/jobs.js';
import { startEtcd } from '../peers/etcd.js';
import type { MemdbPeer } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { CLIENTS, onThreeNodes } from './pipelines.js';
import { alternate, closedLoop, fill, prepare, SEED, type Side, WARM_SECONDS } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';

/** The keys that the clients compare and set again and again. */
const SERIAL_KEYS = 3000;
/** The engine's compiler works beside the load, on the same cores. Rounds that begin earlier measure the compiler. */
const COMPILED_SECONDS = 30;

export const cas: Part = {
  about: 'compare-and-set on three nodes, beside the plain puts of three members of etcd',
  measure: casRow,
};

async function casRow(context: Context): Promise<void> {
  const { children, options } = context;
  const { warmSeconds = COMPILED_SECONDS } = options;
  const connected = async (generator: GeneratorHandle, { ports, pids }: Peer): Promise<Side> => {
    await generator.connect(ports, CLIENTS);
    return { generator, pids };
  };
  const etcd = await startEtcd(children);
  await onThreeNodes(context, 'cas', undefined, async (nodes) => {
    const filler = await connected(startGenerator(children, 'memdb', undefined, nodes.credentials), nodes);
    const ours = await connected(startGenerator(children, 'memdb-serial', undefined, nodes.credentials), nodes);
    const theirs = await connected(startGenerator(children, 'etcd', undefined), etcd);
    await fill([filler], 0, SERIAL_KEYS, 1);
    const placement = await placementOf(nodes);
    await ours.generator.ask({ kind: 'prepare', operation: 'cas', keyCount: SERIAL_KEYS, seed: SEED, placement });
    await prepare([theirs], 'set', SERIAL_KEYS);
    await closedLoop(ours, 1, warmSeconds);
    const [memdb, peer] = await alternate(context, [ours, theirs], 1, Math.min(warmSeconds, WARM_SECONDS));
    context.rows.push(rowOfRounds('cas of distinct keys', 'puts of etcd', { memdb, peer }, atLeast(4)));
    for (const { generator } of [filler, ours, theirs]) await generator.stop();
  });
  await etcd.stop();
}

/** Where the client library would send requests: the generator does the same. */
async function placementOf({ url }: MemdbPeer): Promise<Placement> {
  const db = await connect(url);
  const { hashSeed, nodes, owners, partitions, replicas } = await db.admin.topology();
  await db.close();
  const portOf = new Map(nodes.map(({ number, address }) => [number, Number(address.split(':').pop())]));
  const ports = Array.from({ length: partitions }, (_, partition) => portOf.get(owners[partition * replicas]) ?? 0);
  return { hashSeed, ports };
}
