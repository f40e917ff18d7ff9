import { Buffer } from 'node:buffer';
import {
  byteText,
  JOB_ID_BYTES,
  JOB_LIMITS,
  JobCommand,
  type JobCounts,
  MemDbError,
  ONCE_MS,
  type QueueReport,
  type RespValue,
  textBytes,
} from '@memdb/protocol';
import type { Command } from '../calls/send-commands.js';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import type { MissingNode } from './ask-nodes.js';
import { inParallel } from './in-parallel.js';
import { reportQueues, stoppedSpaces } from './queue-reports.js';
import { hasJobsAndIndexes, runInSpace, type TextMembers, textMembers } from './space-contents.js';

/** A restore or an import builds a large key or space under a name that has this in it. */
export const STAGING_PREFIX = 'memdb-staging:';
const SPACES_IN_FLIGHT = 16;

export interface JobsOptions extends OperationOptions {
  /** The client's own. Its `relayCommands` must give it to the names of spaces too. No name that is given or shown has it. */
  readonly keyPrefix?: string | undefined;
  /** Like `keyPrefix`, for a client that has none. */
  readonly scope?: string | undefined;
  /** Default: all. */
  readonly queue?: string | undefined;
  readonly space?: string | undefined;
  /** Returns the Unix time in milliseconds. */
  readonly nowMs: () => number;
}

/** A **stopped** job waits for an operator. */
export type StoppedState = 'failed' | 'held';

export type QueueFacts = TextMembers<'queue'> &
  JobCounts & {
    /** The job that has been due longest without being taken. Among many spaces it is found by a sample. */
    readonly oldest: (TextMembers<'space'> & { readonly seconds: number }) | null;
  };

export type StoppedJob = TextMembers<'queue' | 'space' | 'key' | 'data' | 'error'> & {
  readonly id: string;
  readonly attempts: number;
  readonly firstDueAt: string;
  readonly failedAt: string | null;
  /** Whether it was first due over seven days ago, so that its `once` would fail with `too-late`. */
  readonly isLate: boolean;
};

/** One queue in one space. The queue has the client's `keyPrefix`, and the space does not. */
interface Place {
  readonly queue: Uint8Array;
  readonly space: Uint8Array;
}

type Row = [
  id: Uint8Array,
  key: Uint8Array,
  attempts: number,
  firstDueMs: number,
  timeMs: number,
  data: Uint8Array | null,
  error: Uint8Array | null,
];

const NO_BYTES = new Uint8Array(0);
const bytesAsText = (text: string): string => byteText(Buffer.from(text));

/** What an operator sees of the chosen jobs, and does with them. A method that has failed may have done a part, and can be repeated. */
export class ClusterJobs {
  readonly #client: Client;
  readonly #call: OperationOptions;
  readonly #nowMs: () => number;
  /** These have one character for each byte, and are empty for none. */
  readonly #prefix: string;
  readonly #scope: string;
  readonly #queue: string;
  readonly #space: string | undefined;
  readonly #missing: Map<number, MissingNode> = new Map();

  constructor(client: Client, { scope = '', keyPrefix = scope, queue, space, nowMs, ...call }: JobsOptions) {
    this.#client = client;
    this.#call = call;
    this.#nowMs = nowMs;
    this.#prefix = bytesAsText(keyPrefix);
    this.#scope = bytesAsText(scope);
    this.#queue = queue === undefined ? '' : bytesAsText(keyPrefix + queue);
    this.#space = space === undefined ? undefined : bytesAsText(space);
  }

