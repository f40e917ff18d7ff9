import { setTimeout as sleep } from 'node:timers/promises';
import { chosen } from '../choices.js';
import { attempt, type Context, profileFolder, skip } from '../context.js';
import { residentBytes } from '../cpu-time.js';
import { startPipelines } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { keyText } from '../generators/key-space.js';
import { type Command, FRESH, integer, type Load, repeat, write } from '../generators/load.js';
import { type MemdbPeer, memdbMetric, withMemdb } from '../peers/memdb.js';
import { redisUsedMemory, startReplicatedValkey, startValkey, VALKEY_INSTALL, valkeyVersion } from '../peers/redis.js';
import { redisClientOf } from '../peers/redis-client.js';
import { latencyRows, returnRows } from './collection-delays.js';
import {
  COLLECTION_CHOICES,
  COLLECTION_LOADS,
  FEW_ELEMENTS,
  FEW_MEMBERS,
  INCR_LOAD,
  JOB,
  MILLION,
  onOneCollection,
  onSmallCollections,
  pushAndPop,
  SMALL_COLLECTIONS,
  SMALL_HASH,
} from './collection-loads.js';
import { CLIENTS, fillWith, pipelinesTo } from './pipelines.js';
import type { Side } from './rounds.js';
import { rowOfBytes, rowOfCpu, rowOfRounds } from './row.js';
import { TARGETS } from './targets.js';

const WARM_SECONDS = 5;
const FILL_BATCH = 2500;
/** For compaction and the third replica. */
const SETTLE_MS = 5000;

/** Hashes, sets, sorted sets, lists and messages on three nodes with default settings. */
export async function collectionRows(context: Context): Promise<void> {
  const parts = {
    small: smallRows,
    large: largeRows,
    queue: queueRows,
    memory: memoryRows,
    latency: latencyRows,
    return: returnRows,
  };
  for (const name of chosen(context.options.choices, COLLECTION_CHOICES, 'loads')) {
    context.progress(`collections: ${name}`);
    await attempt(context, `collections: ${name}`, () => parts[name as keyof typeof parts](context));
  }
}

function onThreeNodes<Result>(
  context: Context,
  name: string,
  use: (memdb: MemdbPeer, side: Side) => Promise<Result>,
): Promise<Result> {
  const options = { durability: 'sync', nodes: 3, profileDirectory: profileFolder(context, name) } as const;
  return withMemdb(context.children, options, async (memdb) => {
    const side = await pipelinesTo(context, memdb);
    const result = await use(memdb, side);
    await side.generator.stop();
    return result;
  });
}

/** The rounds of each load, in alternation, after each has run for the warm-up. */
async function roundsOf(
  context: Context,
  side: Side,
  loads: readonly Load[],
  depth: number,
  waitsForDisks = false,
): Promise<RunResult[][]> {
  const { rounds, seconds, warmSeconds = WARM_SECONDS } = context.options;
  const run = (load: Load, seconds: number): Promise<RunResult> =>
    side.generator.measure({ kind: 'load', load, depth, seconds, waitsForDisks, serverPids: side.pids });
  for (const load of loads) await run(load, warmSeconds);
  const results = loads.map((): RunResult[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [at, load] of loads.entries()) results[at].push(await run(load, seconds));
  }
  return results;
}

async function send(memdb: MemdbPeer, commands: Iterable<readonly string[]>): Promise<void> {
  const redis = await redisClientOf(memdb, 0);
  for (const [name, ...words] of commands) await redis.call(name, words);
  redis.disconnect();
}

async function smallRows(context: Context): Promise<void> {
  const keys = Array.from({ length: SMALL_COLLECTIONS }, (_, at) => keyText(at));
  const depths = chosen(context.options.choices, COLLECTION_CHOICES, 'depths').map(Number);
  // The same key names, in a cluster of their own.
  const counted = await onThreeNodes(context, 'incr', async (_memdb, side) => {
    const results: RunResult[][] = [];
    for (const depth of depths) results.push(...(await roundsOf(context, side, [INCR_LOAD], depth)));
    return results;
  });
  await onThreeNodes(context, 'small', async (memdb, side) => {
    for (const load of COLLECTION_LOADS) {
      await send(memdb, [['FLUSHALL'], ...keys.map((key) => load.fill(key, FEW_MEMBERS))]);
      for (const [at, depth] of depths.entries()) {
        const [ours] = await roundsOf(context, side, [onSmallCollections(load)], depth);
        const title = `${load.name} on ${FEW_ELEMENTS} elements, depth ${depth}`;
        context.rows.push(rowOfCpu(title, 'INCR', { memdb: ours, peer: counted[at] }, TARGETS.smallCollection));
      }
    }
  });
}

