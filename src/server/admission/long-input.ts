import type { Telemetry } from '../../ports/telemetry.js';
import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import { Budget, Share } from './budget.js';
import { UNCOUNTED_BYTES } from './client-memory.js';
import { PeriodicChecks } from './periodic-checks.js';

const [KiB, MiB] = [1024, 1024 * 1024];
const [BRISK_BUDGET_BYTES, SLOW_BUDGET_BYTES] = [16 * MiB, 64 * MiB];
const CHECK_MS = 10;
/** A transfer is slow once it has brought less than this at so many checks. A busy node reads more between two checks. */
const [BRISK_BYTES, SLOW_CHECKS] = [256 * KiB, 5];
/** A slow transfer has stalled if it does not bring this much in so many checks. */
const [MOVING_BYTES, STALLED_CHECKS] = [16 * KiB, 50];
const [SMALL_BYTES_MAX, MEDIUM_BYTES_MAX] = [384 * KiB, 2 * MiB];
/** Each database has a lane for each. The size of a transaction is not known until it has arrived. */
const Size = { small: 0, medium: 1, large: 2, unknown: 3 } as const;
/** Slow transfers have a lane for each of these speeds too, in bytes for a check, so that none waits for a much slower one. */
const SPEEDS: readonly number[] = [BRISK_BYTES / 8, BRISK_BYTES / 64, 0];
const SIZES: number = Object.keys(Size).length;

/** The memory for the long requests that are arriving at a node, at all its ports (docs/design/overload.md#long-input). */
export class InputBudgets {
  readonly brisk: Budget;
  readonly slow: Budget;
  readonly checks: PeriodicChecks;
  readonly onWaited: (ms: number) => void;

  constructor(turn: Turn, timers: Timers, telemetry: Telemetry) {
    const waits = telemetry.histogram('admission_wait_seconds', 'Time that a connection waited for its turn.');
    const onWaited = (ms: number): void => waits.observe(ms / 1000);
    // Each transfer that proves slow brings its first bytes along.
    const isHeldUp = (lane: number): boolean =>
      SPEEDS.reduce((sum, _, speed) => sum + this.slow.parkedBytesOf(lane + speed), 0) > SLOW_BUDGET_BYTES;
    this.onWaited = onWaited;
    this.brisk = new Budget({ bytes: BRISK_BUDGET_BYTES, turn, onWaited, isHeldUp });
    this.slow = new Budget({ bytes: SLOW_BUDGET_BYTES, turn, onWaited });
    this.checks = new PeriodicChecks(timers, CHECK_MS);
    turn.addFirstStage(() => {
      this.slow.serve(Number.POSITIVE_INFINITY);
      this.brisk.serve(Number.POSITIVE_INFINITY);
    });
  }
}

/** Paces the long request, or transaction, that one connection is receiving. Hot path. */
export class LongInput {
  readonly #budgets: InputBudgets;
  readonly #resume: () => void;
  #share: Share | undefined = undefined;
  #pace: 'brisk' | 'slow' = 'brisk';
  #lane = 0;
  /** What has arrived, and how much may before the connection must ask again. */
  #bytes = 0;
  #allowedBytes = 0;
  /** Whether it is the client that the transfer waits for. */
  #isAwaited = false;
  #checkedBytes = 0;
  #poorChecks = 0;
  /** For how many checks the transfer has waited for its client. */
  #awaitedChecks = 0;

  /** `resume` has the connection report its input again. */
  constructor(budgets: InputBudgets, resume: () => void) {
    this.#budgets = budgets;
    this.#resume = resume;
  }

  /** Whether a budget counts the input. Otherwise it is client memory. */
  get hasShare(): boolean {
    return this.#share !== undefined;
  }

