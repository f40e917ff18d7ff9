import { chosen } from '../choices.js';
import { attempt, type Context, type Part, profileFolder } from '../context.js';
import { keyText } from '../generators/key-space.js';
import { repeat } from '../generators/load.js';
import { redisPassword } from '../generators/redis-opening.js';
import { encryptingEnvironment } from '../peers/encryption.js';
import { type MemdbPeer, memdbMetric, withMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { redisCommand } from '../peers/redis-command.js';
import { startValkey, valkeyUsedMemory } from '../peers/valkey.js';
import type { Child } from '../servers/child.js';
import { spread } from '../statistics.js';
import { diskBytes, residentBytes, writtenBytes } from '../usage.js';
import { FullStore, planOf, STORES } from './full-store.js';
import { ATOMIC_DATABASE, fillWith, pipelinesTo, pipelinesToValkey } from './pipelines.js';
import { inRounds, type Side } from './rounds.js';
import { rowOfFigures } from './row.js';
import { PLAIN_SET } from './workload-loads.js';

const CHOICES = { loads: ['keys', 'encryption', ...STORES] };
/** So many overwrites for each key come before the measured ones. */
const [SETTLING_SHARE, MEASURED_SHARE] = [0.7, 0.5];
const VALUE_BYTES = 400;
const DEPTH = 64;
const MEASURES = ['accounted', 'resident', 'disk'];
/** How often memory and disk are looked at while the keys are overwritten. */
const SAMPLES = 10;
const POLL_MS = 5;

export const sizing: Part = {
  about:
    'on one node: memory and disk for each key, the time of a restart, also with encryption, and overwrites at half and at full use',
  choices: CHOICES,
  async measure(context) {
    for (const load of chosen(context.options.choices, CHOICES, 'loads'))
      await attempt(context, `sizing, ${load}`, () =>
        load === 'keys' ? sizingRows(context) : load === 'encryption' ? encryptionRow(context) : useOf(context, load),
      );
  },
};

/** Fills a store to half of the node's limit, and then with all that fits the machine. */
async function useOf({ children, options, notes, progress }: Context, name: string): Promise<void> {
  const plan = planOf(options.memoryBytes, name, VALUE_BYTES);
  const setUp = async () => [{ settings: plan.settings, environment: {} }];
  const report = (line: string): void => {
    notes.push(line);
    progress(line);
  };
  const [mib, percent] = [Math.floor(plan.bytes / 2 ** 20), Math.round((100 * plan.bytes) / options.memoryBytes)];
  report(`${name}: ${mib} MiB of data fit a machine, ${percent} % of its memory`);
  await withMemdb(children, { durability: 'sync', nodes: 1, profileDirectory: undefined, setUp }, async (memdb) => {
    const store = await FullStore.open(memdb, plan);
    const limit = Number(plan.settings['storage.max_memory']);
    for (const bytes of [limit / 2, plan.bytes]) {
      await store.fill(bytes / plan.bytes);
      // Until then, dead records still have room.
      await store.overwrite(store.keys * SETTLING_SHARE);
      const before = writtenBytes(memdb.pids[0]);
      const churn = await store.overwrite(store.keys * MEASURED_SHARE);
      const factor = (writtenBytes(memdb.pids[0]) - before) / (churn.writes * VALUE_BYTES);
      const use = `${Math.round((100 * bytes) / limit)} % of storage.max_memory`;
      report(`${name}, ${use}: ${churn.text}; ${factor.toFixed(1)} bytes to the disk for each byte of a value`);
    }
    await store.close();
  });
}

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
      footprintOf(context, await pipelinesTo(context, memdb, database), serverOf(memdb, database)),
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

function serverOf(memdb: MemdbPeer, database: number): Server {
  return {
    ...memdb,
    ports: memdb.redisPorts,
    directory: memdb.dataDirectories[0],
    opening: `AUTH ${redisPassword(memdb.credentials)}\r\nSELECT ${database}\r\n`,
    accountedBytes: () => memdbMetric(memdb.httpPorts[0], 'memdb_accounted_bytes'),
    launch: () => memdb.launch(0),
  };
}

/** The time of a restart with an encrypted log, beside that without. */
async function encryptionRow(context: Context): Promise<void> {
  const { children, options, rows, notes } = context;
  const { keys = 1_000_000 } = options;
  const restartWith = (environment: Record<string, string>): Promise<{ seconds: number; gib: number }> =>
    withMemdb(children, { durability: 'sync', nodes: 1, profileDirectory: undefined, environment }, async (memdb) => {
      const side = await pipelinesTo(context, memdb, 0);
      await fillWith(side, keys, PLAIN_SET, DEPTH);
      await side.generator.stop();
      const gib = (await memdbMetric(memdb.httpPorts[0], 'memdb_log_written_bytes_total')) / 2 ** 30;
      await memdb.stop();
      const restarts = await inRounds(context, () =>
        secondsUntilServing(context, serverOf(memdb, 0), keyText(keys - 1)),
      );
      return { seconds: spread(restarts).median, gib };
    });
  const [without, { seconds, gib }] = [await restartWith({}), await restartWith(encryptingEnvironment(children))];
  rows.push(rowOfFigures('restart with encryption', 'seconds', 'without', seconds, without.seconds));
  const more = ((seconds - without.seconds) / gib).toFixed(2);
  notes.push(`with encryption, a restart takes ${more} s more for each GiB, in a log of ${gib.toFixed(2)} GiB`);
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
  await child.untilReady(serves, POLL_MS);
  const seconds = (performance.now() - startMs) / 1000;
  await children.stop(child);
  return seconds;
}
