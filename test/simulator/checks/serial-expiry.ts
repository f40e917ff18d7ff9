import { type ClockErrors, ROUNDING_MS } from './check-expiry.js';
import type { RegisterOperation } from './check-register.js';
import { writtenBy } from './register-model.js';
import type { SerialEvent } from './serial-history.js';

export interface ExpiryOptions {
  /** The virtual time of each moment of the history, starting with moment 1. */
  readonly momentsMs: readonly number[];
  readonly clocks: ClockErrors;
}

/**
 * Models each expiry as an operation that removes its own value and no other. The coordinator fixes the deadline while
 * the write runs (docs/design/quorum.md#expiry-and-eviction). So the value expires no sooner than its time to live
 * after the write began, and no later than that after the answer. Linearizability then ensures that it does not come
 * back.
 */
export function expiriesOf(events: readonly SerialEvent[], { momentsMs, clocks }: ExpiryOptions): RegisterOperation[] {
  /** A position between the last moment before `ms` and the next one. */
  const placeOf = (ms: number): number => {
    const next = momentsMs.findIndex((momentMs) => momentMs > ms);
    return next === -1 ? Number.POSITIVE_INFINITY : next + 0.5;
  };
  return events.flatMap(({ input, ttlMs, begun, output, answered }): RegisterOperation[] => {
    const value = writtenBy(input);
    if (ttlMs === 0 || value === undefined) return [];
    const expiry = { kind: 'expire', value } as const;
    const soonestMs = momentsMs[begun - 1] + ttlMs - ROUNDING_MS - clocks.soonMs;
    const from = Math.max(begun, placeOf(soonestMs));
    if (from === Number.POSITIVE_INFINITY) return [];
    const until = output === undefined ? from : placeOf(momentsMs[answered - 1] + ttlMs + ROUNDING_MS + clocks.lateMs);
    const isSure = output !== undefined && until !== Number.POSITIVE_INFINITY;
    return [
      {
        input: expiry,
        output: isSure ? { kind: 'done' } : undefined,
        begun: from,
        answered: isSure ? until : Number.POSITIVE_INFINITY,
      },
    ];
  });
}
