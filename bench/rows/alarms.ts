import { availableParallelism } from 'node:os';
import { type Context, type Part, partOfLoads } from '../context.js';
import { Distance } from '../distance.js';
import { atFixedRate, Calls } from '../generators/fixed-rate.js';
import { Histogram } from '../generators/histogram.js';
import { openOwnClient, openRedisOfMemdb, POOL_SIZE } from '../generators/zone-clients.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';

const ROUND_TRIP_MS = 70;
const CALLS_PER_SECOND = 600;
const CALLERS = 64;

type Load = (kinds: readonly Calls[], seconds: number) => Promise<unknown>;

export const alarms: Part = {
  ...partOfLoads('repeated calls and moved proposers on three sound nodes, over --minutes', { saturated, distant }),
  takesOther: false,
};

/** The callers never pause, and other processes want every core too. */
async function saturated(context: Context): Promise<void> {
  const { children } = context;
  const spinners = Array.from({ length: availableParallelism() }, () =>
    children.start('spinner', process.execPath, ['-e', 'for (;;);']),
  );
  await count(context, 'saturated', undefined, (kinds, seconds) => {
    const endMs = performance.now() + 1000 * seconds;
    const call = async (_: unknown, caller: number): Promise<void> => {
      while (performance.now() < endMs) await kinds[caller % kinds.length].make();
    };
    return Promise.all(Array.from({ length: CALLERS }, call));
  });
  for (const spinner of spinners) await children.stop(spinner);
}

async function distant(context: Context): Promise<void> {
  const distance = new Distance(context.children, ROUND_TRIP_MS);
  await count(context, `regions ${ROUND_TRIP_MS} ms apart`, distance, (kinds, seconds) =>
    atFixedRate(kinds, CALLS_PER_SECOND, seconds),
  );
  await distance.close();
}

/** Each node has a client of MemDB, and Redis connections to an atomic database. */
function count(context: Context, title: string, distance: Distance | undefined, load: Load): Promise<void> {
  const options = { durability: 'sync', nodes: 3, profileDirectory: undefined, ...(distance && { distance }) } as const;
  return withMemdb(context.children, options, async (nodes) => {
    const own = await Promise.all(nodes.ports.map((_, zone) => openOwnClient(nodes, distance, zone)));
    const redis = await Promise.all(nodes.ports.map((_, zone) => openRedisOfMemdb(nodes, zone, 16, POOL_SIZE)));
    const latency = new Histogram();
    const kinds = [...own, ...redis].flatMap(({ calls }) => Object.values(calls).map((one) => new Calls(one, latency)));
    try {
      await load(kinds, 60 * context.options.minutes);
    } finally {
      await Promise.all([...own, ...redis].map((client) => client.close()));
    }
    const moves = await Promise.all(nodes.httpPorts.map((port) => memdbMetric(port, 'memdb_proposer_moves_total')));
    const sum = (counts: readonly number[]): number => counts.reduce((total, one) => total + one, 0);
    context.notes.push(
      `${title}: ${sum(own.map(({ stats }) => stats().succeeded))} calls of MemDB's clients succeeded, with ` +
        `${sum(own.map(({ stats }) => stats().repeats))} repeats; ${sum(moves)} keys changed their proposer; ` +
        `${sum(kinds.map(({ errors }) => errors))} calls failed, and the longest took ${latency.percentiles().maxMs.toFixed(0)} ms`,
    );
  });
}
