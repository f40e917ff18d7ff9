import { byteText, JOB_STATES, type QueueReport } from '@memdb/protocol';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import type { MissingNode } from './ask-nodes.js';
import { inParallel } from './in-parallel.js';

/** Finds the queues by asking each space. Names have one character for each byte. */

const SPACES_IN_FLIGHT = 64;

/** Takes the name of a space without the client's `keyPrefix`. */
type ReportsOf = (space: string) => Promise<QueueReport[]>;

async function askSpaces(client: Client, reportsOf: ReportsOf, options: OperationOptions) {
  const spaces = await Array.fromAsync(client.spacesBytes(options), (name) => byteText(name));
  const answers = await inParallel(spaces, SPACES_IN_FLIGHT, async (space) =>
    (await reportsOf(space)).map((report) => ({ space, report })),
  );
  return answers.flat();
}

/** One report for each queue that has jobs. */
export async function reportQueues(
  client: Client,
  reportsOf: ReportsOf,
  options: OperationOptions,
): Promise<{ queues: QueueReport[]; missing: MissingNode[] }> {
  return { queues: joined((await askSpaces(client, reportsOf, options)).map(({ report }) => report)), missing: [] };
}

/** The spaces that have failed or held jobs of a queue, with `prefix` before their names. */
export async function stoppedSpaces(
  client: Client,
  { prefix, queue, reportsOf }: { readonly prefix: string; readonly queue: string; readonly reportsOf: ReportsOf },
  options: OperationOptions,
): Promise<{ spaces: string[]; missing: MissingNode[] }> {
  const spaces = (await askSpaces(client, reportsOf, options))
    .filter(({ report }) => report.queue === queue && report.failed + report.held > 0)
    .map(({ space }) => prefix + space);
  return { spaces, missing: [] };
}

function joined(reports: readonly QueueReport[]): QueueReport[] {
  const sums = new Map<string, QueueReport>();
  for (const report of reports) {
    const sum = sums.get(report.queue);
    const counts = JOB_STATES.map((state) => [state, report[state] + (sum?.[state] ?? 0)]);
    const oldest = (sum?.oldest?.seconds ?? -1) > (report.oldest?.seconds ?? -1) ? sum?.oldest : report.oldest;
    sums.set(report.queue, { ...report, ...Object.fromEntries(counts), ...(oldest && { oldest }) });
  }
  return [...sums.values()].filter((sum) => JOB_STATES.some((state) => sum[state] > 0));
}
