import type { PeerLink } from '../links/peer-link.js';
import { THRESHOLDS } from './thresholds.js';

/** A link that carries less between two probes is not in use. */
const IN_USE_BYTES = 200;

/** Measures the round trip to one peer, on a clock without this node's pauses (docs/design/proposers.md#slow-holders). */
export class LinkProbe {
  #connection: object | undefined;
  #ping = 0;
  #sentMs = 0;
  /** The bytes that the link had taken at the last two probes, and the times of the last two stalls. */
  #bytes: readonly number[] = [0, 0];
  #stallsMs: readonly number[] = [Number.NEGATIVE_INFINITY, Number.NEGATIVE_INFINITY];
  #distanceMs = 0;

  /** Returns 0 for a short and sound link. `isWanted`: the peer says that it stalls. */
  measure(link: PeerLink, nowMs: number, isWanted: boolean): number {
    const { stallsWithinMs, stallingForMs, stalledRoundTripMs } = THRESHOLDS;
    if (link.peer !== this.#connection)
      [this.#connection, this.#ping, this.#bytes, this.#distanceMs] = [link.peer, 0, [0, 0], 0];
    if (link.isUp) this.#probe(link, nowMs, isWanted || nowMs - this.#stallsMs[1] < stallsWithinMs);
    // The lowest time of a connection counts, since a higher one comes from load, which would follow the keys.
    const ms = link.isLong ? Math.min(Math.ceil(link.roundTrip.ms), stalledRoundTripMs - 1) : 0;
    if (ms < 0.8 * this.#distanceMs || this.#distanceMs === 0) this.#distanceMs = ms;
    const lastMs = this.#stallsMs[1];
    return nowMs - lastMs < stallingForMs && lastMs - this.#stallsMs[0] < stallsWithinMs
      ? stalledRoundTripMs
      : this.#distanceMs;
  }

  #probe(link: PeerLink, nowMs: number, isWanted: boolean): void {
    const { probeEveryMs, stallAfterMs, backlogBytes } = THRESHOLDS;
    const bytes = link.takenBytes + link.retainedBytes;
    if (link.lastAnsweredPing < this.#ping) {
      const isLate =
        nowMs - this.#sentMs > stallAfterMs + 2 * link.roundTrip.ms && bytes - this.#bytes[0] < backlogBytes;
      if (isLate && this.#stallsMs[1] <= this.#sentMs) this.#stallsMs = [this.#stallsMs[1], nowMs];
    } else if (nowMs - this.#sentMs >= probeEveryMs) {
      if (isWanted || bytes - this.#bytes[1] > IN_USE_BYTES) this.#ping = link.ping(false);
      this.#sentMs = nowMs;
      this.#bytes = [this.#bytes[1], bytes];
    }
  }
}
