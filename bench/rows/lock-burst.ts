import { connect } from '@memdb/client';
import type { Context } from '../context.js';
import { CpuLimits } from '../control-groups.js';
import { withMemdb } from '../peers/memdb.js';

const LOCKS = 1000;
const WAIT_MS = 120_000;

/** One client asks for many different locks at once, at nodes whose code has not run before. Each is released at once. */
export function measureLockBurst(context: Context, title: string, cores: number): Promise<void> {
  const { keys: count = LOCKS } = context.options;
  const options = { durability: 'sync', nodes: 3, profileDirectory: undefined } as const;
  return withMemdb(context.children, options, async ({ url, pids }) => {
    const db = await connect(url);
    const limits = new CpuLimits(cores);
    try {
      for (const pid of pids) limits.add(pid);
      const beganMs = performance.now();
      const takeLock = async (_: unknown, at: number): Promise<void> =>
        (await db.lock(`lock:${at}`, { timeoutMs: WAIT_MS })).release();
      await Promise.all(Array.from({ length: count }, takeLock));
      const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
      context.notes.push(`${title}: ${count} are granted within ${seconds} s, by ${db.stats.operations} requests`);
    } finally {
      limits.lift();
      await db.close();
    }
  });
}
