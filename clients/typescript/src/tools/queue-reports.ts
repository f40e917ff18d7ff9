import { JOB_LIMITS, JOB_STATES, type QueueReport } from '@memdb/protocol';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import { askNodes, type MissingNode } from './ask-nodes.js';

/** What the nodes know about queues. Names are as they are stored, with one character for each byte. */

/** The client's `keyPrefix`, and one queue. */
export interface QueueChoice {
  readonly prefix: string;
  readonly queue: string;
}

/** One report for each queue with the client's `keyPrefix` that has jobs. */
export async function reportQueues(
  client: Client,
  prefix: string,
  options: OperationOptions,
): Promise<{ queues: QueueReport[]; missing: MissingNode[] }> {
  const request = { prefix, queue: '', after: '' };
  const { answers, missing } = await askNodes(client, (node) => client.admin.queues(node, request, options));
  return { queues: joined(answers.flatMap(({ answer }) => answer.queues)), missing };
}

/** The spaces that have failed or held jobs of a queue. */
export async function stoppedSpaces(
  client: Client,
  choice: QueueChoice,
  options: OperationOptions,
): Promise<{ spaces: string[]; missing: MissingNode[] }> {
  const { answers, missing } = await askNodes(client, async (node) => {
    const names: string[] = [];
    for (;;) {
      const { spaces } = await client.admin.queues(node, { ...choice, after: names.at(-1) ?? '' }, options);
      names.push(...spaces);
      if (spaces.length < JOB_LIMITS.jobsAtOnce) return names;
    }
  });
  return { spaces: [...new Set(answers.flatMap(({ answer }) => answer))].sort(), missing };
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
