import { STAMP_WINDOW, STAMP_WINDOW_MAX } from '@memdb/protocol';

/**
 * The node's Lamport clock (Lamport 1978, "Time, Clocks, and the Ordering of Events", section 2) under a lease.
 *
 * A coordinator may send a stamped write to its peers before its own disk has it, crash, and recover a lower counter; a
 * second write could then get the same stamp. So the clock takes a **lease**: it makes a counter well ahead durable,
 * gives stamps only up to that end of the lease, and begins there after a restart (docs/design/quorum.md#stamps).
 *
 * Invariants: a stamp is above every one given before, across restarts too; it is at most the durable end of the lease;
 * every counter stays below 2^53.
 */
export interface LamportClockOptions {
  /**
   * The clock's initial value: the end of the range of timestamps reserved before the restart, and at least the highest
   * counter found in the log.
   */
  readonly start: number;
  /** Durably records that timestamps up to `end` are reserved, then calls `done`. Never called again before `done`. */
  readonly lease: (end: number, done: () => void) => void;
  /** Monotonic time, which is read only when the clock jumps. */
  readonly nowMs: () => number;
}

/**
 * How many timestamps the clock reserves on disk at a time (one "lease"). 2^24 last for minutes at full load, and allow
 * half a billion restarts before counters reach 2^53.
 */
export const TIMESTAMPS_PER_LEASE = 16_777_216;
/** The meta record that holds the end of the lease, as a counter. */
export const CLOCK_LEASE_META_NAME = 'clock-lease';
/** Upper limit for a Lamport counter sent by a client, so that a broken client cannot exhaust the clock's range. */
export const CLIENT_COUNTER_MAX: number = 2 ** 52;
/** How far one client frame may move the clock. */
export const CLIENT_COUNTER_JUMP_MAX: number = 2 ** 32;
/** A promotion raises the clocks by at least this much. */
export const PROMOTION_COUNTER_JUMP: number = 2 ** 40;
/**
 * Repeated writes may raise the clock by one window a second, and by 1,024 windows at once. At that rate they use up the lead of
 * a promotion in 48 days.
 */
const JUMP_STAMPS_PER_MS: number = STAMP_WINDOW / 1000;
export const JUMP_STAMPS_MAX: number = 1024 * STAMP_WINDOW;

export class LamportClock {
  /** The clock's value: the highest Lamport counter used or seen so far. Every outgoing frame carries it. */
  current: number;
  #leaseEnd: number;
  #leasing = false;
  readonly #lease: LamportClockOptions['lease'];
  readonly #nowMs: () => number;
  /** How far repeats could still raise the clock at `#jumpedMs`. The jumps of other nodes count too, so the rate is the cluster's. */
  #jumpStamps: number = JUMP_STAMPS_MAX;
  #jumpedMs = 0;

  constructor(options: LamportClockOptions) {
    this.current = options.start;
    this.#leaseEnd = options.start;
    this.#lease = options.lease;
    this.#nowMs = options.nowMs;
  }

  /** Whether the durably reserved range of timestamps (the lease) still has one left to issue. */
  get canIssueTimestamp(): boolean {
    return this.current < this.#leaseEnd;
  }

  /** Advances the clock to a counter that is trusted. */
  observe(counter: number): void {
    if (counter <= this.current) return;
    // A longer step comes from a restart, a promotion or a restore.
    if (counter - this.current >= STAMP_WINDOW / 2)
      this.#chargeJump(Math.min(counter - this.current, STAMP_WINDOW_MAX));
    this.current = counter;
  }

  /** Advances the clock to the floor of a repeated write. Returns false, and does nothing, if repeats have raised it too fast. Hot path. */
  jumpTo(floor: number): boolean {
    if (floor <= this.current) return true;
    this.#chargeJump(0);
    if (floor - this.current > this.#jumpStamps) return false;
    this.#jumpStamps -= floor - this.current;
    this.current = floor;
    return true;
  }

  #chargeJump(stamps: number): void {
    const nowMs = this.#nowMs();
    const earned = Math.max(0, nowMs - this.#jumpedMs) * JUMP_STAMPS_PER_MS;
    this.#jumpStamps = Math.max(0, Math.min(JUMP_STAMPS_MAX, this.#jumpStamps + earned) - stamps);
    this.#jumpedMs = nowMs;
  }

  /** Whether the next counter above `watermark` is at most `bound`. If not, the counter of each reply shows that. Hot path. */
  isBelow(bound: number, watermark: number): boolean {
    this.observe(watermark);
    return this.current < bound;
  }

  /**
   * Advances the clock to the counter in a peer's frame. A jump from another epoch may be that of a promotion, which
   * must not reach the old side. Hot path.
   */
  observePeerCounter(counter: number, isSameEpoch: boolean): void {
    if (isSameEpoch || counter - this.current < PROMOTION_COUNTER_JUMP / 2) this.observe(counter);
  }

  /** Advances the clock to a client's counter. Returns false, and does nothing, if that is implausibly far ahead. */
  observeClientCounter(counter: number): boolean {
    if (counter <= this.current) return true;
    if (counter >= CLIENT_COUNTER_MAX || counter - this.current > CLIENT_COUNTER_JUMP_MAX) return false;
    this.observe(counter);
    return true;
  }

  /**
   * Issues a new Lamport counter, above `watermark` and all counters used or seen. Returns 0 if the durably reserved
   * range (the lease) does not reach that far yet: an extension is then in progress, and the caller refuses the
   * operation as retryable. Hot path.
   */
  next(watermark: number): number {
    const counter = Math.max(watermark, this.current) + 1;
    if (counter > this.#leaseEnd) {
      this.observe(watermark);
      this.extendLease();
      return 0;
    }
    this.current = counter;
    if (this.#leaseEnd - counter < TIMESTAMPS_PER_LEASE / 2) this.extendLease();
    return counter;
  }

  /** Extends the lease if the counters of others have passed it, so that a restart does not take the clock back. */
  coverObserved(): void {
    if (this.current > this.#leaseEnd) this.extendLease();
  }

  /**
   * Whether `count` timestamps above the counter `watermark` can be issued now. If not, starts reserving more on disk.
   */
  hasStamps(watermark: number, count: number): boolean {
    if (Math.max(watermark, this.current) + count <= this.#leaseEnd) return true;
    this.observe(watermark);
    this.extendLease();
    return false;
  }

  /**
   * Durably reserves more timestamps, and calls `done` once one can be issued. Does nothing if a reservation is already
   * in progress.
   */
  extendLease(done?: () => void): void {
    if (this.#leasing) return;
    this.#leasing = true;
    const end = this.current + TIMESTAMPS_PER_LEASE;
    this.#lease(end, () => {
      this.#leasing = false;
      this.#leaseEnd = end;
      if (this.canIssueTimestamp) done?.();
      else this.extendLease(done);
    });
  }
}
