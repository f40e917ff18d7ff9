import { majorityOf } from '../../model/majority.js';
import type { Clock } from '../../ports/clock.js';

/** The last reading of a member's clock. */
export interface ReportedClock {
  /** The member's wall-clock time in Unix milliseconds. */
  readonly wallMs: number;
  /** Local monotonic time at which the reading was requested. The member read its clock between this and `heardMs`. */
  readonly requestedMs: number;
  readonly heardMs: number;
  /** True while the member is reachable. */
  readonly isRecent: boolean;
  /** For how long the next reading has been overdue. Counted in ticks, so that no jump of a local clock adds to it. */
  readonly overdueMs?: number;
}

/** Skew from the majority's clock up to which the local clock is used uncorrected. Allows for readings a second old. */
export const CLOCKS_AGREE_MS = 2000;
/** Cap on the measured round trip of a clock reading, so that a local clock jump cannot widen the tolerated skew. */
const ROUND_TRIP_MS_MAX = 5000;
/** The most time that counts between two updates of an isolated node. More may be a jump of its monotonic clock. */
const ISOLATED_STEP_MS_MAX = 1000;

/**
 * The wall clock by which values expire. It follows the majority of the cluster's clocks, so one wrong clock has no
 * effect.
 *
 * Invariant: a value expires when a majority of the clocks of this node and its connected members have passed its
 * expiry, and not before. An isolated node still writes, and what it writes lasts. So it advances the time that it
 * last agreed on, and takes that for a second clock.
 *
 * A clock reading may have been taken at any time during its round trip. The local clock counts as wrong only if it
 * fits no such time, and is then replaced by the time that lets values live longest. So no delay makes a value expire
 * early.
 *
 * When an even number of clocks splits in half, a value lives longer: it expires by the slower half, and its time to
 * live starts by the faster half.
 */
export class MajorityClock {
  readonly #own: Clock;
  /**
   * Range, in Unix milliseconds, to which the local clock is clamped when checking expiry, so that it stays close to
   * the clocks of most members.
   */
  #expiryCorrection: ClockCorrectionBounds = NO_CORRECTION;
  /**
   * Range to which the local clock is clamped when a time to live starts, so that it stays close to the clocks of most
   * members. Stored as offsets from monotonic time.
   */
  #ttlStartCorrection: ClockCorrectionBounds = NO_CORRECTION;
  /**
   * What the majority's clock shows, as an offset from monotonic time. Unlike a reading it does not age, so a reading that comes
   * late under load does not make the local clock seem ahead.
   */
  #offsetOfMajority = { leastMs: NO_CORRECTION.fromMs, mostMs: NO_CORRECTION.toMs };
  /** When `update` was last called; undefined unless a member's clock has been read. */
  #updatedAtMs: number | undefined;

  constructor(own: Clock) {
    this.#own = own;
  }

