/** `npm run bench`: starts peers and servers, measures them beside each other, prints what came out. */
import { writeFileSync } from 'node:fs';
import { chartOf } from './chart.js';
import { Children } from './children.js';
import { attempt, type Context, type Options } from './context.js';
import { describeMachine } from './machine.js';
import { PARTS, parseOptions, USAGE } from './options.js';
import { type Results, reportText } from './report.js';
import { machineTicks } from './usage.js';

async function measure(options: Options, children: Children): Promise<Results & { readonly chart: string }> {
  const machine = describeMachine(options.directory);
  const before = machineTicks();
  const progress = (text: string): void => {
    process.stderr.write(`${text}\n`);
  };
  const context: Context = { children, options, rows: [], notes: [], progress };
  for (const part of options.parts) await attempt(context, part, () => PARTS[part].measure(context));
  const { rows, notes, chart = chartOf(rows) } = context;
  const after = machineTicks();
  const stolen = Math.round((100 * (after.stolen - before.stolen)) / (after.all - before.all));
  if (stolen > 0)
    notes.unshift(`warning: the host took ${stolen} % of this machine's time: rates and latencies are unsure`);
  return { machine, rounds: options.rounds, seconds: options.seconds, rows, notes, chart };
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
    const { chart, ...results } = await measure(options, children);
    process.stdout.write(reportText(results));
    if (options.chartFile !== undefined) writeFileSync(options.chartFile, chart);
    if (options.jsonFile !== undefined) writeFileSync(options.jsonFile, `${JSON.stringify(results, undefined, 2)}\n`);
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exitCode = 1;
  } finally {
    children.destroy();
  }
}

await main();
