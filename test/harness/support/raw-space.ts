import type { Client } from '@memdb/client';
import { sendCommands } from '@memdb/client/tools';
import { byteText, JOB_STATES, type JobState, type RespValue, textBytes } from '@memdb/protocol';

export type Words = readonly (string | number)[];
// biome-ignore lint/suspicious/noExplicitAny: a test knows what each command replies
type Plain = any;

export interface RawJob {
  readonly id: string;
  readonly key: string;
  readonly attempts: number;
  readonly firstDueMs: number;
  readonly data: string;
}
export type TakenJob = RawJob & { readonly lease: Words };

function plain(reply: RespValue): Plain {
  if (reply instanceof Uint8Array) return byteText(reply);
  if (reply === null || typeof reply !== 'object') return reply;
  return Array.isArray(reply) ? reply.map(plain) : Object.values(reply)[0];
}

export const commit = (...writes: Words[]): Words => ['memdb.commit', ...writes.flatMap((one) => [one.length, ...one])];

/** A space and one of its queues, by their stored names, reached with the commands of the protocol. An error is a reply. */
export class RawSpace {
  readonly db: Client;
  readonly name: string;
  readonly queue: string;

  constructor(db: Client, name: string, queue = 'hooks') {
    this.db = db;
    this.name = name;
    this.queue = queue;
  }

  async run(...words: Words): Promise<Plain> {
    const isRead = ['memdb.jobs', 'memdb.queues', 'memdb.receipt', 'memdb.indexes', 'get'].includes(`${words[0]}`);
    const command = words.map((word) => textBytes(`${word}`));
    return plain((await sendCommands(this.db, this.name, [command], !isRead, { space: true }))[0]);
  }

  enqueuing(data: string, key = '', delayMs = 0): Words {
    return ['memdb.enqueue', this.queue, data, 'px', delayMs, key, 'append'];
  }

  enqueue(data: string, key = '', delayMs = 0): Promise<string> {
    return this.run(...this.enqueuing(data, key, delayMs));
  }

  /** Enqueues jobs whose data are their numbers, from 0 on. */
  async enqueueMany(count: number, keyOf = (_: number): string => ''): Promise<void> {
    const writes = Array.from({ length: count }, (_, at) => this.enqueuing(`${at}`, keyOf(at)));
    while (writes.length > 0) await this.run(...commit(...writes.splice(0, 200)));
  }

  async take(most = 1, leaseMs = 60_000): Promise<TakenJob[]> {
    const [token, ...items] = await this.run('memdb.take', this.queue, most, leaseMs, 0, 25, 1);
    return Array.from({ length: items.length / 5 }, (_, at) => {
      const [id, attempts, firstDueMs, key, data] = items.slice(5 * at, 5 * at + 5);
      return { id, attempts, firstDueMs, key, data, lease: [id, token] };
    });
  }

  done({ lease }: TakenJob): Promise<unknown> {
    return this.run('memdb.done', this.queue, ...lease);
  }

  /** Lets the next due job fail for good. */
  async failNext(error: string): Promise<TakenJob> {
    const [job] = await this.take();
    await this.run('memdb.fail', this.queue, 1, 1, error, ...job.lease);
    return job;
  }

  async jobs(state: JobState): Promise<(RawJob & { readonly timeMs: number; readonly error: string | null })[]> {
    const rows: Plain[] = [];
    for (let after = ''; after !== null;) {
      const [next, page] = await this.run('memdb.jobs', this.queue, state, after, 1000, 1);
      rows.push(...page);
      after = next;
    }
    return rows.map(([id, key, attempts, firstDueMs, timeMs, data, error]) => ({
      id,
      key,
      attempts,
      firstDueMs,
      timeMs,
      data,
      error,
    }));
  }

  /** The states that have jobs, with their numbers. */
  async counts(): Promise<Partial<Record<JobState, number>>> {
    const [, ...numbers] = (await this.run('memdb.queues')).find(([name]: Plain) => name === this.queue) ?? [];
    return Object.fromEntries(JOB_STATES.flatMap((state, at) => (numbers[at] ? [[state, numbers[at]]] : [])));
  }

  async build(definition: string): Promise<void> {
    while ((await this.run('memdb.build', definition)) === 0);
  }
}
