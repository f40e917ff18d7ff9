import type { MemDbError } from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import type { Link } from '../connection/link.js';
import type { ClientPorts } from '../ports.js';

/** Silence is counted in ticks, so that a pause of the program counts against no node. Option `silentAfterMs` has this many. */
const TICKS = 6;
/** A node is probed when a request has waited for so many. It is left after the rest. */
const PROBE_TICKS = 2;
/** A longer pause of one node was a failure, and earns it no patience. */
const PAUSE_TICKS_MAX = 25;
const COMMON_PAUSE_TICKS_MAX = 100;
/** A silence that begins so soon after a node was left may last `SUCCESSOR_TICKS`: the others take its work over, and are slow at first. */
const HAND_OVER_TICKS = 50;
const SUCCESSOR_TICKS = 18;
const PAUSE_HALF_LIFE_MS = 7000;
/** A connection that has only long polls is probed once in so many ticks. */
const IDLE_TICKS = 10;
/** A node answers nothing while a long request arrives, which is assumed to take this many bytes a millisecond at least. */
const BYTES_PER_MS = 1000;
/** A node gets this much more time for each key of a batch of writes, up to a quarter of its time limit. A repeat would cost as much. */
const MS_PER_WRITTEN_KEY = 0.25;

/** The longest recent pause, which fades. A node gets twice as long. */
class RecentPause {
  #ticks = 0;
  #endedAtMs = 0;

  ticksAt(nowMs: number): number {
    return this.#ticks * 0.5 ** ((nowMs - this.#endedAtMs) / PAUSE_HALF_LIFE_MS);
  }

  note(ticks: number, nowMs: number): void {
    this.#ticks = Math.max(ticks, this.ticksAt(nowMs));
    this.#endedAtMs = nowMs;
  }
}

class Pulse {
  /** The connection's counts at the last tick. */
  chunks = 0;
  pushedBytes = 0;
  silentTicks = 0;
  isProbed = false;
  hasLongPoll = false;
  /** Whether its node was left for this silence. What it says later does not prove that it hears the client again. */
  isLeft = false;
  /** When it was last probed. */
  probedAtMs = 0;
  readonly pause: RecentPause = new RecentPause();
}

export interface SilenceWatchOptions {
  readonly ports: ClientPorts;
  readonly silentAfterMs: number;
  readonly probe: (link: Link, done: (error?: MemDbError) => void) => void;
  /** Called again and again while the node of `link` is to be avoided. */
  readonly leave: (link: Link) => void;
}

/**
 * Finds the nodes that a client should leave (docs/design/client.md#silent-nodes): those that say nothing although they owe an
 * answer and a probe, and those that refuse the probe. A node that is merely slow answers something, so overload causes no repeats.
 */
export class SilenceWatch {
  readonly #options: SilenceWatchOptions;
  readonly #tickMs: number;
  readonly #alarm: Alarm;
  readonly #watched: Set<Link> = new Set();
  readonly #pulses: WeakMap<Link, Pulse> = new WeakMap();
  /** Of several nodes at once, so that its cause is the network. */
  readonly #commonPause: RecentPause = new RecentPause();
  #isBusy = false;
  /** When a node was last left. */
  #leftAtMs: number = Number.NEGATIVE_INFINITY;

  constructor(options: SilenceWatchOptions) {
    this.#options = options;
    this.#tickMs = Math.ceil(options.silentAfterMs / TICKS);
    this.#alarm = new Alarm(options.ports.timers);
  }

  /** Called once in a turn for a connection that has sent requests. Hot path. */
  watch(link: Link): void {
    this.#watched.add(link);
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#alarm.start(this.#tickMs, this.#tick);
  }

