import type { Clock } from '../../ports/clock.js';

/** The last reading of a member's clock. */
export interface ToldClock {
  /** Unix milliseconds; 0 from a release that does not tell its clock. */
  readonly wallMs: number;
  /** When it was asked, by this node's monotonic clock. */
  readonly askedMs: number;
  /** True while the member answers, so that the reading is only a moment old. */
  readonly isRecent: boolean;
}

/**
 * While the local clock is within this distance of the majority's, it is used as it is. A member's reading may be a
 * second old, plus the time that its answer took.
 */
export const CLOCKS_AGREE_MS = 2000;

/**
 * The wall clock by which values expire. It follows the majority of the cluster's clocks, so one wrong clock has no
 * effect.
 *
 * Invariant: a value expires when a majority of the clocks of this node and its connected members have passed the
 * deadline, and not before. A node without connections uses its own clock; it cannot affect other nodes then.
 *
 * When an even number of clocks splits in half, a value lives longer: it expires by the slower half, and its time to
 * live starts by the faster half.
 */
export class MajorityClock {
  readonly #own: Clock;
  /** Bounds for `wallMs`, in Unix milliseconds. */
  #over: Span = ANY;
  /** Bounds for `beginMs`, as offsets from the local monotonic clock. */
  #begun: Span = ANY;

  constructor(own: Clock) {
    this.#own = own;
  }

  /** Values with a deadline up to this time have expired. */
  wallMs(): number {
    return within(this.#over, this.#own.wallMs());
  }

  /** The start, in Unix milliseconds, of a time to live that begins now. */
  beginMs(): number {
    const nowMs = this.#own.monotonicMs();
    return nowMs + within(this.#begun, this.#own.wallMs() - nowMs);
  }

  /** How far the local clock is ahead of the majority's; negative if behind, 0 if they agree. */
  get aheadMs(): number {
    const ownMs = this.#own.wallMs();
    const { fromMs, toMs } = this.#over;
    if (ownMs > toMs) return ownMs - toMs + CLOCKS_AGREE_MS;
    return ownMs < fromMs - CLOCKS_AGREE_MS ? ownMs - fromMs : 0;
  }

  /** Recomputes the bounds from the readings of the connected members. `nowMs` is monotonic. */
  hear(clocks: readonly ToldClock[], nowMs: number): void {
    const told = clocks.filter(({ wallMs }) => wallMs !== 0);
    const majority = Math.floor((told.length + 1) / 2) + 1;
    // A recent reading is not extrapolated to now, because the local monotonic clock may jump.
    const shown = told.map(({ wallMs, askedMs, isRecent }) => (isRecent ? wallMs : wallMs + nowMs - askedMs));
    shown.sort((a, b) => b - a);
    this.#over = {
      fromMs: shown[majority - 1] ?? Number.NEGATIVE_INFINITY,
      toMs: (shown[majority - 2] ?? Number.POSITIVE_INFINITY) + CLOCKS_AGREE_MS,
    };
    const leads = told.map(({ wallMs, askedMs }) => wallMs - askedMs).sort((a, b) => a - b);
    this.#begun = {
      fromMs: (leads[majority - 2] ?? Number.NEGATIVE_INFINITY) - CLOCKS_AGREE_MS,
      toMs: leads[majority - 1] ?? Number.POSITIVE_INFINITY,
    };
  }
}

interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

const ANY: Span = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY };

function within({ fromMs, toMs }: Span, ms: number): number {
  return Math.max(fromMs, Math.min(toMs, ms));
}
