import { freemem } from 'node:os';
import { GENERATOR_CORE } from '../children.js';
import type { Context } from '../context.js';
import { residentBytes } from '../cpu-time.js';
import { startGenerator } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { memdbMetric, startMemdb } from '../peers/memdb.js';
import { CONNECTIONS, fill } from './beside-redis.js';
import type { Side } from './rounds.js';
import { rowOfBytes, rowOfCpu } from './row.js';
import { TARGETS } from './targets.js';

const MILLION = 1_000_000;
const DEPTH = 64;
/** What a key takes while it is overwritten, with some room to spare. */
const BYTES_PER_KEY_MAX = 280;
const BASE = '1 million keys';

/** A node without a log, with its keys freshly stored. */
interface Filled extends Side {
  readonly keys: number;
  /** Bytes for each key: as the node counts them, and as the kernel does. */
  readonly accounted: number;
  readonly resident: number;
  stop(): Promise<void>;
}

/** What a key costs, in bytes and in CPU time for a GET and a SET, on a node with many millions beside one with a million. */
export async function scaleRows(context: Context): Promise<void> {
  for (const millions of context.options.millions) {
    const bytes = millions * MILLION * BYTES_PER_KEY_MAX;
    if (bytes <= freemem()) await rowsFor(context, millions);
    else context.notes.push(`skipped: ${millions} million keys need ${Math.ceil(bytes / 2 ** 30)} GiB of free memory`);
  }
}

async function rowsFor(context: Context, millions: number): Promise<void> {
  const { rows, progress } = context;
  const name = `${millions} million keys`;
  progress(`storing ${name}`);
  const few = await filled(context, MILLION);
  const many = await filled(context, millions * MILLION);
  rows.push(rowOfBytes(`${name}, accounted`, BASE, many.accounted, few.accounted, TARGETS.flat));
  rows.push(rowOfBytes(`${name}, RSS growth`, BASE, many.resident, few.resident, TARGETS.flat));
  await cpuRow(context, `CPU of a GET, ${name}`, 'get', many, few);
  // Until so much was overwritten there is nothing to compact, and a SET costs less than it does from then on.
  progress(`overwriting ${name}`);
  for (const { generator, keys } of [many, few]) {
    await generator.ask({ kind: 'fill', first: 0, count: keys, depth: DEPTH, among: keys });
  }
  await cpuRow(context, `CPU of a SET, ${name}`, 'set', many, few);
  await many.stop();
  await few.stop();
}

async function filled({ children, options }: Context, keys: number): Promise<Filled> {
  const { profileDirectory } = options;
  const memdb = await startMemdb(children, { durability: 'none', nodes: 1, profileDirectory });
  const generator = startGenerator(children, 'memdb', GENERATOR_CORE, memdb.credentials);
  await generator.connect(memdb.ports, CONNECTIONS);
  const side: Side = { generator, pids: memdb.pids };
  const accounted = (): Promise<number> => memdbMetric(memdb.httpPorts[0], 'memdb_accounted_bytes');
  const before = { accounted: await accounted(), resident: residentBytes(memdb.pids[0]) };
  await fill([side], 0, keys);
  return {
    ...side,
    keys,
    accounted: ((await accounted()) - before.accounted) / keys,
    resident: (residentBytes(memdb.pids[0]) - before.resident) / keys,
    stop: async () => {
      await generator.stop();
      await memdb.stop();
    },
  };
}

/** Each round asks for other keys: a pool of requests holds only a part of many millions. The first round warms up. */
async function cpuRow(
  context: Context,
  title: string,
  operation: 'get' | 'set',
  many: Filled,
  few: Filled,
): Promise<void> {
  const { rounds, seconds } = context.options;
  context.progress(title);
  const measure = async ({ generator, keys, pids }: Filled, round: number): Promise<RunResult> => {
    await generator.ask({ kind: 'prepare', operation, keyCount: keys, seed: Math.imul(round + 1, 0x6d656d65) });
    return await generator.measure({ kind: 'closed', depth: DEPTH, seconds, serverPids: pids });
  };
  const memdb: RunResult[] = [];
  const peer: RunResult[] = [];
  for (let round = 0; round <= rounds; round++) {
    memdb.push(await measure(many, round));
    peer.push(await measure(few, round));
  }
  context.rows.push(rowOfCpu(title, BASE, { memdb: memdb.slice(1), peer: peer.slice(1) }, TARGETS.flat));
}
