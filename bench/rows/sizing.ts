import { type Child, untilReady } from '../children.js';
import { type Context, type Part, profileFolder } from '../context.js';
import { keyText } from '../generators/key-space.js';
import { repeat } from '../generators/load.js';
import { redisPassword } from '../generators/redis-opening.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { redisCommand } from '../peers/redis-command.js';
import { startValkey, valkeyUsedMemory } from '../peers/valkey.js';
import { spread } from '../statistics.js';
import { diskBytes, residentBytes } from '../usage.js';
import { ATOMIC_DATABASE, fillWith, pipelinesTo, pipelinesToValkey } from './pipelines.js';
import { inRounds, type Side } from './rounds.js';
import { rowOfFigures } from './row.js';
import { PLAIN_SET } from './workload-loads.js';

const DEPTH = 64;
const MEASURES = ['accounted', 'resident', 'disk'];
/** How often memory and disk are looked at while the keys are overwritten. */
const SAMPLES = 10;
const POLL_MS = 5;

export const sizing: Part = {
  about: 'memory and disk for each key, and the time of a restart, on one node',
  measure: sizingRows,
};

interface Server extends Peer {
  readonly directory: string;
  /** The commands before a connection's first. */
  readonly opening: string;
  accountedBytes(): Promise<number>;
  launch(): Child;
}

interface Footprint {
  /** Bytes for each key, in the order of `MEASURES`. */
  readonly stored: readonly number[];
  /** Their peaks during as many random writes as there are keys. */
  readonly overwritten: readonly number[];
  /** Before the first key; a node has allocated files by then. */
  readonly emptyMib: readonly number[];
  readonly restartSeconds: number;
}

async function sizingRows(context: Context): Promise<void> {
  const { children, rows } = context;
  const valkey = await startValkey(children, 'always');
  const theirs = await footprintOf(context, await pipelinesToValkey(context, valkey), {
    ...valkey,
    opening: '',
    accountedBytes: () => valkeyUsedMemory(valkey.ports[0]),
  });
  for (const database of [0, ATOMIC_DATABASE]) {
    const title = `database ${database}`;
    context.progress(`sizing of ${title}`);
    const options = {
      durability: 'sync',
      nodes: 1,
      profileDirectory: profileFolder(context, `sizing-${database}`),
    } as const;
    const ours = await withMemdb(children, options, async (memdb) =>
      footprintOf(context, await pipelinesTo(context, memdb, database), {
        ...memdb,
        ports: memdb.redisPorts,
        directory: memdb.dataDirectories[0],
        opening: `AUTH ${redisPassword(memdb.credentials)}\r\nSELECT ${database}\r\n`,
        accountedBytes: () => memdbMetric(memdb.httpPorts[0], 'memdb_accounted_bytes'),
        launch: () => memdb.launch(0),
      }),
    );
    for (const [at, measure] of MEASURES.entries())
      rows.push(rowOfFigures(`${title}, empty: ${measure}`, 'MiB', 'Valkey', ours.emptyMib[at], theirs.emptyMib[at]));
    for (const phase of ['stored', 'overwritten'] as const)
      for (const [at, measure] of MEASURES.entries())
        rows.push(
          rowOfFigures(`${title}, ${phase}: ${measure}`, 'bytes/key', 'Valkey', ours[phase][at], theirs[phase][at]),
        );
    rows.push(rowOfFigures(`${title}, restart`, 'seconds', 'Valkey', ours.restartSeconds, theirs.restartSeconds));
  }
}

async function footprintOf(context: Context, side: Side, server: Server): Promise<Footprint> {
  const { keys = 1_000_000 } = context.options;
  const held = async (): Promise<number[]> => [
    await server.accountedBytes(),
    residentBytes(server.pids[0]),
    diskBytes(server.directory),
  ];
  const empty = await held();
  const forEachKey = async (): Promise<number[]> => (await held()).map((bytes, at) => (bytes - empty[at]) / keys);
  await fillWith(side, keys, PLAIN_SET, DEPTH);
  const stored = await forEachKey();
  let overwritten = stored;
  const load = repeat({ order: 'uniform', count: keys }, PLAIN_SET);
  for (let sample = 0; sample < SAMPLES; sample++) {
    await side.generator.measure({
      kind: 'load',
      load,
      depth: DEPTH,
      actions: Math.ceil(keys / SAMPLES),
      serverPids: [],
    });
    overwritten = (await forEachKey()).map((bytes, at) => Math.max(bytes, overwritten[at]));
  }
  await side.generator.stop();
  await server.stop();
  const restarts = await inRounds(context, () => secondsUntilServing(context, server, keyText(keys - 1)));
  return {
    stored,
    overwritten,
    emptyMib: empty.map((bytes) => bytes / 2 ** 20),
    restartSeconds: spread(restarts).median,
  };
}

/** From the start of the process to the first right answer. A value begins with its key. */
async function secondsUntilServing({ children }: Context, server: Server, key: string): Promise<number> {
  const isOver = (reply: string): boolean => reply.includes(key) || /^\$?-/m.test(reply);
  const serves = (): Promise<boolean> =>
    redisCommand(server.ports[0], `${server.opening}GET ${key}\r\n`, isOver).then(
      (reply) => reply.includes(key),
      () => false,
    );
  const startMs = performance.now();
  const child = server.launch();
  await untilReady(child, serves, POLL_MS);
  const seconds = (performance.now() - startMs) / 1000;
  await children.stop(child);
  return seconds;
}