async function largeRows(context: Context): Promise<void> {
  for (const load of COLLECTION_LOADS) {
    const fill = function* (key: string, count: number): Generator<readonly string[]> {
      for (let from = 0; from < count; from += FILL_BATCH)
        yield load.fill(
          key,
          Array.from({ length: Math.min(FILL_BATCH, count - from) }, (_, at) => keyText(from + at)),
        );
    };
    await onThreeNodes(context, `large-${load.name.slice(0, 4)}`, async (memdb, side) => {
      await send(memdb, fill('small', FEW_ELEMENTS));
      await send(memdb, fill('large', MILLION));
      const loads = [onOneCollection(load, 'large', MILLION), onOneCollection(load, 'small', FEW_ELEMENTS)];
      const [large, small] = await roundsOf(context, side, loads, 1);
      const targets = load.name === 'ZADD' ? TARGETS.largeSortedSet : TARGETS.largeCollection;
      context.rows.push(
        rowOfCpu(
          `${load.name} on a million elements`,
          `${FEW_ELEMENTS} elements`,
          { memdb: large, peer: small },
          targets,
        ),
      );
      const used = await memdbMetric(memdb.httpPorts[0], 'memdb_record_bytes');
      const live = await memdbMetric(memdb.httpPorts[0], 'memdb_record_bytes{use="live"}');
      context.rows.push(
        rowOfBytes(
          `${load.name} on a million elements: log afterwards`,
          'live records',
          used / MILLION,
          live / MILLION,
          {},
        ),
      );
    });
  }
}

async function queueRows(context: Context): Promise<void> {
  if (valkeyVersion() === undefined) return skip(context, 'valkey-server', VALKEY_INSTALL);
  const load = repeat(FRESH, ...pushAndPop('queue'));
  const [ours] = await onThreeNodes(context, 'queue', (_memdb, side) => roundsOf(context, side, [load], 1));
  const valkey = await startReplicatedValkey(context.children);
  const generator = startPipelines(context.children, undefined);
  await generator.connect(valkey.ports, CLIENTS);
  const [theirs] = await roundsOf(context, { generator, pids: valkey.pids }, [load], 1, true);
  await generator.stop();
  await valkey.stop();
  context.rows.push(
    rowOfRounds(`one list, ${CLIENTS} producers and consumers`, 'Valkey', { memdb: ours, peer: theirs }, TARGETS.queue),
  );
}

async function memoryRows(context: Context): Promise<void> {
  if (valkeyVersion() === undefined) return skip(context, 'valkey-server', VALKEY_INSTALL);
  const fills: Readonly<Record<string, Command>> = {
    'a million hashes of 4 fields': SMALL_HASH,
    'a list of a million jobs': write(['LPUSH', 'queue', JOB], integer(1, MILLION)),
  };
  for (const [title, command] of Object.entries(fills)) {
    const ours = await onThreeNodes(context, 'memory', ({ httpPorts: [port] }, side) =>
      growthOf(
        side,
        command,
        async () =>
          (await memdbMetric(port, 'memdb_record_bytes{use="live"}')) + (await memdbMetric(port, 'memdb_index_bytes')),
      ),
    );
    const valkey = await startValkey(context.children, 'none');
    const generator = startPipelines(context.children, undefined);
    await generator.connect(valkey.ports, CLIENTS);
    const theirs = await growthOf({ generator, pids: valkey.pids }, command, () => redisUsedMemory(valkey.ports[0]));
    await generator.stop();
    await valkey.stop();
    context.rows.push(
      rowOfBytes(`${title}, live records and index`, 'Valkey', ours.used, theirs.used, TARGETS.collectionBytes),
      rowOfBytes(`${title}, RSS growth`, 'Valkey', ours.resident, theirs.resident, TARGETS.collectionBytes),
    );
  }
}

/** What a million such commands add to the first process of a side, for each. */
async function growthOf(
  side: Side,
  command: Command,
  used: () => Promise<number>,
): Promise<{ used: number; resident: number }> {
  const [usedBefore, residentBefore] = [await used(), residentBytes(side.pids[0])];
  await fillWith(side, MILLION, command, 16);
  await sleep(SETTLE_MS);
  return {
    used: ((await used()) - usedBefore) / MILLION,
    resident: (residentBytes(side.pids[0]) - residentBefore) / MILLION,
  };
}
