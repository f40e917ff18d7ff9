import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Space } from '@memdb/client';
import { type Context, type Part, partOfLoads, profileFolder } from '../context.js';
import { startCalls } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { valueText } from '../generators/key-space.js';
import { withMemdb } from '../peers/memdb.js';
import { ratios, spread } from '../statistics.js';
import { closedLoop, inAlternation, type Side, WARM_SECONDS } from './rounds.js';
import { atMost } from './row.js';

/** The batches begin so much before the neighbour's writes, and end so much after them. */
const OVERLAP_SECONDS = 0.2;
/** Without random pauses, the neighbour's writes would fall into step with the batches. */
const PAUSE_MS_MAX = 20;
const WARM_WRITES = 2000;

export const neighbours: Part = {
  ...partOfLoads("the median time of a tenant's write beside a tenant that sends batches of 500 keys, and alone", {
    'space-batch': (context) => measure(context, 'space-batch', 1, 'one batch at a time to a space'),
    'space-batches': (context) => measure(context, 'space-batch', 8, 'eight batches at a time to a space'),
    'plain-batches': (context) => measure(context, 'plain-batch', 8, 'eight batches of plain keys at a time'),
  }),
  takesOther: false,
};

function measure(context: Context, call: string, callers: number, title: string): Promise<void> {
  const { children, options } = context;
  const nodes = { durability: 'sync', nodes: 3, profileDirectory: profileFolder(context, call) } as const;
  return withMemdb(children, nodes, async ({ url, pids }) => {
    const common = { library: 'memdb', url, firstKey: 0, clients: 1, isApart: false } as const;
    await using db = await connect(url);
    const importer: Side = { pids, generator: startCalls(children, { ...common, call, callers }) };
    const batches: RunResult[] = [];
    const medianMs = async (isBeside: boolean, seconds: number): Promise<number> => {
      const [batched, written] = await Promise.all([
        isBeside ? closedLoop(importer, 1, seconds + 2 * OVERLAP_SECONDS) : undefined,
        sleep(1000 * OVERLAP_SECONDS).then(() => timesOfWrites(db.space('neighbour'), seconds)),
      ]);
      if (batched !== undefined) batches.push(batched);
      return spread(written).median;
    };
    for (let count = 0; count < WARM_WRITES; count++) await db.space('neighbour').set('row', valueText(0));
    await medianMs(true, options.warmSeconds ?? WARM_SECONDS);
    const [beside, alone] = await inAlternation(options.rounds, [true, false], (one) => medianMs(one, options.seconds));
    await importer.generator.stop();
    const figures = { memdb: spread(beside), theirs: spread(alone), ratio: spread(ratios(beside, alone)) };
    context.rows.push({ title: `beside ${title}`, unit: 'milliseconds', peer: 'alone', ...figures, target: atMost(5) });
    const { median } = spread(batches.slice(1).map(({ operations, seconds }) => operations / seconds));
    context.notes.push(`${title}: ${Math.round(median)} batches a second`);
  });
}

async function timesOfWrites(space: Space, seconds: number): Promise<number[]> {
  const timesMs: number[] = [];
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs;) {
    await sleep(Math.random() * PAUSE_MS_MAX);
    const beganMs = performance.now();
    await space.set('row', valueText(0));
    timesMs.push(performance.now() - beganMs);
  }
  return timesMs;
}
