import { JOB_LIMITS, JobCommand, textBytes } from '@memdb/protocol';
import type { Calls } from '../../calls/calls.js';
import { CommandsRequest, type Words } from '../../calls/commands.js';
import {
  arrayOf,
  groupsOf,
  optional,
  type ReadReply,
  readBytes,
  readNumber,
  readText,
  replyReader,
} from '../../collections/replies.js';
import type { CallContext } from '../../request/call-context.js';
import { ownersOf, type ReadBody } from '../../request/request.js';
import type { Transaction, TransactionRun } from '../transaction.js';
import type { Queue } from './queue.js';

/** Names one attempt of a job in its space. */
export interface Lease {
  readonly id: Uint8Array;
  readonly token: number;
}

/** A job as a take has returned it. */
export interface TakenJob extends Lease {
  /** From 1 on. */
  readonly attempt: number;
  readonly firstDueMs: number;
  /** Empty for none. */
  readonly key: string;
  readonly data: Uint8Array;
}

export type JobPolicy = Pick<Queue, 'attempts' | 'backoffMs' | 'perSpace'>;

const PATIENCE_MS_MAX = 10_000;
const readTaken: ReadReply<TakenJob[] | number> = (reply) => {
  if (typeof reply === 'number') return reply;
  const [token = 0, ...items] = arrayOf((item) => item)(reply);
  return groupsOf(5, ([id, attempt, firstDueMs, key, data]) => ({
    id: readBytes(id),
    token: readNumber(token),
    attempt: readNumber(attempt),
    firstDueMs: readNumber(firstDueMs),
    key: readText(key),
    data: readBytes(data),
  }))(items);
};
const [TAKEN, INDEXES, TIME] = [
  replyReader(readTaken),
  replyReader(arrayOf(readNumber)),
  replyReader(optional(readNumber)),
];

/**
 * The requests by which workers take, keep and end the jobs of one queue (PROTOCOL.md, "Jobs"). Each takes the stored name of a space,
 * with one character for each byte. They keep no order with the program's calls.
 */
export class Leases {
  readonly #calls: Calls;
  readonly #name: string;
  readonly #policy: JobPolicy;
  readonly #leaseMs: number;
  readonly #ofTakes: CallContext;
  readonly #ofOthers: CallContext;

  constructor(calls: Calls, storedName: string, policy: JobPolicy, leaseMs: number, signal?: AbortSignal) {
    // A request that is given up costs its jobs an attempt, so each is patient.
    const timeoutMs = Math.max(calls.timeoutOf(undefined), Math.min(PATIENCE_MS_MAX, Math.ceil(leaseMs / 3)));
    const context = calls.context('this call').with({ timeoutMs, signal, isOrdered: false, needsMarks: true });
    this.#calls = calls;
    this.#name = storedName;
    this.#policy = policy;
    this.#leaseMs = leaseMs;
    // The spaces that have no majority must not use up the room for all others.
    this.#ofTakes = context.with({ waitsForMajority: false });
    this.#ofOthers = context;
  }

  async take(space: string, most: number): Promise<TakenJob[]> {
    const { attempts, backoffMs, perSpace } = this.#policy;
    const numbers = [most, this.#leaseMs, perSpace > 2 ** 32 ? 0 : perSpace, attempts, backoffMs].map(String);
    const taken = await this.#send(space, [JobCommand.take, this.#name, ...numbers], TAKEN, this.#ofTakes);
    if (typeof taken !== 'number') return taken;
    // A retry has got only the token.
    return this.#send(space, [JobCommand.taken, this.#name, `${taken}`], TAKEN, this.#ofOthers, false) as Promise<
      TakenJob[]
    >;
  }

  /** Like the next two, it returns the indexes of the leases that are lost. */
  renew(space: string, leases: readonly Lease[]): Promise<number[]> {
    return this.#send(space, [JobCommand.renew, this.#name, `${this.#leaseMs}`, ...wordsOf(leases)], INDEXES);
  }

  complete(space: string, leases: readonly Lease[]): Promise<number[]> {
    return this.#send(space, [JobCommand.done, this.#name, ...wordsOf(leases)], INDEXES);
  }

  /** The attempts do not count. */
  giveBack(space: string, leases: readonly Lease[], pauseMs: number): Promise<number[]> {
    return this.#send(space, [JobCommand.release, this.#name, `${pauseMs}`, ...wordsOf(leases)], INDEXES);
  }

  /** Returns when the next attempt is due; 0 if there is none, and undefined if the lease is lost. */
  fail(space: string, lease: Lease, error: string, isFinal: boolean): Promise<number | undefined> {
    const policy = [`${isFinal ? 0 : this.#policy.attempts}`, `${this.#policy.backoffMs}`];
    const text = error.slice(0, JOB_LIMITS.errorBytes).toWellFormed();
    return this.#send(space, [JobCommand.fail, this.#name, ...policy, text, ...wordsOf([lease])], TIME);
  }

  /** Has the commit of `tx`, in the job's space, complete the job too. */
  finishIn(tx: Transaction, lease: Lease): void {
    (tx as TransactionRun).addCommand([JobCommand.finish, this.#name, ...wordsOf([lease])], 'the end of the job');
  }

  #send<Result>(
    space: string,
    command: Words,
    read: ReadBody<Result>,
    context: CallContext = this.#ofOthers,
    isWrite = true,
  ): Promise<Result> {
    return this.#calls.send(new CommandsRequest(ownersOf(textBytes(space)), true, [command], isWrite, read), context);
  }
}

function wordsOf(leases: readonly Lease[]): Words {
  return leases.flatMap(({ id, token }) => [id, `${token}`]);
}
