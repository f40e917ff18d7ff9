/** How many of the latest samples `RoundTripTime` considers. Pings are at most about a second apart. */
const SAMPLES_KEPT = 8;
/** A zone counts as equally near as another if its round trip is at most this much longer. */
const EQUALLY_NEAR_FACTOR = 1.25;
const EQUALLY_NEAR_EXTRA_MS = 1;

/** The round-trip time of a network path: the shortest of the latest samples, since queues and pauses only add time. */
export class RoundTripTime {
  /** Milliseconds; 0 before the first sample. */
  ms = 0;
  readonly #samples: number[] = [];

  get isMeasured(): boolean {
    return this.#samples.length !== 0;
  }

  addSample(ms: number): void {
    if (this.#samples.push(ms) > SAMPLES_KEPT) this.#samples.shift();
    this.ms = Math.min(...this.#samples);
  }
}

/**
 * Ranks zones by distance, the nearest lowest. `ownZone` is first. Zones with similar round-trip times share a rank, so
 * that noise does not send all traffic to one of them. A zone that is not measured yet has the time infinity.
 */
export function rankZones(roundTripsMs: ReadonlyMap<string, number>, ownZone?: string): Map<string, number> {
  const ranks = new Map<string, number>();
  if (ownZone !== undefined && roundTripsMs.has(ownZone)) ranks.set(ownZone, 0);
  let rank = ranks.size - 1;
  let equallyNearUpToMs = -1;
  for (const [zone, ms] of [...roundTripsMs].sort(([, one], [, other]) => one - other || 0)) {
    if (zone === ownZone) continue;
    if (ms > equallyNearUpToMs) {
      rank++;
      equallyNearUpToMs = ms * EQUALLY_NEAR_FACTOR + EQUALLY_NEAR_EXTRA_MS;
    }
    ranks.set(zone, rank);
  }
  return ranks;
}

/** Copies preference lists of `replicas` entries each, and sorts each by rank. Entries of equal rank keep their order. */
export function sortPreferenceLists(
  lists: Uint16Array,
  replicas: number,
  rankOf: (entry: number) => number,
): Uint16Array {
  const sorted = lists.slice();
  for (let first = 0; first < sorted.length; first += replicas) {
    sorted.subarray(first, first + replicas).sort((one, other) => rankOf(one) - rankOf(other));
  }
  return sorted;
}
