import {
  JOB_ID_BYTES,
  JOB_LIMITS,
  JOB_STATES,
  JobCommand,
  type JobCounts,
  type JobState,
  type RespValue,
} from '@memdb/protocol';
import { Scan } from '../../calls/scan.js';
import {
  arrayOf,
  checkedReply,
  fieldsOf,
  optional,
  readBytes,
  readNumber,
  readText,
} from '../../collections/replies.js';
import type { Key, OperationOptions } from '../../options.js';
import type { CallContext } from '../../request/call-context.js';
import { badArgument, shownArgument } from '../../request/failures.js';
import { nameCalls, runCall } from '../../request/tracing.js';
import type { RootKey, Words } from '../root-key.js';
import {
  type EnqueueOptions,
  enqueueCommand,
  enqueueTermsOf,
  type JobKey,
  jobKeyOf,
  type Queue,
  storedQueueName,
} from './queue.js';

/** A job as `jobs.list` yields it. */
export interface ListedJob {
  readonly id: string;
  readonly key: string | undefined;
  /** As it is stored, since it may not match the schema. */
  readonly data: unknown;
  /** The attempts that have begun. */
  readonly attempts: number;
  /** When a waiting job is due, when the lease of a running one ends, or when a failed one has failed. */
  readonly at: Date;
  readonly firstDueAt: Date;
  /** That of the last failed attempt. */
  readonly error: string | undefined;
}

const ID_TEXT = new RegExp(`^[0-9a-f]{${2 * JOB_ID_BYTES}}$`, 'i');

/** Does the work of `Space.enqueue`. The call keeps its order among the client's others for the same key of that queue. */
export async function enqueue<Input>(
  root: RootKey,
  queue: Queue<unknown, Input>,
  data: Input,
  options: (EnqueueOptions & OperationOptions) | undefined,
): Promise<string | undefined> {
  const [name, terms] = [storedQueueName(queue, root.calls), enqueueTermsOf(options)];
  const context = contextOf(root, { timeoutMs: options?.timeoutMs, signal: options?.signal });
  const keys = orderKeysOf(name, options?.key);
  const send = async (text: string, given: CallContext): Promise<string | undefined> =>
    optional(readId)(await write(root, enqueueCommand(name, text, terms), given, keys));
  const text = queue.codec.encode(data);
  if (typeof text === 'string') return send(text, context);
  // It may fail before the call awaits it.
  text.catch(() => {});
  return root.reserve(context, keys, async (call) => send(await text, call.context));
}

/** Does the work of `Space.cancel`. */
export async function cancel(
  root: RootKey,
  queue: Queue,
  key: JobKey,
  options: OperationOptions | undefined,
): Promise<number> {
  const name = storedQueueName(queue, root.calls);
  return readNumber(
    await write(root, [JobCommand.cancel, name, jobKeyOf(key)], contextOf(root, options), orderKeysOf(name, key)),
  );
}

/** The jobs of one space in one queue; get it with `space.jobs(queue)`. `memdb jobs` shows those of all spaces. */
export class SpaceJobs {
  readonly #root: RootKey;
  readonly #name: string;

  static {
    nameCalls(SpaceJobs.prototype, 'jobs.', ['count', 'retry', 'delete'], (jobs) => ({
      key: jobs.#name,
      store: jobs.#root.store,
    }));
  }

  constructor(root: RootKey, queue: Queue) {
    this.#root = root;
    this.#name = storedQueueName(queue, root.calls);
  }

  /** Returns the number of jobs in each state. */
  async count(options?: OperationOptions): Promise<JobCounts> {
    const { replies } = await this.#root.query([[JobCommand.queues]], contextOf(this.#root, options), []);
    const row = arrayOf((one) => fieldsOf(one, 5))(checkedReply(replies[0])).find(
      ([name]) => readText(name) === this.#name,
    );
    const [waiting = 0, running = 0, failed = 0, held = 0] = row?.slice(1).map(readNumber) ?? [];
    return { waiting, running, failed, held };
  }

  /** Iterates over the jobs in one state. Each page has its own moment. */
  list(state: JobState, options?: OperationOptions): AsyncIterableIterator<ListedJob, undefined> & AsyncDisposable {
    if (!JOB_STATES.includes(state))
      throw badArgument(`the state of a job is one of ${JOB_STATES.join(', ')}, not ${shownArgument(state)}.`);
    const query = this.#root.createSeries(contextOf(this.#root, options));
    return new Scan(new Uint8Array(0), (after: Uint8Array) =>
      runCall('jobs.list', this.#name, this.#root.store, async () => {
        const { replies } = await query([JobCommand.list, this.#name, state, after, `${JOB_LIMITS.jobsAtOnce}`, '1']);
        const [next, rows] = fieldsOf(checkedReply(replies[0]), 2);
        return { items: arrayOf(readListedJob)(rows), next: optional(readBytes)(next) };
      }),
    );
  }

  /** Gives a failed job all its attempts again. Returns false if no failed job has this id. */
  async retry(id: string, options?: OperationOptions): Promise<boolean> {
    return (
      (await write(this.#root, [JobCommand.retry, this.#name, bytesOfId(id)], contextOf(this.#root, options), [])) === 1
    );
  }

  /** Deletes a failed job. Returns false if no failed job has this id. */
  async delete(id: string, options?: OperationOptions): Promise<boolean> {
    const command = [JobCommand.discard, this.#name, 'failed', bytesOfId(id)];
    return (await write(this.#root, command, contextOf(this.#root, options), [])) === 1;
  }
}

export function idText(id: Uint8Array): string {
  return Buffer.from(id).toString('hex');
}

/** Throws MemDbError. */
export function bytesOfId(id: string): Uint8Array {
  if (typeof id === 'string' && ID_TEXT.test(id)) return Buffer.from(id, 'hex');
  throw badArgument(`the id of a job has ${2 * JOB_ID_BYTES} hexadecimal digits, unlike ${shownArgument(id)}.`);
}

const readId = (reply: RespValue): string => idText(readBytes(reply));

function readListedJob(row: RespValue): ListedJob {
  const [id, key, attempts, firstDueMs, timeMs, data, error] = fieldsOf(row, 7);
  return {
    id: readId(id),
    key: readText(key) || undefined,
    data: JSON.parse(readText(data)),
    attempts: readNumber(attempts),
    at: new Date(readNumber(timeMs)),
    firstDueAt: new Date(readNumber(firstDueMs)),
    error: optional(readText)(error),
  };
}

function contextOf({ calls }: RootKey, options: OperationOptions | undefined): CallContext {
  const context = calls.context('this call', options);
  context.needsMarks = true;
  return context;
}

/** A key of the space with the same name would only wait in vain. */
function orderKeysOf(queue: string, key: JobKey | undefined): Key[] {
  return key === undefined ? [] : [`${queue}\0${key}`];
}

async function write(root: RootKey, command: Words, context: CallContext, keys: readonly Key[]): Promise<RespValue> {
  return checkedReply((await root.execute([command], context, keys)).replies[0]);
}
