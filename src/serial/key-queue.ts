import type { ReplyError } from '../requests/replies.js';
import { SERIAL_TIMEOUT_NOT_APPLIED, SERIAL_TIMEOUT_OUTCOME_UNKNOWN } from '../requests/serial-errors.js';
import type { SerialOperation } from './operation.js';
import { Round } from './round.js';
import type { SerialContext } from './round-context.js';
import { SessionCounts } from './session-counts.js';

/** More operations are not searched for those of a session. */
const SEARCHED_OPERATIONS_MAX = 64;

/** The operations of one key at its proposer, from their arrival to their answer. Each is answered once. Hot path. */
export abstract class KeyQueue extends Round {
  /** How many of the operations are not writes. */
  reads = 0;
  readonly context: SerialContext<KeyQueue>;
  #sessions: SessionCounts | undefined = undefined;

  constructor(context: SerialContext<KeyQueue>) {
    super();
    this.context = context;
  }

  /** Whether `session` has an unanswered operation on this key. `reads` and `writes` select which kinds count. */
  isInFlight(session: object, reads: boolean, writes: boolean): boolean {
    if (!writes && (!reads || this.reads === 0)) return false;
    if (this.size > SEARCHED_OPERATIONS_MAX) {
      this.#sessions ??= new SessionCounts([...this.batch.toArray(), ...this.waiting.toArray()]);
      return this.#sessions.has(session, reads, writes);
    }
    return (
      hasOperationOfSession(this.waiting.first, session, reads, writes) ||
      hasOperationOfSession(this.batch.first, session, reads, writes)
    );
  }

  /** Whether an operation is here that no client waits for. */
  get hasOwnOperation(): boolean {
    return [this.batch, this.waiting].some((list) => list.some(({ target }) => target === undefined));
  }

  /**
   * The member numbers of the acceptors that answered this driver's last request. Valid only while replies are being
   * sent.
   */
  get holders(): readonly number[] {
    return this.set.members.filter((_, at) => (this.answered & (1 << at)) !== 0);
  }

  add(operation: SerialOperation): void {
    const { first } = this.waiting;
    // The key soon forgets the version. An operation that has been in a round keeps its place, for `oldestCounter`.
    if (operation.asksForVersion && first?.since === 0 && first.long === undefined) this.waiting.unshift(operation);
    else this.waiting.push(operation);
    this.#sessions?.add(operation, 1);
    if (!operation.isWrite) this.reads++;
  }

  /** Stops counting an operation that has left both lists. */
  uncount(operation: SerialOperation): void {
    if (!operation.isWrite) this.reads--;
    if (this.size === 0) this.#sessions = undefined;
    this.#sessions?.add(operation, -1);
  }

  /** Replies with its result to an operation that has left both lists, unless it has had an error. */
  answer(operation: SerialOperation): void {
    this.uncount(operation);
    this.context.answer(operation, this);
    this.context.release(operation);
  }

  #fail(operation: SerialOperation, error: ReplyError): void {
    this.#sessions?.add(operation, -1);
    this.context.fail(operation, error);
  }

  protected failWaiting(matches: (operation: SerialOperation) => boolean, error?: ReplyError): void {
    for (const operation of this.waiting.drain()) {
      if (matches(operation)) this.#fail(operation, error ?? timeoutOf(operation));
      this.#requeue(operation);
    }
  }

  /** An operation in the batch stays in its round, but its result is discarded. */
  protected expire(isOverdue: (operation: SerialOperation) => boolean, error?: ReplyError): void {
    for (let one = this.batch.first; one !== undefined; one = one.next)
      if (!one.hasFailed && isOverdue(one)) this.#fail(one, error ?? timeoutOf(one));
    if (this.waiting.some(isOverdue)) this.failWaiting(isOverdue, error);
  }

  /** Puts the batch back at the front of the queue. */
  protected requeueBatch(): void {
    if (this.size === 0) return;
    for (const operation of [...this.batch.drain(), ...this.waiting.drain()]) this.#requeue(operation);
  }

  #requeue(operation: SerialOperation): void {
    if (operation.hasFailed) this.answer(operation);
    else this.waiting.push(operation);
  }
}

const timeoutOf = ({ mayBeApplied }: SerialOperation): ReplyError =>
  mayBeApplied ? SERIAL_TIMEOUT_OUTCOME_UNKNOWN : SERIAL_TIMEOUT_NOT_APPLIED;

function hasOperationOfSession(
  first: SerialOperation | undefined,
  session: object,
  reads: boolean,
  writes: boolean,
): boolean {
  let operation = first;
  while (operation !== undefined && !(operation.target?.session === session && (operation.isWrite ? writes : reads))) {
    operation = operation.next;
  }
  return operation !== undefined;
}
