import type { Timers } from '../../ports/timers.js';

/** The keys of one message; null for all. */
export type Invalidation = readonly string[] | null;

export interface HeldInvalidationsOptions {
  readonly timers: Timers;
  /** The commands that the connection has begun, and how many of them are unanswered. */
  readonly replies: { readonly begun: number; readonly pending: number };
  /** Whether its only unanswered command is a blocking one. */
  readonly isBlocked: () => boolean;
  readonly send: (invalidation: Invalidation) => void;
}

const BLOCKED_CHECK_MS = 20;
const HELD_KEYS_MAX = 100_000;

/**
 * An invalidation follows the replies to all commands that had begun when it arose. One of them may have read the old
 * value, which the client would otherwise keep for ever.
 */
export class HeldInvalidations {
  readonly #options: HeldInvalidationsOptions;
  #held: { readonly begun: number; readonly keys: Invalidation }[] = [];
  #keys = 0;
  #hasTimer = false;

  constructor(options: HeldInvalidationsOptions) {
    this.#options = options;
  }

  /** `isInCommand`: a command is beginning, and is not counted yet. */
  add(keys: Invalidation, isInCommand: boolean): void {
    const begun = this.#options.replies.begun + Number(isInCommand);
    this.#held.push({ begun, keys });
    this.#keys += keys?.length ?? 1;
    if (this.#keys > HELD_KEYS_MAX) [this.#held, this.#keys] = [[{ begun, keys: null }], 1];
    this.release();
    this.#checkLater();
  }

  /** Call when replies have been written. */
  release(unanswered: number = this.#options.replies.pending): void {
    const { replies, send } = this.#options;
    const waiting = this.#held.findIndex(({ begun }) => begun > replies.begun - unanswered);
    for (const { keys } of this.#held.splice(0, waiting === -1 ? this.#held.length : waiting)) {
      this.#keys -= keys?.length ?? 1;
      send(keys);
    }
  }

  clear(): void {
    [this.#held, this.#keys] = [[], 0];
  }

  #checkLater(): void {
    if (this.#hasTimer || this.#held.length === 0) return;
    this.#hasTimer = true;
    this.#options.timers.start(BLOCKED_CHECK_MS, () => {
      this.#hasTimer = false;
      if (this.#options.isBlocked()) this.release(0);
      this.#checkLater();
    });
  }
}
