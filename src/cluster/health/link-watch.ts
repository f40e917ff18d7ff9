import type { PeerLink } from '../links/peer-link.js';
import { TICK_MS } from '../links/timing.js';
import { PauseAwareClock } from './pause-aware-clock.js';
import { PeerRecords } from './peer-record.js';
import { THRESHOLDS } from './thresholds.js';

/**
 * Maximum number of keep-alive pings per tick, which makes 250 a second of 36 bytes each way. With up to 100 members
 * each idle link is pinged without delay; pinging 1,000 members takes four seconds.
 */
const PINGS_PER_TICK_MAX = 50;

/** Detects links that are connected but unresponsive. A closed connection is noticed at once, without this. */
export class UnresponsiveLinkDetector {
  readonly peers: PeerRecords = new PeerRecords();
  readonly #clock: PauseAwareClock = new PauseAwareClock(TICK_MS);
  #nextLinkIndexToPing = 0;

  /**
   * Pings idle links and resets dead ones. Calls `onChanged` for each link that has stopped or resumed answering.
   * Called every `TICK_MS` or later.
   */
  tick(nowMs: number, links: readonly (PeerLink | undefined)[], onChanged: (link: PeerLink) => void): void {
    const pausedMs = this.#clock.tick(nowMs);
    for (const link of links) {
      if (link?.isUp !== true) continue;
      if (link.unansweredPingSinceMs !== 0)
        link.unansweredPingSinceMs = Math.min(nowMs, link.unansweredPingSinceMs + pausedMs);
      const unansweredMs = link.unansweredPingSinceMs === 0 ? 0 : nowMs - link.unansweredPingSinceMs;
      const [peer, isUnreachable] = [this.peers.of(link.number), unansweredMs >= THRESHOLDS.unreachableAfterMs];
      if (isUnreachable !== peer.isUnreachable) {
        peer.isUnreachable = isUnreachable;
        onChanged(link);
      }
      if (unansweredMs >= THRESHOLDS.redialAfterMs) link.reset(`silent for ${Math.round(nowMs - link.heardMs)} ms`);
    }
    this.#pingIdleLinks(nowMs, links, pausedMs !== 0);
  }

  /** After a pause, all readings of clocks are stale. */
  #pingIdleLinks(nowMs: number, links: readonly (PeerLink | undefined)[], wasPaused: boolean): void {
    let pinged = 0;
    for (let step = 0; step < links.length && pinged < PINGS_PER_TICK_MAX; step++) {
      this.#nextLinkIndexToPing = (this.#nextLinkIndexToPing + 1) % links.length;
      const link = links[this.#nextLinkIndexToPing];
      if (link?.isUp !== true || link.unansweredPingSinceMs !== 0) continue;
      const isDue =
        wasPaused || this.peers.of(link.number).isNeeded
          ? nowMs - link.heardMs >= THRESHOLDS.pingIdleAfterMs || link.isClockPollDue(nowMs)
          : link.isClockPollDue(nowMs, THRESHOLDS.pingUnneededAfterMs);
      if (!isDue) continue;
      link.ping();
      pinged++;
    }
  }
}
