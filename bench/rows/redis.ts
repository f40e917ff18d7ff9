import { chosen } from '../choices.js';
import type { Context } from '../context.js';
import type { Operation } from '../generators/request-pool.js';
import { besideFastest } from './beside-fastest.js';
import { fill, KEYS } from './beside-redis.js';
import { REDIS_CHOICES } from './redis-loads.js';
import type { Row } from './row.js';
import { TARGETS } from './targets.js';

const TARGETS_AT_DEPTH_64: { readonly [Name in Operation]?: Row['targets'] } = {
  get: TARGETS.redisGet,
  set: TARGETS.redisSet,
  mset: TARGETS.redisMset,
  incr: TARGETS.redisIncr,
  hset: TARGETS.redisCollection,
  lpush: TARGETS.redisCollection,
};

/** The endpoint for clients of Redis beside the faster of Redis and Valkey: the same bytes go to all. */
export async function redisRows(context: Context): Promise<void> {
  const operations = chosen(context.options.choices, REDIS_CHOICES, 'loads') as Operation[];
  const durable = operations.filter((operation) => operation === 'set' || operation === 'incr');
  await rowsFor(context, 'none', operations);
  if (durable.length > 0) await rowsFor(context, 'sync', durable);
}

async function rowsFor(context: Context, durability: 'none' | 'sync', operations: readonly Operation[]): Promise<void> {
  await besideFastest(context, durability, 'redis', async ({ sides, measure }) => {
    await fill(sides, 0, KEYS);
    const how = durability === 'none' ? 'memory only' : 'after fdatasync';
    for (const operation of operations) {
      for (const depth of chosen(context.options.choices, REDIS_CHOICES, 'depths').map(Number)) {
        const title = `Redis protocol: ${operation.toUpperCase()}, ${how}, depth ${depth}`;
        await measure(title, operation, KEYS, depth, targetsOf(durability, operation, depth));
      }
    }
  });
}

function targetsOf(durability: 'none' | 'sync', operation: Operation, depth: number): Row['targets'] {
  const isPlain = operation === 'get' || operation === 'set';
  if (durability === 'sync') return isPlain ? TARGETS.redisDurable : {};
  if (depth === 1) return isPlain ? TARGETS.redisDepth1 : {};
  return depth === 64 ? (TARGETS_AT_DEPTH_64[operation] ?? {}) : {};
}
