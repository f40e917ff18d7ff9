import type { JobCounts } from '@memdb/protocol';

/** What the root of a space says about one of its queues (docs/design/jobs.md#offers). Times are Unix milliseconds, or 0 for none. */
export interface QueueFacts extends JobCounts {
  /** With one character for each byte. */
  readonly name: string;
  /** Stands for the name in the tree. */
  readonly number: number;
  /** When the first waiting job is due. */
  readonly dueMs: number;
  /** No lease ends earlier. */
  readonly leaseMs: number;
  /** The most jobs that may run, as the last take has said; 0 for any number. */
  readonly perSpace: number;
  /** How many jobs a take could have got when the root was written. */
  readonly ready: number;
  /** How many jobs all takes have asked for. By it a node sees that its offers were used. */
  readonly asked: number;
  /** When the oldest failed or held job was first due. */
  readonly stoppedDueMs: number;
}

/** Follows the summary and the times of a root that has jobs or receipts (docs/design/log-format.md#jobs). */
export const JOBS_MARK = '\x02\xfc\xff\xff\xff\x0f';

interface Fields {
  varint(): number;
  sized(): string;
}

/** The numbers that follow a queue's name in a root. Hot path. */
export function numbersOfQueue(facts: QueueFacts): number[] {
  const { number, waiting, running, failed, held, dueMs, leaseMs, perSpace, ready, asked, stoppedDueMs } = facts;
  return [number, waiting, running, failed, held, dueMs, leaseMs, perSpace, ready, asked, stoppedDueMs];
}

/** Reads what follows the mark: the number of queues, and their facts. Hot path. */
export function readQueues(fields: Fields): QueueFacts[] {
  const queues: QueueFacts[] = [];
  // The byte has been read from a record that need not be verified.
  for (let left = fields.varint() & 127; left > 0; left--)
    queues.push({
      name: fields.sized(),
      number: fields.varint(),
      waiting: fields.varint(),
      running: fields.varint(),
      failed: fields.varint(),
      held: fields.varint(),
      dueMs: fields.varint(),
      leaseMs: fields.varint(),
      perSpace: fields.varint(),
      ready: fields.varint(),
      asked: fields.varint(),
      stoppedDueMs: fields.varint(),
    });
  return queues;
}

/** From when a take has something to do; 0 for never. */
export function firstWorkMsOf({ dueMs, leaseMs, perSpace, running }: QueueFacts): number {
  const hasRoom = perSpace === 0 || running < perSpace;
  return hasRoom && dueMs !== 0 && (leaseMs === 0 || dueMs < leaseMs) ? dueMs : leaseMs;
}
