import type { PeerLink } from './peer-link.js';
import { TICK_MS } from './timing.js';

/** A link is pinged after this long without incoming bytes. */
const PING_AFTER_IDLE_MS = 300;
/**
 * A peer counts as unreachable, and is tried last, when a ping is unanswered for this long: 1.1 to 1.5 s after its last
 * traffic. That is much sooner than SWIM declares it dead, so requests do not keep waiting for it.
 */
const UNREACHABLE_AFTER_MS = 800;
/**
 * The connection is dropped and dialed again when a ping is unanswered for this long. The peer may have restarted, even
 * elsewhere, unnoticed: TCP needs 15 minutes to give up, and stops sending once the peer's window is full.
 */
const RECONNECT_AFTER_MS = 4500;
/**
 * Maximum number of keep-alive pings per tick, which makes 250 a second of 36 bytes each way. With up to 100 members
 * each idle link is pinged without delay; pinging 1,000 members takes four seconds.
 */
const PINGS_PER_TICK_MAX = 50;
/** A longer gap between ticks means that this process was paused. That time does not count against any peer. */
const PROCESS_PAUSE_THRESHOLD_MS = 3 * TICK_MS;

/** Detects links that are connected but unresponsive. A closed connection is noticed at once, without this. */
export class UnresponsiveLinkDetector {
  readonly #unresponsiveLinks: Set<PeerLink> = new Set();
  #lastTickMs = 0;
  #nextLinkIndexToPing = 0;

  isSilent(link: PeerLink): boolean {
    return this.#unresponsiveLinks.has(link);
  }

  forget(link: PeerLink): void {
    this.#unresponsiveLinks.delete(link);
  }

  /**
   * Pings idle links and resets dead ones. Calls `onChanged` for each link that has stopped or resumed answering.
   * Called every `TICK_MS` or later.
   */
  tick(nowMs: number, links: readonly (PeerLink | undefined)[], onChanged: (link: PeerLink) => void): void {
    const isLate = this.#lastTickMs !== 0 && nowMs - this.#lastTickMs > PROCESS_PAUSE_THRESHOLD_MS;
    this.#lastTickMs = nowMs;
    for (const link of links) {
      if (link?.isUp !== true) continue;
      if (isLate && link.unansweredPingSinceMs !== 0) link.unansweredPingSinceMs = nowMs;
      const unansweredMs = link.unansweredPingSinceMs === 0 ? 0 : nowMs - link.unansweredPingSinceMs;
      const isSilent = unansweredMs >= UNREACHABLE_AFTER_MS;
      if (isSilent !== this.#unresponsiveLinks.has(link)) {
        if (isSilent) this.#unresponsiveLinks.add(link);
        else this.#unresponsiveLinks.delete(link);
        onChanged(link);
      }
      if (unansweredMs >= RECONNECT_AFTER_MS) link.reset(`silent for ${Math.round(nowMs - link.heardMs)} ms`);
    }
    this.#pingIdleLinks(nowMs, links);
  }

  #pingIdleLinks(nowMs: number, links: readonly (PeerLink | undefined)[]): void {
    let pinged = 0;
    for (let step = 0; step < links.length && pinged < PINGS_PER_TICK_MAX; step++) {
      this.#nextLinkIndexToPing = (this.#nextLinkIndexToPing + 1) % links.length;
      const link = links[this.#nextLinkIndexToPing];
      if (link?.isUp !== true || link.unansweredPingSinceMs !== 0) continue;
      if (nowMs - link.heardMs < PING_AFTER_IDLE_MS && !link.isClockPollDue(nowMs)) continue;
      link.ping();
      pinged++;
    }
  }
}