  /** Called when a connection has ended, so that no timer outlives the client. */
  forget(link: Link): void {
    if (!this.#watched.delete(link) || this.#watched.size !== 0) return;
    this.#isBusy = false;
    this.#alarm.stop();
  }

  readonly #tick = (): void => {
    const nowMs = this.#options.ports.clock.monotonicMs();
    let isBusy = false;
    this.#isBusy = true;
    for (const link of [...this.#watched]) {
      const pulse = this.#pulses.get(link) ?? new Pulse();
      this.#pulses.set(link, pulse);
      if (this.#check(link, pulse, nowMs)) isBusy = true;
      else if (!pulse.hasLongPoll) this.#watched.delete(link);
    }
    this.#isBusy = isBusy && this.#watched.size !== 0;
    if (this.#watched.size !== 0) this.#alarm.start((isBusy ? 1 : IDLE_TICKS) * this.#tickMs, this.#tick);
  };

  /** Returns whether the connection needs the next tick. */
  #check(link: Link, pulse: Pulse, nowMs: number): boolean {
    const tickMs = this.#tickMs;
    let sentAtMs = link.queue.length === 0 ? Number.POSITIVE_INFINITY : 0;
    let busyMs = 0;
    let hasLongPoll = false;
    for (const { call, frame, sentAtMs: atMs, sentBytes } of link.pending.current) {
      if (call.isInternal) continue;
      // No other node could answer the poll of a worker.
      if (call.request.isLongPoll === true) hasLongPoll ||= call.request.target.kind !== 'node';
      else sentAtMs = Math.min(sentAtMs, atMs);
      const writtenKeys = call.hasEffect ? (frame?.length ?? 0) : 0;
      const writingMs = Math.min(writtenKeys * MS_PER_WRITTEN_KEY, call.context.timeoutMs / 4);
      busyMs = Math.max(busyMs, sentBytes / BYTES_PER_MS + writingMs);
    }
    const isOverdue = nowMs - sentAtMs >= PROBE_TICKS * tickMs + link.roundTripMs;
    const { chunks, pushedBytes } = link;
    const hasSpoken = chunks !== pulse.chunks || (pulse.pushedBytes !== 0 && pushedBytes > pulse.pushedBytes);
    pulse.chunks = chunks;
    pulse.pushedBytes = pushedBytes;
    if (!hasSpoken && (pulse.isProbed || (isOverdue && !link.canProbe))) pulse.silentTicks++;
    else if (pulse.silentTicks !== 0) this.#onPauseEnded(link, pulse, nowMs);
    const pauseTicks = Math.max(pulse.pause.ticksAt(nowMs), this.#commonPause.ticksAt(nowMs));
    const travelTicks = Math.floor((2 * link.roundTripMs + busyMs) / tickMs);
    const ticksSinceLeft = (nowMs - this.#leftAtMs) / tickMs - pulse.silentTicks;
    const leastTicks = ticksSinceLeft >= 0 && ticksSinceLeft < HAND_OVER_TICKS ? SUCCESSOR_TICKS : TICKS;
    const patienceTicks = Math.max(leastTicks, 2 * pauseTicks) - PROBE_TICKS + travelTicks;
    if (pulse.silentTicks >= patienceTicks) {
      if (!link.main.isUnavailable) this.#leftAtMs = nowMs;
      link.isSilent = link.main.isSilent = link.main.isUnavailable = pulse.isLeft = true;
      this.#options.leave(link);
    }
    pulse.hasLongPoll = hasLongPoll;
    const isIdle = hasLongPoll && nowMs - pulse.probedAtMs >= IDLE_TICKS * tickMs;
    if ((isOverdue || isIdle) && !pulse.isProbed && link.canProbe) this.#probe(link, pulse, nowMs);
    return pulse.isProbed || sentAtMs !== Number.POSITIVE_INFINITY;
  }

  #onPauseEnded(link: Link, pulse: Pulse, nowMs: number): void {
    const ticks = pulse.silentTicks + PROBE_TICKS - link.roundTripMs / this.#tickMs;
    pulse.silentTicks = 0;
    if (ticks <= PAUSE_TICKS_MAX) pulse.pause.note(ticks, nowMs);
    else if ([...this.#watched].some(({ main }) => main !== link.main && main.isSilent))
      this.#commonPause.note(Math.min(ticks, COMMON_PAUSE_TICKS_MAX), nowMs);
  }

  #probe(link: Link, pulse: Pulse, sentAtMs: number): void {
    const { probe, leave, ports } = this.#options;
    const wasUsed = !link.main.isUnavailable;
    pulse.isProbed = true;
    pulse.probedAtMs = sentAtMs;
    probe(link, (error) => {
      pulse.isProbed = false;
      if (error === undefined && pulse.isLeft) link.main.isUnavailable = false;
      pulse.isLeft = false;
      if (error === undefined) link.roundTripMs = Math.min(link.roundTripMs, ports.clock.monotonicMs() - sentAtMs);
      else if (error.code === 'unavailable') {
        if (wasUsed) this.#leftAtMs = ports.clock.monotonicMs();
        leave(link);
      }
    });
  }
}
