import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';

/** A sender is prompt if it returns within this many times the duration of its batch, and within `WAIT_MS_MAX`. */
const WAIT_PER_BATCH_TIME = 3;
const WAIT_MS_MAX = 5;
/** A prompt return earns 1, and a late one costs `LATENESS_COST`. So a sender that is awaited is seldom late. */
const [SCORE_TO_BE_AWAITED, SCORE_MAX, LATENESS_COST] = [8, 32, 4];

/** How a connection or a node has behaved after its replies. */
export class SenderHistory {
  score = 0;
  /** Until when its return counts as prompt; 0 unless it has been answered since it last sent. */
  dueMs = 0;
  /** The number of the wait that it is part of. */
  wait = 0;
}

/**
 * Holds a batch back for the senders that have just been answered, and that usually send again at once
 * (docs/design/atomic-databases.md#gathering). It decides only speed. Hot path.
 */
export class Gathering {
  readonly #timers: Timers;
  readonly #turn: Turn;
  readonly #onGathered: () => void;
  #wait = 1;
  #awaited = 0;
  #untilMs = 0;
  #timer: Timer | undefined;

  constructor(timers: Timers, turn: Turn, onGathered: () => void) {
    this.#timers = timers;
    this.#turn = turn;
    this.#onGathered = onGathered;
  }

  /** Whether the next batch should wait. If so, `onGathered` is called when it need not any more. */
  holdsBatch(): boolean {
    if (this.#awaited === 0) return false;
    const leftMs = this.#untilMs - this.#turn.nowMs;
    if (leftMs > 0) this.#timer ??= this.#timers.start(leftMs, this.#end);
    else this.#end();
    return leftMs > 0;
  }

  onAnswered(sender: SenderHistory, batchBeganMs: number): void {
    const { nowMs } = this.#turn;
    sender.dueMs = nowMs + Math.min(WAIT_PER_BATCH_TIME * (nowMs - batchBeganMs), WAIT_MS_MAX);
    if (sender.score < SCORE_TO_BE_AWAITED || sender.wait === this.#wait) return;
    sender.wait = this.#wait;
    if (this.#awaited++ === 0) this.#untilMs = sender.dueMs;
  }

  onSent(sender: SenderHistory): void {
    if (sender.dueMs === 0) return;
    const isPrompt = this.#turn.nowMs <= sender.dueMs;
    sender.score = isPrompt ? Math.min(sender.score + 1, SCORE_MAX) : Math.max(sender.score - LATENESS_COST, 0);
    sender.dueMs = 0;
    if (sender.wait !== this.#wait) return;
    sender.wait = 0;
    if (--this.#awaited === 0) this.#end();
  }

  readonly #end = (): void => {
    this.#wait++;
    this.#awaited = 0;
    if (this.#timer === undefined) return;
    this.#timers.stop(this.#timer);
    this.#timer = undefined;
    this.#onGathered();
  };
}
