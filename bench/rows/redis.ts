import type { Context } from '../context.js';
import type { Operation } from '../generators/request-pool.js';
import { besideFastest } from './beside-fastest.js';
import { fill, KEYS } from './beside-redis.js';
import type { Row } from './row.js';
import { TARGETS } from './targets.js';

const DEPTHS = [64, 16, 1] as const;

/** The endpoint for clients of Redis beside the faster of Redis and Valkey: the same bytes go to all. */
export async function redisRows(context: Context): Promise<void> {
  await rowsFor(context, 'none', ['get', 'set', 'incr', 'mset']);
  await rowsFor(context, 'sync', ['set', 'incr']);
}

async function rowsFor(context: Context, durability: 'none' | 'sync', operations: readonly Operation[]): Promise<void> {
  await besideFastest(context, durability, 'redis', async ({ sides, measure }) => {
    await fill(sides, 0, KEYS);
    const how = durability === 'none' ? 'memory only' : 'after fdatasync';
    for (const operation of operations) {
      for (const depth of DEPTHS) {
        const title = `Redis protocol: ${operation.toUpperCase()}, ${how}, depth ${depth}`;
        await measure(title, operation, KEYS, depth, targetsOf(durability, operation, depth));
      }
    }
  });
}

function targetsOf(durability: 'none' | 'sync', operation: Operation, depth: number): Row['targets'] {
  if (operation !== 'get' && operation !== 'set') return {};
  if (durability === 'sync') return TARGETS.redisDurable;
  if (depth === 1) return TARGETS.redisDepth1;
  if (depth !== 64) return {};
  return operation === 'get' ? TARGETS.redisGet : TARGETS.redisSet;
}
