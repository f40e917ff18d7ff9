import { SWEEP_INTERVAL_MS } from '../../model/limits.js';
import type { PeerLink } from '../links/peer-link.js';
import { THRESHOLDS } from './thresholds.js';

type Peer = { readonly caller: { readonly session: { readonly heardMs: number } } | undefined };

/** How long to wait for something that has lately been slow: twice as long as its longest delay, which fades. */
export class Patience {
  #longestMs = 0;
  readonly #msMax: number;

  constructor(msMax: number) {
    this.#msMax = msMax;
  }

  /** A delay that no patience would have outlasted was a fault, and says nothing about the next one. */
  onDelay(ms: number): void {
    if (ms < this.#msMax) this.#longestMs = Math.max(this.#longestMs, ms);
  }

  fade(elapsedMs: number): void {
    this.#longestMs *= 1 - elapsedMs / THRESHOLDS.busyForMs;
  }

  get ms(): number {
    return Math.min(this.#msMax, 2 * this.#longestMs);
  }
}

/**
 * Finds out quickly that a peer has gone silent (docs/design/proposers.md#silent-peers). It counts sweeps and not the clock, so that
 * a pause of this node counts against no peer.
 */
export class Silence {
  /** Whether something waits for the peer, which is then pinged even if it shares no data with this node. A sweep resets it. */
  isAwaited = false;
  readonly patience: Patience = new Patience(THRESHOLDS.busyUnresponsiveAfterMs);
  /** For how long the peer has sent nothing since `#heardMs`; 0 until it is pinged. */
  #quietMs = 0;
  #heardMs = 0;
  #takenBytes = 0;
  #isOver = false;
  readonly #peer: Peer;

  constructor(peer: Peer) {
    this.#peer = peer;
  }

  /** On a congested link an answer waits behind the peer's own data. So its connection to this node counts too, also once it has ended. Hot path. */
  heardMsOn(link: PeerLink): number {
    return Math.max(this.#heardMs, link.heardMs, this.#peer.caller?.session.heardMs ?? 0);
  }

  /** Whether the peer has been quiet for too long, and has sent nothing since. Hot path. */
  lasts(link: PeerLink): boolean {
    return this.#isOver && this.heardMsOn(link) === this.#heardMs;
  }

  /** `mayPing`: this node works, and may need the peer at any moment. */
  sweep(link: PeerLink, nowMs: number, mayPing: boolean, limitMs: number): void {
    const { isUp, takenBytes } = link;
    const heardMs = this.heardMsOn(link);
    if (!isUp || heardMs !== this.#heardMs) {
      // Under load the sweeps are late, so by their count a freeze would seem short enough to be a pause.
      const wasPause = heardMs - this.#heardMs < THRESHOLDS.busyUnresponsiveAfterMs;
      if (isUp && this.#quietMs !== 0 && wasPause) this.patience.onDelay(this.#quietMs + SWEEP_INTERVAL_MS);
      this.#quietMs = 0;
      this.#isOver = false;
    } else if (this.#quietMs === 0) {
      if (mayPing || this.isAwaited) {
        // The regular poll of the peer's clock leaves out a link whose ping is unanswered.
        link.ping(link.isClockPollDue(nowMs));
        this.#quietMs = SWEEP_INTERVAL_MS;
      }
    }
    // The ping may wait behind data, which the peer is taking.
    else if (link.retainedBytes === 0 || takenBytes === this.#takenBytes) this.#quietMs += SWEEP_INTERVAL_MS;
    // The limit allows one sweep for the round trips.
    const travelMs = Math.max(0, THRESHOLDS.roundTrips * link.roundTrip.ms - SWEEP_INTERVAL_MS);
    this.#isOver ||= this.#quietMs >= limitMs + travelMs;
    this.#heardMs = heardMs;
    this.#takenBytes = takenBytes;
    this.isAwaited = false;
  }
}