  /** Wall-clock time, corrected by the majority of the cluster's clocks. Values expire when it reaches their expiry. */
  wallMs(): number {
    return applyCorrection(this.#expiryCorrection, this.#own.wallMs());
  }

  /**
   * The current time in Unix milliseconds, corrected by the cluster's clocks, from which a new time to live is counted.
   */
  beginMs(): number {
    const nowMs = this.#own.monotonicMs();
    return nowMs + applyCorrection(this.#ttlStartCorrection, this.#own.wallMs() - nowMs);
  }

  /** Reads the monotonic clock afresh, since the time cached per event-loop turn may predate a process pause. */
  monotonicMs(): number {
    return this.#own.monotonicMs();
  }

  /** How far the local clock is ahead of the majority's; negative if behind, 0 if they agree. */
  get aheadMs(): number {
    const ownMs = this.#own.wallMs() - this.#own.monotonicMs();
    const { leastMs, mostMs } = this.#offsetOfMajority;
    if (ownMs > mostMs + CLOCKS_AGREE_MS) return ownMs - mostMs;
    return ownMs < leastMs - CLOCKS_AGREE_MS ? ownMs - leastMs : 0;
  }

  /** The cluster has no other server any more. */
  forgetOthers(): void {
    this.#updatedAtMs = undefined;
  }

  /** Keeps only the bounds that let values live longer. */
  #goOnAlone(elapsedMs: number): void {
    const { toMs, aboveMs } = this.#expiryCorrection;
    const { fromMs, belowMs } = this.#ttlStartCorrection;
    this.#expiryCorrection = { ...NO_CORRECTION, toMs: toMs + elapsedMs, aboveMs: aboveMs + elapsedMs };
    this.#ttlStartCorrection = { ...NO_CORRECTION, fromMs, belowMs };
  }

  /** Recomputes the corrections of the local clock from the connected members' clock readings. `nowMs` is monotonic. */
  update(readings: readonly ReportedClock[], nowMs: number): void {
    const lastMs = this.#updatedAtMs;
    if (lastMs !== undefined || readings.length !== 0) this.#updatedAtMs = nowMs;
    if (lastMs !== undefined && !readings.some(({ isRecent }) => isRecent)) {
      this.#goOnAlone(Math.min(nowMs - lastMs, ISOLATED_STEP_MS_MAX));
      return;
    }
    const majority = majorityOf(readings.length + 1);
    const roundTripMs = ({ requestedMs, heardMs }: ReportedClock): number =>
      Math.min(heardMs - requestedMs, ROUND_TRIP_MS_MAX);
    // A recent reading is not extrapolated to now, because the local monotonic clock may jump.
    const shownMs = ({ wallMs, heardMs, isRecent, overdueMs = 0 }: ReportedClock): number =>
      wallMs + (isRecent ? overdueMs : nowMs - heardMs);
    const earliest = readings.map(shownMs).sort((a, b) => b - a);
    const latest = readings.map((clock) => shownMs(clock) + roundTripMs(clock)).sort((a, b) => b - a);
    this.#expiryCorrection = {
      fromMs: earliest[majority - 1] ?? NO_CORRECTION.fromMs,
      belowMs: earliest[majority - 1] ?? NO_CORRECTION.fromMs,
      toMs: (latest[majority - 2] ?? NO_CORRECTION.toMs) + CLOCKS_AGREE_MS,
      aboveMs: (earliest[majority - 2] ?? NO_CORRECTION.toMs) + CLOCKS_AGREE_MS,
    };
    const least = readings.map(({ wallMs, heardMs }) => wallMs - heardMs).sort((a, b) => a - b);
    // A reading is rounded down to a millisecond.
    const most = readings.map(({ wallMs, requestedMs }) => wallMs + 1 - requestedMs).sort((a, b) => a - b);
    this.#offsetOfMajority = {
      leastMs: least[readings.length - majority] ?? NO_CORRECTION.fromMs,
      mostMs: most[readings.length + 1 - majority] ?? NO_CORRECTION.toMs,
    };
    this.#ttlStartCorrection = {
      fromMs: (least[majority - 2] ?? NO_CORRECTION.fromMs) - CLOCKS_AGREE_MS,
      belowMs: (most[majority - 2] ?? NO_CORRECTION.fromMs) - CLOCKS_AGREE_MS,
      toMs: most[majority - 1] ?? NO_CORRECTION.toMs,
      aboveMs: most[majority - 1] ?? NO_CORRECTION.toMs,
    };
  }
}

/**
 * Bounds for correcting the local clock. A time between `fromMs` and `toMs` is used unchanged; an earlier one is
 * replaced by `belowMs`, a later one by `aboveMs`.
 */
interface ClockCorrectionBounds {
  readonly fromMs: number;
  readonly toMs: number;
  readonly belowMs: number;
  readonly aboveMs: number;
}

const NO_CORRECTION: ClockCorrectionBounds = {
  fromMs: Number.NEGATIVE_INFINITY,
  toMs: Number.POSITIVE_INFINITY,
  belowMs: 0,
  aboveMs: 0,
};

function applyCorrection({ fromMs, toMs, belowMs, aboveMs }: ClockCorrectionBounds, ms: number): number {
  return ms < fromMs ? belowMs : ms > toMs ? aboveMs : ms;
}
