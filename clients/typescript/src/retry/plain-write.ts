import { EarlierAttempts, type MemDbError, STAMP_WINDOW, STAMP_WINDOW_MAX, type Terms } from '@memdb/protocol';
import type { Attempt, Call, Event, Retries, Step } from '../request/call.js';
import { notAppliedError, repeatFailedError } from '../request/failures.js';
import { lastAttemptAt, mayRetry, type RetryContext, SEND, WAIT } from './rules.js';

const SUCCEED: Step = { to: 'succeed', value: undefined };

/**
 * The retries of a `set` or `delete` without an id (docs/design/quorum.md#repeats).
 *
 * Invariant: **it is sent again only above the bounds of its earlier attempts, whose answers count only once no attempt can change the
 * key any more.** Otherwise a delayed attempt could hide a newer write of another client.
 */
export class PlainWrite implements Retries {
  readonly #context: RetryContext;
  /** How far an attempt's bound lies above the session's counter. */
  #window: number = STAMP_WINDOW;
  /** The highest bound of the attempts that may have been applied. */
  #floor = 0;
  /** Set while it is in doubt. */
  #earlier: EarlierAttempts | undefined = undefined;
  /** When the first of those attempts left, by the wall clock. */
  #leftAtWallMs = 0;
  /** The number of cluster resets at its last failure. */
  #era: number;
  #isAcknowledged = false;

  constructor(context: RetryContext) {
    this.#context = context;
    this.#era = context.era;
  }

  get isRepeatable(): boolean {
    return true;
  }

  describe(_call: Call, attempt: Attempt, terms: Terms): undefined {
    attempt.sentAtCounter = this.#context.session.counter;
    attempt.sentAtWallMs = this.#context.turn.wallMs();
    terms.floor = this.#floor;
    terms.since = this.#earlier?.since ?? Number.POSITIVE_INFINITY;
    terms.bound = attempt.bound = Math.max(attempt.sentAtCounter, this.#floor) + this.#window;
  }

  onEvent(call: Call, attempt: Attempt, event: Event, isCurrent: boolean): void {
    if (!isCurrent) this.#earlier?.onAnswer(event.is === 'answer' ? 'applied' : event.error.outcome);
    else if (event.is === 'answer') this.#isAcknowledged = true;
    else if (event.is === 'error' && !mayRetry(call, event.error, this.#context)) {
      this.#earlier?.onLastError(event.error);
      call.finalError = event.error;
    } else {
      this.#era = this.#context.era;
      if (event.error.outcome === 'unknown') this.#giveUp(attempt, event.is === 'left');
      // Another retry, or a node's restart, has raised the clocks. The reply has shown how far.
      if (event.error.code !== 'clock-ahead' || this.#context.session.counter < attempt.bound) return;
      this.#window = Math.min(2 * this.#window, STAMP_WINDOW_MAX);
      call.stays++;
    }
  }

  #giveUp({ bound, sentAtCounter, sentAtWallMs }: Attempt, isOpen: boolean): void {
    if (this.#earlier === undefined) this.#leftAtWallMs = sentAtWallMs;
    this.#floor = Math.max(this.#floor, bound);
    this.#earlier ??= new EarlierAttempts();
    this.#earlier.add(sentAtCounter);
    if (!isOpen) this.#earlier.onAnswer('unknown');
  }

  next(call: Call): Step {
    if (this.#isAcknowledged) return SUCCEED;
    if (call.isSent) return WAIT;
    if (this.#era !== this.#context.era) call.finalError ??= call.lastError;
    if (this.#earlier === undefined)
      return call.finalError === undefined ? SEND : { to: 'fail', error: call.finalError };
    // Time limits stand still while the program does, but its write must not appear long after it was made.
    if (this.#context.turn.wallMs() - this.#leftAtWallMs > call.context.timeoutMs) call.finalError ??= call.lastError;
    const [{ outcome, isFenced }, error] = [this.#earlier, call.finalError];
    if (outcome === 'applied') return SUCCEED;
    if (outcome === 'not-applied') {
      this.#earlier = undefined;
      call.isInDoubt = false;
      // It begins anew, unless the later calls have gone on.
      if (isFenced && call.queue !== undefined) call.finalError = undefined;
    }
    if (error === undefined || call.finalError === undefined) return SEND;
    return outcome === 'open' ? WAIT : { to: 'fail', error: outcome === 'unknown' ? error : notAppliedError(error) };
  }

  /** It could not be sent again anyway, so the later calls need not time out behind it. */
  mayBePassed(call: Call, nowMs: number): boolean {
    return nowMs >= lastAttemptAt(call);
  }

  onEnded(call: Call, error: MemDbError | undefined): MemDbError | undefined {
    return error !== undefined && call.isInDoubt ? repeatFailedError(error) : error;
  }
}
