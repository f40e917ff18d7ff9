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
const HELD_BYTES_MAX: number = 8 * 1024 * 1024;
const KEY_OVERHEAD_BYTES = 64;

const bytesOf = (keys: Invalidation): number =>
  keys?.reduce((sum, { length }) => sum + length + KEY_OVERHEAD_BYTES, 0) ?? KEY_OVERHEAD_BYTES;

/**
 * An invalidation follows the replies to all commands that had begun when it arose. One of them may have read the old
 * value, which the client would otherwise keep for ever.
 */
export class HeldInvalidations {
  readonly #options: HeldInvalidationsOptions;
  #held: { readonly begun: number; readonly keys: Invalidation }[] = [];
  #bytes = 0;
  #hasTimer = false;

  constructor(options: HeldInvalidationsOptions) {
    this.#options = options;
  }

  /** `isInCommand`: a command is beginning, and is not counted yet. */
  add(keys: Invalidation, isInCommand: boolean): void {
    const begun = this.#options.replies.begun + Number(isInCommand);
    this.#held.push({ begun, keys });
    this.#bytes += bytesOf(keys);
    if (this.#bytes > HELD_BYTES_MAX) [this.#held, this.#bytes] = [[{ begun, keys: null }], bytesOf(null)];
    this.release();
    this.#checkLater();
  }

  /** Call when replies have been written. */
  release(unanswered: number = this.#options.replies.pending): void {
    const { replies, send } = this.#options;
    const waiting = this.#held.findIndex(({ begun }) => begun > replies.begun - unanswered);
    for (const { keys } of this.#held.splice(0, waiting === -1 ? this.#held.length : waiting)) {
      this.#bytes -= bytesOf(keys);
      send(keys);
    }
  }

  clear(): void {
    [this.#held, this.#bytes] = [[], 0];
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
