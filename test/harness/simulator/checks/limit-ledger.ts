import type { TryAddResult } from '@memdb/client';

/** One `tryAdd`, in virtual time. One of unknown outcome never ends. */
export interface LimitedCall {
  readonly amount: bigint;
  readonly begunAtMs: number;
  endedAtMs: number;
  result: TryAddResult | 'void' | undefined;
}

/** The clocks of sound nodes differ by less. */
const CLOCK_ERROR_MS = 300;
const NEVER = Number.POSITIVE_INFINITY;

const sumOf = (calls: readonly LimitedCall[]): bigint => calls.reduce((sum, { amount }) => sum + amount, 0n);
const isAdded = ({ result }: LimitedCall): boolean => typeof result === 'object' && result.added;
const mayCount = (call: LimitedCall): boolean => call.result === undefined || isAdded(call);

/** The history of a counter that gets only `tryAdd`: it admits no more than its maximum, and refuses only what does not fit. */
export class LimitLedger {
  readonly name: string;
  readonly max: bigint;
  /** 0 for a quota. */
  readonly ttlMs: number;
  readonly calls: LimitedCall[] = [];
  /** For how long an add counts at least, and at most. */
  readonly #leastMs: number;
  readonly #mostMs: number;

  constructor(name: string, max: bigint, ttlMs: number, movesClocks: boolean) {
    this.name = name;
    this.max = max;
    this.ttlMs = ttlMs;
    const errorMs = movesClocks ? NEVER : CLOCK_ERROR_MS;
    this.#leastMs = ttlMs === 0 ? NEVER : ttlMs - errorMs;
    this.#mostMs = ttlMs === 0 ? NEVER : ttlMs + ttlMs / 16 + errorMs;
  }

  begin(amount: bigint, begunAtMs: number): LimitedCall {
    const call = { amount, begunAtMs, endedAtMs: NEVER, result: undefined };
    this.calls.push(call);
    return call;
  }

  /** Call it once all calls have ended. */
  problems(): string[] {
    return this.calls.flatMap((call, at) => {
      const problem = typeof call.result === 'object' ? this.#problemOf(call, call.result) : undefined;
      return problem === undefined ? [] : `call ${at} from ${call.begunAtMs} ms ${problem}`;
    });
  }

  #problemOf(call: LimitedCall, { added, remaining, retryAfterMs }: TryAddResult): string | undefined {
    const { max } = this;
    const [least, most] = this.boundsOfSum(call.begunAtMs, call.endedAtMs, call);
    const sum = max - remaining - (added ? call.amount : 0n);
    if (sum < least || sum > most) return `has found the sum ${sum}, and not ${least} to ${most}`;
    const together = this.calls.filter(
      (other) =>
        isAdded(other) && other.begunAtMs >= call.begunAtMs && other.endedAtMs < call.begunAtMs + this.#leastMs,
    );
    if (sumOf(together) > max) return `begins a window that has admitted ${sumOf(together)} of ${max}`;
    // Only the retry of a refused call may fit by now.
    const fits = call.amount <= remaining;
    if (added || fits ? retryAfterMs !== 0 : retryAfterMs === 0) return `is told to wait ${retryAfterMs} ms`;
    const everFits = fits || (this.ttlMs !== 0 && call.amount <= max);
    if (!added && everFits !== (retryAfterMs !== undefined)) return `is told to wait ${retryAfterMs} ms`;
    return (retryAfterMs ?? 0) > this.#mostMs ? `is told to wait ${retryAfterMs} ms` : undefined;
  }

  /** The least and the most that an operation of this time can find, without the amount of `own`. */
  boundsOfSum(begunAtMs: number, endedAtMs: number, own?: LimitedCall): [bigint, bigint] {
    const others = this.calls.filter((call) => call !== own);
    const sure = others.filter(
      (call) => isAdded(call) && call.endedAtMs < begunAtMs && call.begunAtMs + this.#leastMs > endedAtMs,
    );
    const possible = others.filter(
      (call) => mayCount(call) && call.begunAtMs <= endedAtMs && call.endedAtMs + this.#mostMs >= begunAtMs,
    );
    return [sumOf(sure), sumOf(possible)];
  }
}