  /** The nodes that have not answered so far. Others report for a node that is down, but not for one that only this client cannot reach. */
  get missing(): MissingNode[] {
    return [...this.#missing.values()];
  }

  /** In the order of their names. */
  async queues(): Promise<QueueFacts[]> {
    return (await this.#reports()).map(({ queue, oldest, ...counts }) => ({
      ...textMembers('queue', this.#shown(queue)),
      ...counts,
      oldest: oldest ? { ...textMembers('space', this.#shown(oldest.space)), seconds: oldest.seconds } : null,
    }));
  }

  /** By queue, and then by space. */
  async *list(state: StoppedState): AsyncGenerator<StoppedJob, void, undefined> {
    for (const place of await this.#places(state))
      for await (const rows of this.#pages(place, state, true))
        for (const row of rows) yield this.#jobOf(place, state, row);
  }

  /** The failed job with this id; undefined if there is none. */
  async find(id: string): Promise<StoppedJob | undefined> {
    const wanted = idOf(id);
    const found = await inParallel(await this.#places('failed'), SPACES_IN_FLIGHT, async (place) => {
      const [, rows] = (await this.#run(place, false, JobCommand.list, 'failed', '', 1, 1, wanted)) as [unknown, Row[]];
      return rows.map((row) => this.#jobOf(place, 'failed', row));
    });
    return found.flat()[0];
  }

  /** The number of jobs, and of those among them whose `once` would fail with `too-late`. */
  async count(state: StoppedState): Promise<{ jobs: number; late: number }> {
    let late = 0;
    const jobs = await this.#sum(state, async (place) => {
      let count = 0;
      for await (const rows of this.#pages(place, state, false)) {
        count += rows.length;
        late += rows.filter((row) => this.#isLate(row)).length;
      }
      return count;
    });
    return { jobs, late };
  }

  /** Gives all failed jobs, or the one with this id, all their attempts again. Returns their number. */
  retry(id?: string): Promise<number> {
    return this.#changeFailed(id, JobCommand.retry);
  }

  deleteFailed(id?: string): Promise<number> {
    return this.#changeFailed(id, JobCommand.discard, 'failed');
  }

  /** Lets all held jobs run. Returns their number. */
  resume(): Promise<number> {
    return this.#changeHeld(JobCommand.resume);
  }

  deleteHeld(): Promise<number> {
    return this.#changeHeld(JobCommand.discard, 'held');
  }

  async #changeFailed(id: string | undefined, name: string, ...words: Command): Promise<number> {
    const wanted = id === undefined ? undefined : idOf(id);
    return this.#sum('failed', async (place) => {
      if (wanted !== undefined) return Number(await this.#run(place, true, name, ...words, wanted));
      let [count, last] = [0, ''];
      for await (const rows of this.#pages(place, 'failed', false)) {
        // The last job of a page may have failed anew, and then comes first in the next.
        const ids = rows.map(([one]) => one).filter((one) => byteText(one) !== last);
        if (ids.length === 0) continue;
        count += Number(await this.#run(place, true, name, ...words, ...ids));
        last = byteText(ids.at(-1) as Uint8Array);
      }
      return count;
    });
  }

  #changeHeld(name: string, ...words: Command): Promise<number> {
    return this.#sum('held', async (place) => {
      for (let count = 0; ;) {
        const done = Number(await this.#run(place, true, name, ...words));
        count += done;
        if (done < JOB_LIMITS.jobsAtOnce) return count;
      }
    });
  }

  async #sum(state: StoppedState, work: (place: Place) => Promise<number>): Promise<number> {
    const counts = await inParallel(await this.#places(state), SPACES_IN_FLIGHT, work);
    return counts.reduce((sum, count) => sum + count, 0);
  }

  /** Where jobs in this state may be. Those of a space that is being built must not run there. */
  async #places(state: StoppedState): Promise<Place[]> {
    const places: Place[] = [];
    for (const { queue } of (await this.#reports()).filter((report) => report[state] > 0))
      for (const name of await this.#spacesOf(queue))
        if (name.startsWith(this.#prefix) && !name.includes(STAGING_PREFIX))
          places.push({ queue: textBytes(queue), space: this.#shown(name) });
    return places;
  }

  async #spacesOf(queue: string): Promise<string[]> {
    if (this.#space !== undefined) return [this.#prefix + this.#space];
    return this.#noted(await stoppedSpaces(this.#client, { prefix: this.#prefix, queue }, this.#call)).spaces;
  }

  async #reports(): Promise<QueueReport[]> {
    if (!(await hasJobsAndIndexes(this.#client)))
      throw new MemDbError('not-supported', 'Jobs need cluster format 10, which begins when all nodes are upgraded.');
    const reports =
      this.#space === undefined
        ? this.#noted(await reportQueues(this.#client, this.#prefix, this.#call)).queues
        : await this.#reportsOf(this.#space);
    return reports
      .filter(({ queue }) => queue === (this.#queue || queue))
      .sort((one, other) => (one.queue < other.queue ? -1 : 1));
  }

  async #reportsOf(space: string): Promise<QueueReport[]> {
    const reply = await this.#runIn(space, [JobCommand.queues], false);
    return (reply as [Uint8Array, number, number, number, number, number][]).map(
      ([name, waiting, running, failed, held, dueMs]) => {
        const seconds = (this.#nowMs() - dueMs) / 1000;
        const oldest = dueMs !== 0 && seconds >= 0 && { oldest: { space: this.#prefix + space, seconds } };
        return { queue: byteText(name), waiting, running, failed, held, ...oldest };
      },
    );
  }

  #noted<Answer extends { readonly missing: readonly MissingNode[] }>(answer: Answer): Answer {
    for (const missing of answer.missing) this.#missing.set(missing.node, missing);
    return answer;
  }

  async *#pages(place: Place, state: StoppedState, hasDetails: boolean): AsyncGenerator<Row[], void, undefined> {
    for (let after: Uint8Array | null = NO_BYTES; after !== null;) {
      const words: Command = [state, after, JOB_LIMITS.jobsAtOnce, Number(hasDetails)];
      const [next, rows] = (await this.#run(place, false, JobCommand.list, ...words)) as [Uint8Array | null, Row[]];
      yield rows;
      after = next;
    }
  }

  #run({ space, queue }: Place, isWrite: boolean, name: string, ...words: Command): Promise<RespValue> {
    return this.#runIn(byteText(space), [name, queue, ...words], isWrite);
  }

  #runIn(space: string, command: Command, isWrite: boolean): Promise<RespValue> {
    return runInSpace(this.#client, textBytes(this.#scope + space), command, isWrite, this.#call);
  }

  #shown(stored: string): Uint8Array {
    return textBytes(stored.startsWith(this.#prefix) ? stored.slice(this.#prefix.length) : stored);
  }

  #isLate([, , , firstDueMs]: Row): boolean {
    return firstDueMs + ONCE_MS <= this.#nowMs();
  }

  #jobOf({ queue, space }: Place, state: StoppedState, row: Row): StoppedJob {
    const [id, key, attempts, firstDueMs, timeMs, data, error] = row;
    return {
      id: Buffer.from(id).toString('hex'),
      ...textMembers('queue', this.#shown(byteText(queue))),
      ...textMembers('space', space),
      ...textMembers('key', key),
      attempts,
      firstDueAt: new Date(firstDueMs).toISOString(),
      failedAt: state === 'failed' ? new Date(timeMs).toISOString() : null,
      isLate: this.#isLate(row),
      ...textMembers('data', data ?? NO_BYTES),
      ...textMembers('error', error ?? NO_BYTES),
    };
  }
}

function idOf(text: string): Uint8Array {
  if (text.length === 2 * JOB_ID_BYTES && /^[\da-f]+$/i.test(text)) return Buffer.from(text, 'hex');
  throw new MemDbError('bad-request', `The id of a job has ${2 * JOB_ID_BYTES} hexadecimal digits.`);
}
