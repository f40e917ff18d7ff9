import { type Context, skip } from '../context.js';
import { ETCD_INSTALL, etcdVersion, startEtcd } from '../peers/etcd.js';
import { type MemdbPeer, startMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import type { Side } from './rounds.js';

/**
 * The engine's compiler works for about ten seconds of CPU time in each of the three nodes, beside the load and on the same cores.
 * Rounds that begin earlier measure the compiler.
 */
const COMPILED_SECONDS = 30;

/** Measures three durable nodes beside three etcd members. Nothing is pinned: all share the machine's cores. */
export async function besideEtcd(
  context: Context,
  measure: (memdb: MemdbPeer, etcd: Peer) => Promise<void>,
): Promise<void> {
  if (etcdVersion() === undefined) {
    skip(context, 'etcd', ETCD_INSTALL);
    return;
  }
  const { children, options } = context;
  const { profileDirectory } = options;
  const memdb = await startMemdb(children, { durability: 'sync', nodes: 3, profileDirectory });
  const etcd = await startEtcd(children);
  await measure(memdb, etcd);
  await memdb.stop();
  await etcd.stop();
}

/** Loads the nodes until their code is compiled: once, before the first row. */
export async function untilCompiled({ generator, pids }: Side, depth: number): Promise<void> {
  await generator.measure({ kind: 'closed', depth, seconds: COMPILED_SECONDS, serverPids: pids });
}
