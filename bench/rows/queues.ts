import { type Context, OTHER, type Part, partOfLoads, profileFolder } from '../context.js';
import { startBullMq } from '../generators/generator-handle.js';
import { createApplication, MASTER_NAME, threeSentinels } from '../peers/application.js';
import { type MemdbPeer, withMemdb } from '../peers/memdb.js';
import { startReplicatedValkey, startValkey } from '../peers/valkey.js';
import { groupRows } from './groups.js';
import { sentinelNotes } from './queue-sentinel.js';
import { alternate, closedLoop, fill, type Side } from './rounds.js';
import { atLeast, type Bound, rowOfRounds } from './row.js';
import { steadyRows } from './steady.js';

const WORKERS = 3;
/** The jobs that each worker does at once. */
const CONCURRENCY = 32;
const WARM_SECONDS = 20;
const TITLE = 'BullMQ jobs, added and done';

export const queues: Part = partOfLoads(
  'BullMQ in an application, through Sentinel, and consumer groups, on three nodes',
  {
    rate: rateRows,
    steady: (context) =>
      onQueue(context, 'steady', undefined, (side, memdb) =>
        steadyRows(context, TITLE, memdb, async (seconds) => (await closedLoop(side, CONCURRENCY, seconds)).operations),
      ),
    groups: groupRows,
    sentinel: sentinelNotes,
  },
);

async function rateRows(context: Context): Promise<void> {
  const { children, options } = context;
  const compare = async (ours: Side, name: string, theirs: Side, target?: Bound): Promise<void> => {
    const [memdb, peer] = await alternate(context, [ours, theirs], CONCURRENCY, options.warmSeconds ?? WARM_SECONDS);
    context.rows.push(rowOfRounds(`${TITLE} / ${name}`, name, { memdb, peer }, target));
  };
  await onQueue(context, 'rate', undefined, async (ours) => {
    for (const waitsForDisks of [false, true]) {
      const { pids, ports, stop } = await (waitsForDisks
        ? startReplicatedValkey(children)
        : startValkey(children, 'always'));
      await withJobs({ generator: startBullMq(children, { waitsForDisks }), pids }, ports, (theirs) =>
        waitsForDisks ? compare(ours, 'durable Valkey', theirs, atLeast(0.9)) : compare(ours, 'one Valkey', theirs),
      );
      await stop();
    }
    if (options.otherCheckout !== undefined)
      await onQueue(context, 'rate-other', options.otherCheckout, (theirs) => compare(ours, OTHER, theirs));
  });
}

async function onQueue<Result>(
  context: Context,
  name: string,
  checkout: string | undefined,
  use: (side: Side, memdb: MemdbPeer) => Promise<Result>,
): Promise<Result> {
  const { ports: sentinelPorts, setUp } = await threeSentinels();
  const profileDirectory = profileFolder(context, `queues-${name}`);
  return await withMemdb(
    context.children,
    { durability: 'sync', nodes: 3, checkout, profileDirectory, setUp },
    async (memdb) => {
      const { username, password } = new URL((await createApplication(memdb, checkout)).redisUrl);
      const generator = startBullMq(context.children, { masterName: MASTER_NAME, username, password });
      return await withJobs({ generator, pids: memdb.pids }, sentinelPorts, (side) => use(side, memdb));
    },
  );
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