  /** Whether the connection may go on reading a request of which it has `bytes`. `expectedBytes` is undefined for a transaction. */
  mayRead(database: number, bytes: number, expectedBytes: number | undefined): boolean {
    // The next request has begun.
    if (bytes < this.#bytes) this.release();
    this.#bytes = bytes;
    this.#isAwaited = bytes < this.#allowedBytes || this.#reserve(database, expectedBytes);
    if (this.#isAwaited && this.#share !== undefined && bytes > this.#share.bytes)
      this.#budget.resize(this.#share, this.#lane, bytes);
    return this.#isAwaited;
  }

  /** The connection reads no more until the node lets its request begin. */
  hold(): void {
    this.#isAwaited = false;
  }

  /** The input is gone, or waits for something that only the client can bring about. */
  release(): void {
    if (this.#bytes === 0) return;
    this.#giveUpShare('brisk', 0);
    this.#bytes = this.#awaitedChecks = 0;
  }

  get #budget(): Budget {
    return this.#budgets[this.#pace];
  }

  /** An index of `SPEEDS`. */
  get #speed(): number {
    return this.#pace === 'brisk' ? 0 : SPEEDS.findIndex((bytes) => this.#bytes >= bytes * this.#awaitedChecks);
  }

  #reserve(database: number, expectedBytes: number | undefined): boolean {
    const [budget, bytes] = [this.#budget, this.#bytes];
    this.#share ??= new Share(this.#resume);
    const share = this.#share;
    if (share.waitsSinceMs === undefined && !share.hasTurn)
      this.#lane = SPEEDS.length * (SIZES * database + sizeOf(bytes, expectedBytes)) + this.#speed;
    budget.resize(share, this.#lane, Math.max(0, bytes - UNCOUNTED_BYTES), true);
    if (!budget.enter(share, this.#lane)) return false;
    share.hasTurn = false;
    const whole = expectedBytes !== undefined && expectedBytes > bytes ? expectedBytes : 2 * bytes;
    // A slow client gets memory in step with what it has sent.
    const reserved = this.#pace === 'brisk' ? whole : Math.min(whole, 4 * bytes);
    // A full lane has nothing but parked shares now, and gets room only when one of them is complete.
    this.#allowedBytes = budget.isFull(this.#lane) ? Number.POSITIVE_INFINITY : reserved;
    budget.resize(share, this.#lane, reserved);
    this.#budgets.checks.add(this.#check);
    return true;
  }

  #giveUpShare(pace: 'brisk' | 'slow', allowedBytes: number): void {
    if (this.#share !== undefined) this.#budget.resize(this.#share, this.#lane, 0);
    this.#share = undefined;
    this.#pace = pace;
    this.#allowedBytes = allowedBytes;
    this.#checkedBytes = this.#poorChecks = 0;
  }

  readonly #check = (): boolean => {
    if (this.#share === undefined || !this.#isAwaited) return this.hasShare;
    this.#awaitedChecks++;
    // It has slowed down, and must ask again in another lane.
    if (this.#speed > this.#lane % SPEEDS.length) this.#allowedBytes = 0;
    const isBrisk = this.#pace === 'brisk';
    const arrived = this.#bytes - this.#checkedBytes;
    const isPoor = arrived < (isBrisk ? BRISK_BYTES : MOVING_BYTES);
    if (isBrisk || !isPoor) this.#checkedBytes = this.#bytes;
    if (isPoor) this.#poorChecks++;
    else if (!isBrisk) this.#poorChecks = 0;
    if (this.#poorChecks < (isBrisk ? SLOW_CHECKS : STALLED_CHECKS)) return true;
    // A stalled transfer needs no share until it has shown that it moves again.
    this.#giveUpShare('slow', isBrisk && arrived !== 0 ? 0 : this.#bytes + UNCOUNTED_BYTES);
    this.#resume();
    return this.hasShare;
  };
}

function sizeOf(bytes: number, expectedBytes: number | undefined): number {
  if (expectedBytes === undefined) return bytes > UNCOUNTED_BYTES ? Size.unknown : Size.small;
  if (expectedBytes > MEDIUM_BYTES_MAX) return Size.large;
  return expectedBytes > SMALL_BYTES_MAX ? Size.medium : Size.small;
}
