import type { Context } from '../context.js';
import { besideFastest } from './beside-fastest.js';
import { fill, KEYS } from './beside-redis.js';
import { TARGETS } from './targets.js';

const MANY_KEYS = 1_000_000;

/** GET and SET of one node, memory only, beside the fastest of Redis, Valkey and memcached. */
export async function speedRows(context: Context): Promise<void> {
  await besideFastest(context, 'none', 'memdb', async ({ sides, measure }) => {
    await fill(sides, 0, KEYS);
    await measure('GET, depth 64', 'get', KEYS, 64, TARGETS.getDepth64);
    await measure('SET, memory only, depth 64', 'set', KEYS, 64, TARGETS.setDepth64);
    await measure('GET, depth 1', 'get', KEYS, 1, TARGETS.depth1);
    await measure('SET, memory only, depth 1', 'set', KEYS, 1, TARGETS.depth1);
    context.progress('storing a million keys');
    await fill(sides, KEYS, MANY_KEYS - KEYS);
    await measure('GET, depth 64, 1 million keys', 'get', MANY_KEYS, 64, TARGETS.getDepth64);
    await measure('SET, depth 64, 1 million keys', 'set', MANY_KEYS, 64, TARGETS.setDepth64);
  });
}
