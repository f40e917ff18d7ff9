/** Initial size of a connection's send window: enough for 3,000 requests with short values. */
const INITIAL_WINDOW_BYTES: number = 1024 * 1024;
/** The largest window: more than the bytes in flight at 100 MB/s and a 40 ms round trip. */
const WINDOW_BYTES_MAX: number = 4 * 1024 * 1024;
/** The smallest window. It allows one request at a time. */
const WINDOW_BYTES_MIN = 1;
/** So few bytes delay no other request, even on a slow link. */
const FEW_BYTES = 4096;
/** Overhead counted for each request, in addition to its bytes and those of its answer. */
const REQUEST_OVERHEAD_BYTES = 256;
/** Initial value of the moving average of the size of read replies. */
const INITIAL_REPLY_BYTES_ESTIMATE = 512;
const REPLY_SIZE_SMOOTHING_FACTOR = 0.1;
/** The part of the window that is left after a node refused a request as overloaded. */
const WINDOW_DECREASE_FACTOR = 0.7;
/** Fraction by which the send window grows for each round trip, in addition to a fixed number of bytes. */
const WINDOW_GROWTH_FRACTION = 0.04;
const WINDOW_GROWTH_BYTES = 1024;
/** Interval over which the client measures how fast queued operations are sent. */
const DRAIN_RATE_INTERVAL_MS = 50;
const DRAIN_RATE_SMOOTHING_FACTOR = 0.25;

/**
 * Limits the unanswered bytes on one connection, and measures how fast queued operations are sent. The window grows
 * while operations are queued and shrinks when the node answers `overloaded`, so excess operations wait in the client,
 * where they cost little. Latency is not used as a signal, because a program that starts many operations at once
 * delays its own reading of the answers. Hot path: `bench -- client` watches it.
 */
export class SendWindow {
  /** Whether the node has answered `overloaded` since the queue was last empty. */
  isOverloaded = false;
  #bytes = INITIAL_WINDOW_BYTES;
  #unanswered = 0;
  #answerBytes = INITIAL_REPLY_BYTES_ESTIMATE;
  /** Number of answers still due for requests sent before the window last shrank. They must not shrink it again. */
  #outdated = 0;
  /** Start of the current measurement of the queue's drain rate; negative until a queued operation has been sent. */
  #sinceMs = -1;
  #begun = 0;
  #msEach = 0;

  /** Whether one more request may be sent. */
  get hasCapacity(): boolean {
    return this.#unanswered < this.#bytes;
  }

  /** Whether every request that was charged is answered. */
  get isEmpty(): boolean {
    return this.#unanswered === 0;
  }

  get isNearlyEmpty(): boolean {
    return this.#unanswered < FEW_BYTES;
  }

  /** Charges a sent request to the send window. Returns the bytes charged, which `onAnswer` later releases. */
  onRequest(bytes: number, isRead: boolean): number {
    const cost = bytes + REQUEST_OVERHEAD_BYTES + (isRead ? Math.trunc(this.#answerBytes) : 0);
    this.#unanswered += cost;
    return cost;
  }

  /** Releases an answered request's `cost` bytes from the window, and grows the window if operations are queued. */
  onAnswer(cost: number, hasQueue: boolean): void {
    this.#unanswered -= cost;
    if (this.#outdated > 0) this.#outdated--;
    if (!hasQueue || this.#bytes >= WINDOW_BYTES_MAX) return;
    this.#bytes += cost * (WINDOW_GROWTH_FRACTION + WINDOW_GROWTH_BYTES / this.#bytes);
  }

  /** Updates the average answer size of reads. */
  onRead(bytes: number): void {
    this.#answerBytes += (bytes - this.#answerBytes) * REPLY_SIZE_SMOOTHING_FACTOR;
  }

  /** Shrinks the send window after an `overloaded` answer. `unanswered` is the number of requests still in flight. */
  onOverloaded(unanswered: number): void {
    this.isOverloaded = true;
    if (this.#outdated > 0 || this.#bytes <= WINDOW_BYTES_MIN) return;
    this.#outdated = unanswered;
    this.#bytes = Math.max(WINDOW_BYTES_MIN, this.#bytes * WINDOW_DECREASE_FACTOR);
  }

  /** Restarts the measurement of the queue's drain rate when an operation enters the empty queue. */
  onFirstQueued(): void {
    this.isOverloaded = false;
    this.#sinceMs = -1;
    this.#begun = 0;
    this.#msEach = 0;
  }

  /** Updates the measurement of the queue's drain rate when a queued operation is sent. */
  onDequeued(nowMs: number): void {
    // The measurement starts with the first send, so that the round trip before it does not count.
    if (this.#sinceMs < 0) {
      this.#sinceMs = nowMs;
      return;
    }
    this.#begun++;
    const ms = nowMs - this.#sinceMs;
    if (ms < DRAIN_RATE_INTERVAL_MS) return;
    const msEach = ms / this.#begun;
    this.#msEach = this.#msEach === 0 ? msEach : this.#msEach + (msEach - this.#msEach) * DRAIN_RATE_SMOOTHING_FACTOR;
    this.#sinceMs = nowMs;
    this.#begun = 0;
  }

  /** Estimated wait behind `count` queued operations; 0 while the queue's drain rate is unknown. */
  waitMs(count: number): number {
    return count * this.#msEach;
  }
}
