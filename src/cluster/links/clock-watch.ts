import { FRAME_HEADER_BYTES, frameCorrelation, serverOf } from '@memdb/protocol';
import type { MajorityClock, ReportedClock } from './majority-clock.js';
import { PEER_CLOCK_POLL_INTERVAL_MS, type PeerLink, type PeerLinkContext } from './peer-link.js';
import { TICK_MS } from './timing.js';

/** A gap between ticks longer than this means that the process was paused. */
const PROCESS_PAUSE_THRESHOLD_MS: number = 3 * TICK_MS;
/** Over a sound link, a reading is replaced before it is older than this. */
const READING_DUE_MS: number = PEER_CLOCK_POLL_INTERVAL_MS + TICK_MS;
const CLOCK_SKEW_WARNING =
  'The clock of this machine differs from those of most members. Values expire by theirs; see that all machines keep time (NTP).';

export interface ClockSkewMonitorOptions {
  /** UUID of this node. */
  readonly self: string;
  readonly clock: MajorityClock;
  readonly context: PeerLinkContext;
  /** Connections to the other members, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
}

/** Feeds the members' clock readings to `MajorityClock`, and warns while this machine's clock differs from them. */
export class ClockSkewMonitor {
  readonly #options: ClockSkewMonitorOptions;
  /** The age of each reading, as the sum of the ticks since it arrived. */
  readonly #agesMs: WeakMap<ReportedClock, number> = new WeakMap();
  /** The links over which the clock of another server has been read. */
  readonly #foreignLinks: WeakSet<PeerLink> = new WeakSet();
  #isLocalClockSkewed = false;
  #lastTickMs = 0;
  /** Whether this process was paused before the last tick. Expiry then waits for fresh clock readings from members. */
  #wasProcessPaused = false;

  constructor(options: ClockSkewMonitorOptions) {
    this.#options = options;
    const help = 'How far this clock is ahead of most members; 0 within two seconds.';
    options.context.telemetry.gauge('clock_ahead_seconds', help, () => options.clock.aheadMs / 1000);
  }

  /** Handles a member's answer to a `ping`, which carries its clock. */
  onAnswer(link: PeerLink, view: DataView, start: number, end: number): void {
    const wasRecent = link.clock?.isRecent === true;
    link.onPingReply(
      frameCorrelation(view, start),
      view,
      start + FRAME_HEADER_BYTES,
      end,
      this.#options.clock.monotonicMs(),
    );
    if (!wasRecent || this.#wasProcessPaused) this.updateClock();
  }

  /** Updates the majority clock every `TICK_MS`, except after a process pause, when the peers' readings are stale. */
  tick(nowMs: number): void {
    this.#wasProcessPaused = nowMs - this.#lastTickMs > PROCESS_PAUSE_THRESHOLD_MS;
    this.#lastTickMs = nowMs;
    for (const link of this.#options.links)
      if (link?.clock !== undefined) this.#agesMs.set(link.clock, (this.#agesMs.get(link.clock) ?? 0) + TICK_MS);
    if (!this.#wasProcessPaused) this.updateClock();
  }

  updateClock(): void {
    const { self, clock, context, links, reachable } = this.#options;
    // The nodes of a server share one clock, which counts once.
    const clocks = new Map<string, ReportedClock>();
    for (const link of links) {
      if (link?.isUp !== true || link.clock === undefined || link.peer === undefined) continue;
      const server = serverOf(link.peer.identity);
      if (server === serverOf(self)) continue;
      this.#foreignLinks.add(link);
      if (clocks.get(server)?.isRecent === true) continue;
      const overdueMs = Math.max(0, (this.#agesMs.get(link.clock) ?? 0) - READING_DUE_MS);
      const { wallMs, requestedMs, heardMs, isRecent } = link.clock;
      clocks.set(server, { wallMs, requestedMs, heardMs, overdueMs, isRecent: isRecent && reachable(link.number) });
    }
    if (!links.some((link) => link !== undefined && this.#foreignLinks.has(link))) clock.forgetOthers();
    clock.update([...clocks.values()], context.turn.nowMs);
    const { aheadMs } = clock;
    if ((aheadMs !== 0) === this.#isLocalClockSkewed) return;
    this.#isLocalClockSkewed = aheadMs !== 0;
    if (aheadMs === 0) context.telemetry.log('info', 'clock-right', {});
    else context.telemetry.log('warn', 'clock-wrong', { aheadMs: Math.round(aheadMs), message: CLOCK_SKEW_WARNING });
  }
}
