import { JOB_LIMITS, JobCommand, MemDbError, textBytes } from '@memdb/protocol';
import { readText } from '../../collections/replies.js';
import type { OperationOptions } from '../../options.js';
import { badArgument } from '../../request/failures.js';
import { byteLength, nameTextOf, quotedName } from '../../request/text.js';
import { exactJson } from '../json-text.js';
import type { Space } from '../space.js';
import type { Transaction, TransactionRun } from '../transaction.js';
import { isPendingSum, type PendingSum } from '../transaction-writes.js';
import type { Leases, TakenJob } from './leases.js';
import { idText } from './space-jobs.js';

type Work<Result> = (tx: Transaction) => Result | Promise<Result>;

/** What is known of an attempt even if its data does not match the schema. */
export interface JobAttempt {
  /** The same in each attempt, also after a restore, and unique among all spaces. Send it along, so that a receiver can ignore repeats. */
  readonly id: string;
  /** From 1 on. */
  readonly attempt: number;
  /** The key with which it was enqueued, as text. */
  readonly key: string | undefined;
  /** The space that has the job. */
  readonly space: Space;
}

/** One attempt of a job, as its handler gets it. */
export interface Job<Data = unknown> extends JobAttempt {
  readonly data: Data;
  /** Fires when the lease is lost, at the worker's `timeoutMs`, and when a stopping worker waits no longer. The handler should then throw. */
  readonly signal: AbortSignal;
  /**
   * Runs a transaction in the job's space whose commit also completes the job. Only one attempt can commit that, so its writes take
   * effect once. Any other fails with `lease-lost`.
   *
   * @example await job.finish((tx) => tx.set('report', text));
   */
  finish<Result = void>(work?: Work<Result>, options?: OperationOptions): Promise<Result>;
  /**
   * Runs a transaction in any space that commits once for all attempts of this job. Later attempts get its result, which JSON must be able
   * to hold. Each job can commit once in each space, and only within seven days of when it was first due; then it fails with `too-late`.
   *
   * @example const isPaid = await job.once(db.space(job.data.to), async (tx) => credit(tx, job.data.amount));
   */
  once<Result>(
    space: Space,
    work: Work<Result>,
    options?: OperationOptions,
  ): Promise<Result extends PendingSum ? undefined : Result>;
}

/** What the attempts of one worker share. */
export interface JobHost {
  readonly leases: Leases;
  /** The handle for a stored name. */
  spaceOf(stored: Uint8Array): Space;
}

export class RunningJob<Data> implements Job<Data> {
  data!: Data;
  readonly attempt: number;
  readonly key: string | undefined;
  readonly #host: JobHost;
  readonly #storedSpace: string;
  readonly #taken: TakenJob;
  #space: Space | undefined = undefined;
  #stopper: AbortController | undefined = undefined;
  #isFinished = false;
  /** The calls of `finish` and `once` that have not ended. */
  #open: Set<Promise<unknown>> | undefined = undefined;
  #targets: Set<string> | undefined = undefined;

  constructor(host: JobHost, storedSpace: string, taken: TakenJob) {
    this.attempt = taken.attempt;
    this.key = taken.key || undefined;
    this.#host = host;
    this.#storedSpace = storedSpace;
    this.#taken = taken;
  }

  get id(): string {
    return idText(this.#taken.id);
  }

  get space(): Space {
    this.#space ??= this.#host.spaceOf(textBytes(this.#storedSpace));
    return this.#space;
  }

  get signal(): AbortSignal {
    this.#stopper ??= new AbortController();
    return this.#stopper.signal;
  }

  async finish<Result>(work?: Work<Result>, options?: OperationOptions): Promise<Result> {
    if (this.isCommitting) throw badArgument('finish ends the job, so await each once, and call finish only one time.');
    this.#checkCall('finish', work ?? (() => {}));
    const finishing = this.space.transaction((tx) => {
      this.#host.leases.finishIn(tx, this.#taken);
      return work?.(tx) as Result | Promise<Result>;
    }, options);
    return this.#track(
      finishing.then((result) => {
        this.#isFinished = true;
        return result;
      }),
    );
  }

  async once<Result>(space: Space, work: Work<Result>, options?: OperationOptions): Promise<never> {
    this.#checkCall('once', work);
    if (typeof space?.drop !== 'function')
      throw badArgument('once takes the handle of a space, as from db.space(name).');
    const [target, receipt] = [nameTextOf(space.name), [this.#taken.id, `${this.#taken.firstDueMs}`]];
    this.#targets ??= new Set();
    if (this.#targets.has(target))
      throw badArgument(
        `this job has called once in ${quotedName(space.name)} already, and a second call would get the first one's result. Make both changes in one call.`,
      );
    this.#targets.add(target);
    const committed = space.transaction(async (tx) => {
      const kept = await (tx as TransactionRun).query([JobCommand.receipt, ...receipt]);
      if (kept !== null) return readText(kept);
      const text = resultText(await work(tx));
      (tx as TransactionRun).addCommand([JobCommand.keep, ...receipt, text], 'the receipt of the job');
      return text;
    }, options);
    return this.#track(
      committed.then(
        (text) => (text === '' ? undefined : JSON.parse(text)) as never,
        (error) => {
          // A call that may have committed has taken the receipt of this space.
          if ((error as MemDbError)?.outcome !== 'unknown') this.#targets?.delete(target);
          throw error;
        },
      ),
    );
  }

  /** Whether `finish` has committed. */
  get isFinished(): boolean {
    return this.#isFinished;
  }

  /** Whether a call of `finish` or `once` is under way. */
  get isCommitting(): boolean {
    return Boolean(this.#open?.size);
  }

  /** Waits for the calls that the handler has not awaited, since the job must not end without their writes. Undefined if there are none. */
  settle(): Promise<unknown> | undefined {
    return this.#open?.size ? Promise.all(this.#open) : undefined;
  }

  abort(reason: Error): void {
    this.#stopper ??= new AbortController();
    this.#stopper.abort(reason);
  }

  #checkCall(name: string, work: unknown): void {
    if (this.#isFinished) throw badArgument(`this job has finished, so it is too late for ${name}.`);
    if (typeof work !== 'function') throw badArgument(`${name} takes a function, such as async (tx) => { … }.`);
  }

  #track<Result>(call: Promise<Result>): Promise<Result> {
    this.#open ??= new Set();
    const tracked: Promise<Result> = call.finally(() => this.#open?.delete(tracked));
    this.#open.add(tracked);
    return tracked;
  }
}

/** Empty for no result. The sum of an add is known only after the commit that stores the result. */
function resultText(result: unknown): string {
  const text = result === undefined || isPendingSum(result) ? '' : exactJson(result, false, 'the result of once');
  if (byteLength(text) <= JOB_LIMITS.dataBytes) return text;
  throw new MemDbError('value-too-large', `The result of once may have ${JOB_LIMITS.dataBytes} bytes as JSON.`);
}
