/** `npm run bench`: starts peers and servers, measures them beside each other, prints what came out. */
import { writeFileSync } from 'node:fs';
import { chartOf } from './chart.js';
import { Children } from './children.js';
import { attempt, type Context } from './context.js';
import { machineTicks } from './cpu-time.js';
import { describeMachine } from './machine.js';
import { type Options, type Part, parseOptions, USAGE } from './options.js';
import { type Results, reportText } from './report.js';
import { backgroundRows } from './rows/background.js';
import { casRows } from './rows/cas.js';
import { measureCeiling } from './rows/ceiling.js';
import { churnRows } from './rows/churn.js';
import { clientRows } from './rows/client.js';
import { clusterRows } from './rows/cluster.js';
import { collectionRows } from './rows/collections.js';
import { durableRows } from './rows/durable.js';
import { httpRows } from './rows/http.js';
import { importRows } from './rows/import.js';
import { javaRows } from './rows/java.js';
import { joinRows } from './rows/join.js';
import { latencyRows } from './rows/latency.js';
import { memoryRows } from './rows/memory.js';
import { overloadRows } from './rows/overload.js';
import { processRows } from './rows/processes.js';
import { queueRows } from './rows/queues.js';
import { redisRows } from './rows/redis.js';
import { restartRows } from './rows/restart.js';
import { scaleRows } from './rows/scale.js';
import { scanRows } from './rows/scan.js';
import { serialRows } from './rows/serial.js';
import { sizeRows } from './rows/sizes.js';
import { speedRows } from './rows/speed.js';
import { versusRows } from './rows/versus.js';
import { watchRows } from './rows/watch.js';
import { workloadRows } from './rows/workloads.js';
import { ycsbRows } from './rows/ycsb.js';

const MEASURE: Readonly<Record<Part, (context: Context) => Promise<void>>> = {
  workloads: workloadRows,
  ycsb: ycsbRows,
  overload: overloadRows,
  serial: serialRows,
  collections: collectionRows,
  queues: queueRows,
  churn: churnRows,
  speed: speedRows,
  processes: processRows,
  durable: durableRows,
  cluster: clusterRows,
  cas: casRows,
  memory: memoryRows,
  restart: restartRows,
  client: clientRows,
  sizes: sizeRows,
  java: javaRows,
  redis: redisRows,
  http: httpRows,
  latency: latencyRows,
  scan: scanRows,
  import: importRows,
  join: joinRows,
  watch: watchRows,
  background: backgroundRows,
  scale: scaleRows,
  versus: versusRows,
};

async function measure(options: Options, children: Children): Promise<Results> {
  const machine = describeMachine(options.directory);
  const before = machineTicks();
  const progress = (text: string): void => {
    process.stderr.write(`${text}\n`);
  };
  const context: Context = { children, options, rows: [], notes: [], missing: [], progress };
  if (options.parts.includes('speed')) await measureCeiling(context);
  for (const part of options.parts) await attempt(context, part, () => MEASURE[part](context));
  const { rows, notes, missing } = context;
  const after = machineTicks();
  const stolen = Math.round((100 * (after.stolen - before.stolen)) / (after.all - before.all));
  if (stolen > 0)
    notes.unshift(`warning: the host took ${stolen} % of this machine's time: rates and latencies are unsure`);
  return { machine, rounds: options.rounds, seconds: options.seconds, rows, notes, missing };
}

async function main(): Promise<void> {
  let options: Options;
  try {
    options = parseOptions(process.argv.slice(2));
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n\n${USAGE}`);
    process.exitCode = 2;
    return;
  }
  const children = new Children(options.directory);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      children.destroy();
      process.exit(130);
    });
  }
  process.once('exit', () => children.destroy());
  try {
    const results = await measure(options, children);
    process.stdout.write(reportText(results));
    if (options.chartFile !== undefined) writeFileSync(options.chartFile, chartOf(results.rows));
    if (options.jsonFile !== undefined) writeFileSync(options.jsonFile, `${JSON.stringify(results, undefined, 2)}\n`);
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  } finally {
    children.destroy();
  }
}

await main();
