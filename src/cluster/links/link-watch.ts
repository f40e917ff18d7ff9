import type { PeerLink } from './peer-link.js';
import { TICK_MS } from './timing.js';

/** A link is pinged after this long without incoming bytes. */
const PING_AFTER_IDLE_MS = 300;
/**
 * A peer counts as unreachable, and is tried last, when a ping is unanswered for this long. That is 1.1 to 1.5 s after
 * its last bytes: much sooner than SWIM's verdict, so that requests do not keep waiting for a dead peer.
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
export class LinkWatch {
  readonly #silent: Set<PeerLink> = new Set();
  #lastMs = 0;
  #nextLink = 0;

  isSilent(link: PeerLink): boolean {
    return this.#silent.has(link);
  }

  forget(link: PeerLink): void {
    this.#silent.delete(link);
  }

  /** Called every `TICK_MS` or later; `onChanged` is called for links that fell silent, or answer again. */
  tick(nowMs: number, links: readonly (PeerLink | undefined)[], onChanged: (link: PeerLink) => void): void {
    const isLate = this.#lastMs !== 0 && nowMs - this.#lastMs > PROCESS_PAUSE_THRESHOLD_MS;
    this.#lastMs = nowMs;
    for (const link of links) {
      if (link?.isUp !== true) continue;
      if (isLate && link.pingedMs !== 0) link.pingedMs = nowMs;
      const unansweredMs = link.pingedMs === 0 ? 0 : nowMs - link.pingedMs;
      const isSilent = unansweredMs >= UNREACHABLE_AFTER_MS;
      if (isSilent !== this.#silent.has(link)) {
        if (isSilent) this.#silent.add(link);
        else this.#silent.delete(link);
        onChanged(link);
      }
      if (unansweredMs >= RECONNECT_AFTER_MS) link.reset(`silent for ${Math.round(nowMs - link.heardMs)} ms`);
    }
    this.#pingQuietLinks(nowMs, links);
  }

  #pingQuietLinks(nowMs: number, links: readonly (PeerLink | undefined)[]): void {
    let pinged = 0;
    for (let step = 0; step < links.length && pinged < PINGS_PER_TICK_MAX; step++) {
      this.#nextLink = (this.#nextLink + 1) % links.length;
      const link = links[this.#nextLink];
      if (link?.isUp !== true || link.pingedMs !== 0) continue;
      if (nowMs - link.heardMs < PING_AFTER_IDLE_MS && !link.isClockPollDue(nowMs)) continue;
      link.ping();
      pinged++;
    }
  }
}
