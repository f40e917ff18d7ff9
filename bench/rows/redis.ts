import { GENERATOR_CORE } from '../children.js';
import type { Context } from '../context.js';
import { startGenerator } from '../generators/generator-handle.js';
import type { Operation } from '../generators/request-pool.js';
import { CONNECTIONS, fill, KEYS, redisIsMissing, startPair } from './beside-redis.js';
import { closedRounds, prepare } from './rounds.js';
import { type Row, rowOfRounds } from './row.js';
import { TARGETS } from './targets.js';

const DEPTHS = [64, 16, 1] as const;

/** The endpoint for clients of Redis beside Redis itself: the same bytes go to both. */
export async function redisRows(context: Context): Promise<void> {
  if (redisIsMissing(context)) return;
  await rowsFor(context, 'none', ['get', 'set', 'incr', 'mset']);
  await rowsFor(context, 'sync', ['set', 'incr']);
}

async function rowsFor(context: Context, durability: 'none' | 'sync', operations: readonly Operation[]): Promise<void> {
  const { children } = context;
  const { memdb, redis, stop } = await startPair(context, durability);
  const ours = startGenerator(children, 'redis', GENERATOR_CORE, memdb.credentials);
  const theirs = startGenerator(children, 'redis', GENERATOR_CORE);
  await ours.connect(memdb.redisPorts, CONNECTIONS);
  await theirs.connect(redis.ports, CONNECTIONS);
  const sides = [
    { generator: ours, pids: memdb.pids },
    { generator: theirs, pids: redis.pids },
  ] as const;
  await fill(sides, 0, KEYS);
  for (const operation of operations) {
    await prepare(sides, operation, KEYS);
    for (const depth of DEPTHS) {
      const how = durability === 'none' ? 'memory only' : 'after fdatasync';
      const title = `Redis protocol: ${operation.toUpperCase()}, ${how}, depth ${depth}`;
      context.progress(title);
      const rounds = await closedRounds(context, ...sides, depth);
      const peer = durability === 'none' ? 'Redis' : 'Redis always';
      context.rows.push(rowOfRounds(title, peer, rounds, targetsOf(durability, operation, depth)));
    }
  }
  await ours.stop();
  await theirs.stop();
  await stop();
}

function targetsOf(durability: 'none' | 'sync', operation: Operation, depth: number): Row['targets'] {
  if (operation !== 'get' && operation !== 'set') return {};
  if (durability === 'sync') return TARGETS.redisDurable;
  if (depth === 1) return TARGETS.redisDepth1;
  if (depth !== 64) return {};
  return operation === 'get' ? TARGETS.redisGet : TARGETS.redisSet;
}
