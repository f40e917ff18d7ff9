import { type Context, OTHER, type Part, partOfLoads } from '../context.js';
import { startBullMq } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import type { MemdbPeer } from '../peers/memdb.js';
import { startValkey } from '../peers/valkey.js';
import { groupRows } from './groups.js';
import { ATOMIC_DATABASE, onThreeNodes } from './pipelines.js';
import { sentinelNotes } from './queue-sentinel.js';
import { alternate, closedLoop, fill, type Side } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';
import { steadyRows } from './steady.js';

const WORKERS = 3;
/** The jobs that each worker does at once. */
const CONCURRENCY = 32;
const WARM_SECONDS = 20;
const TITLE = 'BullMQ jobs, added and done';

export const queues: Part = partOfLoads('BullMQ in an atomic database, and consumer groups, on three nodes', {
  rate: rateRows,
  steady: (context) =>
    onQueue(context, 'steady', undefined, (side, memdb) =>
      steadyRows(context, TITLE, memdb, async (seconds) => (await closedLoop(side, CONCURRENCY, seconds)).operations),
    ),
  groups: groupRows,
  sentinel: sentinelNotes,
});

async function rateRows(context: Context): Promise<void> {
  const { otherCheckout, warmSeconds = WARM_SECONDS } = context.options;
  const roundsOf = async (side: Side): Promise<RunResult[]> =>
    (await alternate(context, [side], CONCURRENCY, warmSeconds))[0];
  const valkey = await startValkey(context.children, 'always');
  const peer = await withJobs(
    { generator: startBullMq(context.children, 0), pids: valkey.pids },
    valkey.ports,
    roundsOf,
  );
  await valkey.stop();
  const memdb = await onQueue(context, 'rate', undefined, roundsOf);
  context.rows.push(rowOfRounds(TITLE, 'Valkey', { memdb, peer }, atLeast(0.6)));
  if (otherCheckout !== undefined)
    context.rows.push(
      rowOfRounds(TITLE, OTHER, { memdb, peer: await onQueue(context, 'rate', otherCheckout, roundsOf) }),
    );
}

function onQueue<Result>(
  context: Context,
  name: string,
  checkout: string | undefined,
  use: (side: Side, memdb: MemdbPeer) => Promise<Result>,
): Promise<Result> {
  return onThreeNodes(context, `queues-${name}`, checkout, (memdb) => {
    const generator = startBullMq(context.children, ATOMIC_DATABASE, memdb.credentials);
    return withJobs({ generator, pids: memdb.pids }, memdb.redisPorts, (side) => use(side, memdb));
  });
}

/** Gives the queue one job for each place of its workers. */
async function withJobs<Result>(
  side: Side,
  ports: readonly number[],
  use: (side: Side) => Promise<Result>,
): Promise<Result> {
  await side.generator.connect(ports, WORKERS);
  await fill([side], 0, WORKERS * CONCURRENCY);
  const result = await use(side);
  await side.generator.stop();
  return result;
}
