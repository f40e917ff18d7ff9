import { GENERATOR_CORE } from '../children.js';
import type { Context } from '../context.js';
import { startClient } from '../generators/generator-handle.js';
import { KEYS, redisIsMissing, startPair } from './beside-redis.js';
import { closedRounds, prepare, type Side } from './rounds.js';
import { atLeast, rowOfRounds, type Targets } from './row.js';

const KIB = 1024;
const SIZES: readonly number[] = [16, 256, 4 * KIB, 16 * KIB, 64 * KIB, 256 * KIB, 1024 * KIB];
/** Long values have fewer keys and fewer callers, so that all values take this much at most, and those under way that much. */
const STORED_BYTES: number = 64 * KIB * KIB;
const IN_FLIGHT_BYTES: number = 16 * KIB * KIB;
const CALLERS = 64;
const BUFFER_KEYS = 10_000;
/** All rows but the first find the code compiled. */
const WARM_SECONDS = 1;
const FASTER: Targets = { target: atLeast(1) };

/** The client library beside ioredis, each against its own server, with values of 16 bytes to 1 MiB and skewed keys. */
export async function sizeRows(context: Context): Promise<void> {
  if (redisIsMissing(context)) return;
  await onNewServers(context, (ours, theirs) => rowOfBuffers(context, ours, theirs));
  await onNewServers(context, async (ours, theirs) => {
    for (const valueBytes of SIZES) await rowsOfSize(context, ours, theirs, valueBytes);
  });
}

async function onNewServers(context: Context, measure: (ours: Side, theirs: Side) => Promise<void>): Promise<void> {
  const { children } = context;
  const { memdb, redis, stop } = await startPair(context, 'none');
  const redisUrl = `redis://127.0.0.1:${redis.ports[0]}`;
  const ours: Side = { generator: startClient(children, 'memdb', GENERATOR_CORE, memdb.url), pids: memdb.pids };
  const theirs: Side = { generator: startClient(children, 'ioredis', GENERATOR_CORE, redisUrl), pids: redis.pids };
  await measure(ours, theirs);
  for (const side of [ours, theirs]) await side.generator.stop();
  await stop();
}

/** The node is new and its data still grows, so much of the memory that it writes to was never used before. */
async function rowOfBuffers(context: Context, ours: Side, theirs: Side): Promise<void> {
  const title = `client set, Buffers of 64 KiB, ${CALLERS} callers, new node`;
  context.progress(title);
  for (const { generator } of [ours, theirs])
    await generator.ask({ kind: 'skew', valueBytes: 64 * KIB, areBuffers: true });
  await prepare([ours, theirs], 'set', BUFFER_KEYS);
  const rounds = await closedRounds(context, ours, theirs, CALLERS, CALLERS, WARM_SECONDS);
  context.rows.push(rowOfRounds(title, 'ioredis', rounds, FASTER, 'client'));
}

async function rowsOfSize(context: Context, ours: Side, theirs: Side, valueBytes: number): Promise<void> {
  const keyCount = Math.min(KEYS, STORED_BYTES / valueBytes);
  const callers = Math.min(CALLERS, IN_FLIGHT_BYTES / valueBytes);
  for (const { generator } of [ours, theirs]) {
    await generator.ask({ kind: 'skew', valueBytes });
    await generator.ask({ kind: 'fill', first: 0, count: keyCount, depth: callers });
  }
  const size = valueBytes < KIB ? `${valueBytes} bytes` : `${valueBytes / KIB} KiB`;
  for (const operation of ['get', 'set'] as const) {
    const title = `client ${operation}, ${size}, ${callers} callers`;
    context.progress(title);
    await prepare([ours, theirs], operation, keyCount);
    const rounds = await closedRounds(context, ours, theirs, callers, callers, WARM_SECONDS);
    context.rows.push(rowOfRounds(title, 'ioredis', rounds, FASTER, 'client'));
  }
}
