import { type Context, OTHER, type Part, partOfLoads } from '../context.js';
import { CommandTemplate } from '../generators/command-template.js';
import type { RunResult } from '../generators/jobs.js';
import { type Load, OK, read } from '../generators/load.js';
import { PipelineConnection } from '../generators/pipeline-connection.js';
import { redisPassword } from '../generators/redis-opening.js';
import type { MemdbPeer } from '../peers/memdb.js';
import { startReplicatedValkey } from '../peers/valkey.js';
import { residentBytes } from '../usage.js';
import { checkpointRow, failoverRow, killProposerRow } from './journal.js';
import { ATOMIC_DATABASE, fillWith, onThreeNodes, pipelinesTo, pipelinesToValkey } from './pipelines.js';
import { inRounds, KEYS, type Side } from './rounds.js';
import { atLeast, atMost, rowOfFigures, rowOfRounds } from './row.js';
import { GET, PLAIN_SET, WORKLOADS } from './workload-loads.js';

const DEPTH = 16;
const FILL_DEPTH = 64;
const WARM_SECONDS = 20;
const MIB = 2 ** 20;

export const atomic: Part = partOfLoads('an atomic database of three nodes at its limits', {
  pipeline: pipelineRows,
  large: largeRows,
  checkpoints: checkpointRow,
  failover: failoverRow,
});

/** Only one node is the proposer of an atomic database, so each node gets the pipeline, and the slowest counts. */
async function pipelineRows(context: Context): Promise<void> {
  const { otherCheckout } = context.options;
  const keys = Math.min(KEYS, context.options.keys ?? KEYS);
  const title = `one pipeline of ${(2 * keys).toLocaleString('en')} SET and GET, database 16`;
  const slowest = (database: number, checkout?: string): Promise<number> =>
    onThreeNodes(context, `pipeline-${database}`, checkout, async (memdb) => {
      const seconds: number[] = [];
      for (const port of memdb.redisPorts) seconds.push(await pipelineSeconds(memdb, port, database, keys));
      const each = seconds.map((figure) => figure.toFixed(2)).join(', ');
      context.notes.push(`pipeline in database ${database}${checkout ? ` of the ${OTHER}` : ''}, by node: ${each} s`);
      return Math.max(...seconds);
    });
  const ours = await slowest(ATOMIC_DATABASE);
  context.rows.push(rowOfFigures(title, 'seconds', 'database 0', ours, await slowest(0), atMost(1)));
  if (otherCheckout !== undefined)
    context.rows.push(rowOfFigures(title, 'seconds', OTHER, ours, await slowest(ATOMIC_DATABASE, otherCheckout)));
}

function pipelineSeconds({ credentials }: MemdbPeer, port: number, database: number, keys: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const connection = new PipelineConnection(port, reject);
    connection.add(new CommandTemplate(read(['AUTH', redisPassword(credentials)], OK)), 0);
    connection.add(new CommandTemplate(read(['SELECT', `${database}`], OK)), 0);
    const templates = [PLAIN_SET, GET].map((command) => new CommandTemplate(command));
    for (let key = 0; key < keys; key++) for (const template of templates) connection.add(template, key);
    const startMs = performance.now();
    connection.onAnswered = () => {
      connection.close();
      resolve((performance.now() - startMs) / 1000);
    };
    connection.send();
  });
}

/** The cache load on many keys. The memory is that of the largest node after the load, so the proposer's at least. */
async function largeRows(context: Context): Promise<void> {
  const { rows, options, children } = context;
  const { keys = 10_000_000, warmSeconds = WARM_SECONDS, otherCheckout } = options;
  const title = `cache, database 16, ${keys.toLocaleString('en')} keys`;
  const store = async (side: Side, count: number): Promise<void> => {
    context.progress(`storing ${count.toLocaleString('en')} keys`);
    for (const command of WORKLOADS.cache.fill?.commands ?? []) await fillWith(side, count, command, FILL_DEPTH);
  };
  const onMemdb = (count: number, checkout?: string): Promise<{ rounds: RunResult[]; mib: number }> =>
    onThreeNodes(context, `large-${count}`, checkout, async (memdb) => {
      const side = await pipelinesTo(context, memdb, ATOMIC_DATABASE);
      await store(side, count);
      const load: Load = { ...WORKLOADS.cache, keys: { order: 'uniform', count } };
      const run = (seconds: number): Promise<RunResult> =>
        side.generator.measure({ kind: 'load', load, depth: DEPTH, seconds, serverPids: side.pids });
      await run(warmSeconds);
      const result = { rounds: await inRounds(context, run), mib: Math.max(...side.pids.map(residentBytes)) / MIB };
      if (count === keys && checkout === undefined)
        await killProposerRow(context, memdb, `${title}, longest wait after kill -9`, 1000, () => run(1));
      await side.generator.stop();
      return result;
    });

  const valkey = await startReplicatedValkey(children);
  const side = await pipelinesToValkey(context, valkey);
  await store(side, keys);
  const primaryMib = residentBytes(valkey.pids[0]) / MIB;
  await side.generator.stop();
  await valkey.stop();
  const [few, many] = [await onMemdb(KEYS), await onMemdb(keys)];
  rows.push(rowOfRounds(title, 'MemDB with 100,000', { memdb: many.rounds, peer: few.rounds }, atLeast(0.6)));
  rows.push(rowOfFigures(`${title}, resident`, 'MiB', "Valkey's primary", many.mib, primaryMib, atMost(1.5)));
  if (otherCheckout === undefined) return;
  const other = await onMemdb(keys, otherCheckout);
  rows.push(rowOfRounds(title, OTHER, { memdb: many.rounds, peer: other.rounds }));
  rows.push(rowOfFigures(`${title}, resident`, 'MiB', OTHER, many.mib, other.mib));
}
