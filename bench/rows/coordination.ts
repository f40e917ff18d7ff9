import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@memdb/client';
import { databaseKeyPrefix } from '@memdb/protocol';
import { type Context, type Part, partOfLoads } from '../context.js';
import { BANK_DATABASE, LOCK_NAME } from '../generators/coordination-libraries.js';
import { startCoordination } from '../generators/generator-handle.js';
import { startEtcd } from '../peers/etcd.js';
import { type MemdbPeer, memdbMetric } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { onThreeNodes } from './pipelines.js';
import { alternate, fill, type Side } from './rounds.js';
import { atLeast, rowOfFigures, rowOfRounds } from './row.js';

interface Load {
  readonly name: 'transfers' | 'hand-overs';
  readonly callers: number;
  readonly clients: number;
  readonly accounts: number;
  /** The stored key that all its operations go to. */
  readonly key: string | Uint8Array;
}

const TRANSFERS: Load = {
  name: 'transfers',
  callers: 64,
  clients: 1,
  accounts: 1000,
  key: databaseKeyPrefix(BANK_DATABASE),
};
const HAND_OVERS: Load = { name: 'hand-overs', callers: 8, clients: 8, accounts: 0, key: LOCK_NAME };
const WARM_SECONDS = 10;
/** The node is killed after a second of this load. */
const KILL_SECONDS = 12;

export const coordination: Part = {
  ...partOfLoads("transactions and locks of the TypeScript client, beside etcd's with the package etcd3", {
    transfers: (context) => measure(context, TRANSFERS),
    'hand-overs': (context) => measure(context, HAND_OVERS),
  }),
  takesOther: false,
};

async function measure(context: Context, load: Load): Promise<void> {
  const { children, options, rows, notes } = context;
  const sideOf = async (library: 'memdb' | 'etcd3', url: string, { pids }: Peer): Promise<Side> => {
    const generator = startCoordination(children, library, load.name, url);
    await generator.connect([], load.clients);
    return { generator, pids };
  };
  const etcd = await startEtcd(children);
  await onThreeNodes(context, load.name, undefined, async (nodes) => {
    const hosts = etcd.ports.map((port) => `127.0.0.1:${port}`).join(',');
    const sides = [await sideOf('memdb', nodes.url, nodes), await sideOf('etcd3', hosts, etcd)];
    await fill(sides, 0, load.accounts);
    const [memdb, peer] = await alternate(context, sides, load.callers, options.warmSeconds ?? WARM_SECONDS);
    rows.push(rowOfRounds(`${load.name}, ${load.callers} callers`, 'etcd3', { memdb, peer }, atLeast(2)));
    const ours = await killAmidLoad(sides[0], load, await proposerOf(nodes, load.key));
    await sides[0].generator.stop();
    const theirs = await killAmidLoad(sides[1], load, await leaderOf(etcd));
    await sides[1].generator.stop();
    rows.push(rowOfFigures(`${load.name}, longest pause at a kill`, 'seconds', 'etcd3', ours.pause, theirs.pause));
    notes.push(`${load.name} that failed at the kill: ${ours.errors} of MemDB, ${theirs.errors} of etcd`);
  });
  await etcd.stop();
}

async function killAmidLoad(
  { generator }: Side,
  { callers }: Load,
  pid: number,
): Promise<{ readonly pause: number; readonly errors: number }> {
  const loaded = generator.ask({ kind: 'closed', depth: callers, seconds: KILL_SECONDS, serverPids: [] });
  await sleep(1000);
  process.kill(pid, 'SIGKILL');
  const result = await loaded;
  if (result?.mismatches !== 0) throw new Error('the total has changed, or the lock had two holders');
  return { pause: (result.latenciesMs?.[0] ?? Number.NaN) / 1000, errors: result.errors };
}

/** The process of the key's first replica, which drives its rounds. */
async function proposerOf({ url, ports, pids }: MemdbPeer, key: Load['key']): Promise<number> {
  const db = await connect(url);
  const [first] = (await db.explain(key)).owners;
  const node = db.topology?.nodes.find(({ number }) => number === first.node);
  await db.close();
  return pids[ports.findIndex((port) => node?.address.endsWith(`:${port}`))];
}

async function leaderOf({ ports, pids }: Peer): Promise<number> {
  const leads = await Promise.all(ports.map((port) => memdbMetric(port, 'etcd_server_is_leader')));
  return pids[leads.indexOf(1)];
}
