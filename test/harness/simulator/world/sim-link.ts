import type { SimFaultCounters } from '../faults/sim-faults.js';
import type { SimEvent } from './sim-event.js';
import type { SimRandom } from './sim-random.js';
import type { SimScheduler } from './sim-scheduler.js';

/** How the network behaves; change the fields at any time. */
export interface SimNetworkBehaviour {
  /** Each direction between two nodes has a base latency between these, drawn once. */
  latencyMsMin: number;
  latencyMsMax: number;
  /** Mean of the exponentially distributed delay that is added to each message. */
  jitterMs: number;
  /** With this chance a message takes `spikeMs` more: a lost packet that TCP sends again. */
  spikeChance: number;
  spikeMs: number;
  /** Chance that a delivery is cut at a random byte. */
  splitChance: number;
  /** Chance that the sender's kernel takes only part of a write although it has buffer space. */
  retainChance: number;
  /** Bytes that may be in flight in one direction of a connection; 0: drawn for each. */
  windowBytes: number;
  /** Chance that a delivery resets its connection instead. */
  resetChance: number;
  /** An unanswered dial fails after this time. */
  dialTimeoutMs: number;
  /** A connection whose bytes are held for a time between these fails at the sender. */
  stallTimeoutMsMin: number;
  stallTimeoutMsMax: number;
}

export const NETWORK_BEHAVIOUR: Readonly<SimNetworkBehaviour> = {
  latencyMsMin: 0.05,
  latencyMsMax: 1,
  jitterMs: 0.1,
  spikeChance: 0,
  spikeMs: 200,
  splitChance: 0.2,
  retainChance: 0.02,
  windowBytes: 0,
  resetChance: 0,
  dialTimeoutMs: 10_000,
  stallTimeoutMsMin: 10_000,
  stallTimeoutMsMax: 60_000,
};

/** Longest queueing delay on a clogged link. */
const CLOG_MS_MAX = 5000;
const RETRANSMIT_MS = 200;

/** One direction between two nodes. While it is `held` (cut, or the receiver is down), deliveries wait. */
export class SimLink {
  readonly from: string;
  readonly to: string;
  readonly #scheduler: SimScheduler;
  readonly #random: SimRandom;
  readonly #behaviour: SimNetworkBehaviour;
  readonly #faults: SimFaultCounters;
  readonly #baseMs: number;
  readonly #waiting: SimEvent[] = [];
  /** The further delay of each message if the ends are in different zones. */
  zoneDelayMs: () => number = () => 0;
  bytesPerMs: number = Number.POSITIVE_INFINITY;
  #sentMs = 0;
  #lossChance = 0;
  /** While this is set, healing leaves the link cut. */
  staysCut = false;
  #cut = false;
  /** Bytes per millisecond while the link is clogged (0: it is not), and the time when its queue will be empty. */
  #clogRate = 0;
  #clearMs = 0;
  #detourMs = 0;
  #downAtEnd = false;

  constructor(
    from: string,
    to: string,
    scheduler: SimScheduler,
    random: SimRandom,
    behaviour: SimNetworkBehaviour,
    faults: SimFaultCounters,
  ) {
    this.from = from;
    this.to = to;
    this.#scheduler = scheduler;
    this.#random = random;
    this.#behaviour = behaviour;
    this.#faults = faults;
    this.#baseMs = from === to ? 0.02 : random.between(behaviour.latencyMsMin, behaviour.latencyMsMax);
  }

  get held(): boolean {
    return this.#cut || this.#downAtEnd;
  }

  /** The travel time of the next message, which has `bytes` bytes. */
  latencyMs(bytes = 0): number {
    if (this.#detourMs > 0 && bytes > 0) this.#faults.bump('bytes-delayed', bytes);
    let latencyMs =
      this.#detourMs + this.#queueMs(bytes) + this.#baseMs + this.#random.exponential(this.#behaviour.jitterMs);
    this.#sentMs = Math.max(this.#sentMs, this.#scheduler.nowMs) + bytes / this.bytesPerMs;
    latencyMs += this.zoneDelayMs() + (this.#sentMs - this.#scheduler.nowMs);
    if (this.#lossChance !== 0) latencyMs += this.#retransmissionsMs();
    if (this.#random.chance(this.#behaviour.spikeChance)) {
      this.#faults.bump('latency-spike');
      latencyMs += this.#behaviour.spikeMs;
    }
    return latencyMs;
  }

  /** Runs `event` once nothing holds the link. */
  hold(event: SimEvent): void {
    event.scheduled = true;
    this.#waiting.push(event);
  }

  /** Holds all bytes back until `heal`. */
  cut(): void {
    this.#cut = true;
    this.#faults.onChange();
  }

  /** Limits the bandwidth, so that messages queue up. */
  clog(bytesPerMs: number): void {
    this.#clogRate = bytesPerMs;
  }

  /** Delays all further messages without losing any, so that the same news may arrive by another route first. */
  detour(byMs: number): void {
    this.#detourMs = byMs;
  }

  /** Loses a share of the packets, which TCP sends again after ever longer waits. */
  lose(chance: number): void {
    this.#lossChance = chance;
  }

  heal(): void {
    if (this.#cut !== this.staysCut) this.#faults.onChange();
    this.#lossChance = 0;
    this.#cut = this.staysCut;
    this.#clogRate = 0;
    this.#detourMs = 0;
    this.#release();
  }

  /** The machine at the far end lost power, or is back. */
  setDown(down: boolean): void {
    this.#downAtEnd = down;
    this.#release();
  }

  #retransmissionsMs(): number {
    let ms = 0;
    // Half of the time later packets reveal the loss, and the first repetition needs no timeout.
    let waitMs = this.#random.pick([0, RETRANSMIT_MS]);
    for (; waitMs < CLOG_MS_MAX && this.#random.chance(this.#lossChance); waitMs = 2 * waitMs || RETRANSMIT_MS) {
      this.#faults.bump('packet-lost');
      ms += waitMs;
    }
    return ms;
  }

  #queueMs(bytes: number): number {
    if (this.#clogRate === 0 || bytes === 0) return 0;
    const { nowMs } = this.#scheduler;
    this.#clearMs = Math.min(Math.max(this.#clearMs, nowMs) + bytes / this.#clogRate, nowMs + CLOG_MS_MAX);
    this.#faults.bump('bytes-clogged', bytes);
    return this.#clearMs - nowMs;
  }

  #release(): void {
    if (this.held) return;
    for (const event of this.#waiting.splice(0)) {
      event.scheduled = false;
      this.#scheduler.schedule(event, this.#scheduler.nowMs + this.latencyMs());
    }
  }
}
