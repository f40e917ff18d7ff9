import type { Context } from '../context.js';
import { besideFastest } from './beside-fastest.js';
import { KEYS } from './beside-redis.js';
import { TARGETS } from './targets.js';

/** SET answered after fdatasync, beside the faster of Redis and Valkey with `appendfsync always`. */
export async function durableRows(context: Context): Promise<void> {
  await besideFastest(context, 'sync', 'memdb', async ({ measure }) => {
    await measure('SET after fdatasync, depth 64', 'set', KEYS, 64, TARGETS.durableDepth64);
    await measure('SET after fdatasync, depth 1', 'set', KEYS, 1, TARGETS.durableDepth1);
  });
}
