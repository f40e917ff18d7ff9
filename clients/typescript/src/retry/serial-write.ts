import type { AnsweredRange, MemDbError, OperationId, Terms } from '@memdb/protocol';
import { hasKeyPlace, isBeforeWrite, looseSequenceBehind, predecessorOf } from '../order/call-order.js';
import { Kind, type Place } from '../order/place.js';
import type { Attempt, Call, Event, Retries, Step } from '../request/call.js';
import { clusterResetError } from '../request/failures.js';
import type { AttemptId } from '../request/request.js';
import type { AnsweredIds, TrackedId } from './answered-ids.js';
import { errorWithOperationId } from './operation-ids.js';
import { mayRetry, type RetryContext, SEND, WAIT } from './rules.js';

/** An unanswered attempt is hedged after this share of the time that the call had left, and HEDGE_MS_MIN at the earliest. */
const HEDGE_SHARE = 0.4;
const HEDGE_MS_MIN = 100;
/** Only the evaluation of a write gives these errors. A key remembers that of a retry, so no other attempt can succeed then. */
const EVALUATED: ReadonlySet<string> = new Set(['counter-overflow', 'no-number']);

/**
 * The retries of a write with an id. Nodes recognize its attempts by that, so it takes effect once
 * (docs/design/serial-keys.md#an-operation-has-its-effect-once). An attempt that is slow, or whose node is silent, stays open while
 * another goes to the next replica.
 *
 * Invariant: **once it is in doubt, the first attempt's answer counts only if that has written, or if the key has cancelled the call.**
 * A key need not remember that a first attempt failed, so a retry could take effect after the failure was reported.
 */
export class SerialWrite implements Retries, AttemptId {
  id!: OperationId;
  isRepeated = false;
  answered: AnsweredRange | undefined = undefined;
  /** The attempts that are open beside the current one. */
  others = 0;
  readonly #context: RetryContext;
  /** Whether it is a plain write, which has an id only because of its key or the calls before it. */
  readonly #isPlain: boolean;
  #answeredIds: AnsweredIds | undefined = undefined;
  /** Undefined while it has no id, or needs a new one. */
  #tracked: TrackedId | undefined = undefined;
  /** The number of cluster resets when the id was made. A new cluster could not recognize a retry. */
  #era = 0;
  #sentAtMs = 0;
  #result: Step | undefined = undefined;
  /** The first attempt's answer that it has changed nothing, while a retry might still take effect. */
  #firstResult: Step | undefined = undefined;
  /** Whether the key has refused the call for good. */
  #isSettled = false;

  constructor(context: RetryContext, isPlain: boolean) {
    this.#context = context;
    this.#isPlain = isPlain;
  }

  get isRepeatable(): boolean {
    return true;
  }

  /** An id is made when its write first leaves, so the ids in a queue ascend, and none grows old while it waits. Hot path. */
  takeId(call: Call): void {
    const { ids, era } = this.#context;
    if (this.#tracked !== undefined && this.#era !== era) this.dropId();
    if (this.#tracked !== undefined) return;
    this.#era = era;
    this.id = ids.next(era);
    call.sequence = this.id.sequence;
    this.#answeredIds = ids.answeredIn(era);
    this.#tracked = this.#answeredIds.track(call.sequence);
  }

  /** Has the next attempt take a new id. That is safe only while no attempt can have taken effect. */
  dropId(isAnswered = false): void {
    if (this.#tracked !== undefined) this.#answeredIds?.end(this.#tracked, isAnswered);
    this.#tracked = undefined;
  }

  describe(call: Call, attempt: Attempt, terms: Terms): AttemptId {
    this.#sentAtMs = attempt.sentAtMs;
    this.isRepeated = attempt.isRepeated = call.isInDoubt;
    this.answered = this.#answeredIds?.range;
    terms.passesReads = call.request.innerKeys !== undefined;
    // A bound tells the node that the policy `lru` may evict the value.
    if (this.#isPlain) terms.bound = Number.MAX_SAFE_INTEGER;
    if (call.kind !== Kind.serial) return this;
    terms.follows = predecessorOf(call)?.sequence ?? 0;
    const isInChain = terms.follows !== 0 || hasKeyPlace(call, isBeforeWrite);
    terms.followedUpTo = Math.max(isInChain ? call.sequence : 0, call.failures === 0 ? 0 : looseSequenceBehind(call));
    return this;
  }

  /** When a hedge is due, unless an answer comes. */
  hedgeAt({ deadlineAt }: Call): number {
    return this.#sentAtMs + Math.max(HEDGE_MS_MIN, (deadlineAt - this.#sentAtMs) * HEDGE_SHARE);
  }

  onEvent(call: Call, attempt: Attempt, event: Event, isCurrent: boolean): void {
    this.others += isCurrent ? Number(event.is === 'left') : -1;
    const isOvertaken = call.isInDoubt && !attempt.isRepeated;
    if (event.is === 'answer') {
      const result: Step = { to: 'succeed', value: event.value };
      if (isOvertaken && !event.hasWritten) this.#firstResult = result;
      // A node of release 0.9.0 computes the answer to a failed retry from the value that the key has by then.
      else this.#result = event.hasWritten ? result : (this.#firstResult ?? result);
      return;
    }
    const { error } = event;
    if (this.#isSettled || event.is === 'left') return;
    this.#isSettled = error.code === 'aborted' || (EVALUATED.has(error.code) && !isOvertaken);
    if (this.#isSettled) call.finalError = error;
    else if (error.code === 'operation-forgotten' && error.outcome === 'not-applied' && !call.isInDoubt) this.dropId();
    // A sound node has given the attempt back, since it has lost the proposer.
    else if (error.code === 'connection-lost' && event.is === 'error' && error.retryable) call.stays++;
    else if (!isOvertaken && !(call.isInDoubt ? error.retryable : mayRetry(call, error, this.#context)))
      call.finalError ??= error;
  }

  next(call: Call): Step {
    if (this.#result !== undefined) return this.#result;
    if (this.#isSettled && this.#firstResult !== undefined) return this.#firstResult;
    if (call.isInDoubt && this.#era !== this.#context.era) call.finalError ??= clusterResetError();
    // A follower that names its former id may have been applied.
    if (this.#tracked === undefined) call.isPassed ||= hasKeyPlace(call, isBeforeDoubt);
    const error = call.finalError;
    if (error === undefined) return call.isSent ? WAIT : SEND;
    const isOpen = (call.isSent || this.others !== 0) && !(this.#isSettled && EVALUATED.has(error.code));
    return isOpen ? WAIT : { to: 'fail', error };
  }

  /** An open attempt can only tell why the call has had no effect. */
  mayBePassed(): boolean {
    return this.#isSettled;
  }

  onEnded(call: Call, error: MemDbError | undefined): MemDbError | undefined {
    const hasId = this.#tracked !== undefined;
    this.dropId(error === undefined && !call.isInDoubt);
    return error !== undefined && hasId
      ? errorWithOperationId(error, call.isInDoubt && !this.#isSettled, this.id, call.request)
      : error;
  }
}

function isBeforeDoubt({ later }: Place): boolean {
  let place = later;
  while (place !== undefined && !place.call.isInDoubt) place = place.later;
  return place !== undefined;
}
