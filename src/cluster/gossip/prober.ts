import { DIRECT_PROBE_TIMEOUT_MS, INDIRECT_PROBE_TIMEOUT_MS, INDIRECT_PROBES, ROUND_MS } from '../links/timing.js';
import type { LocalHealth } from './local-health.js';

/** State of the probe in the current SWIM round. Changed only by `Prober`. */
type Probe =
  | { readonly kind: 'none' }
  | { readonly kind: 'direct'; readonly target: string; readonly sequence: number; readonly relaysAtMs: number }
  | {
      readonly kind: 'relayed';
      readonly target: string;
      readonly sequence: number;
      readonly relays: number;
      /** How many relays reported that they could not reach the target either. */
      refusals: number;
    }
  | { readonly kind: 'answered' };

/** A probe on behalf of another member. */
interface RelayedProbe {
  readonly replyTo: string;
  readonly requesterSequence: number;
  readonly target: string;
  readonly untilMs: number;
}

/**
 * Maximum number of indirect probes that this node runs for others at once. Even in a cluster of 1,000 nodes, it is
 * asked for only about 3 per round.
 */
const RELAYED_PROBES_MAX = 64;

export interface ProberOptions {
  readonly health: LocalHealth;
  readonly firstRoundMs: number;
  /** Returns a sequence number unique among this node's probes. Starts at 1, because other messages carry 0. */
  readonly nextSequence: () => number;
  /** The member to probe next; undefined when there is none. */
  readonly next: () => string | undefined;
  /** Picks the members to ask for an indirect probe. */
  readonly relays: (count: number, target: string) => string[];
  readonly ping: (target: string, sequence: number) => void;
  readonly requestRelay: (relay: string, sequence: number, target: string) => void;
  readonly answerRelay: (replyTo: string, sequence: number, reached: boolean) => void;
  /** Called when a probe failed: the target answered neither directly nor through another member within the round. */
  readonly failed: (target: string) => void;
}

/** Probes one member each round, directly and then through others (SWIM, sections 3.1 and 4.3). */
export class Prober {
  readonly #options: ProberOptions;
  readonly #probesForOtherMembers: Map<number, RelayedProbe> = new Map();
  #probe: Probe = { kind: 'none' };
  #roundEndsMs: number;

  constructor(options: ProberOptions) {
    this.#options = options;
    this.#roundEndsMs = options.firstRoundMs;
  }

  /** UUID of the member that is being probed in this round; undefined once it has answered. */
  get target(): string | undefined {
    const probe = this.#probe;
    return probe.kind === 'direct' || probe.kind === 'relayed' ? probe.target : undefined;
  }

  tick(nowMs: number): void {
    this.#expireRelayedProbes(nowMs);
    if (nowMs >= this.#roundEndsMs) this.#startNextProbeRound(nowMs);
    else if (this.#probe.kind === 'direct' && nowMs >= this.#probe.relaysAtMs) this.#requestIndirectProbes(this.#probe);
  }

  /** Records a sign of life from a member: its ack of the ping `sequence`, or other traffic if that is omitted. */
  onSignOfLife(from: string, sequence?: number): void {
    if (from === this.target) {
      this.#probe = { kind: 'answered' };
      this.#options.health.improve();
    }
    if (sequence === undefined) return;
    const relayed = this.#probesForOtherMembers.get(sequence);
    if (relayed?.target !== from) return;
    this.#probesForOtherMembers.delete(sequence);
    this.#options.answerRelay(relayed.replyTo, relayed.requesterSequence, true);
  }

  /** Handles a relay's report of whether it reached the target. */
  onIndirectProbeResult(sequence: number, reached: boolean): void {
    const probe = this.#probe;
    if (probe.kind !== 'relayed' || probe.sequence !== sequence) return;
    if (reached) this.onSignOfLife(probe.target);
    else probe.refusals++;
  }

  /** Probes a target on behalf of another member. */
  probeOnBehalfOf(replyTo: string, requesterSequence: number, target: string, nowMs: number): void {
    if (this.#probesForOtherMembers.size === RELAYED_PROBES_MAX) {
      this.#options.answerRelay(replyTo, requesterSequence, false);
      return;
    }
    const sequence = this.#options.nextSequence();
    this.#probesForOtherMembers.set(sequence, {
      replyTo,
      requesterSequence,
      target,
      untilMs: nowMs + INDIRECT_PROBE_TIMEOUT_MS,
    });
    this.#options.ping(target, sequence);
  }

  #startNextProbeRound(nowMs: number): void {
    const { health, next, ping, failed } = this.#options;
    const probe = this.#probe;
    if (probe.kind === 'direct' || probe.kind === 'relayed') {
      // A healthy relay answers within the round, so silent relays suggest that this node has trouble receiving.
      const silent = probe.kind === 'relayed' ? probe.relays - probe.refusals : 0;
      health.worsen(probe.kind === 'relayed' && probe.relays > 0 ? silent : 1);
      failed(probe.target);
    }
    this.#roundEndsMs = nowMs + ROUND_MS * health.multiplier;
    const target = next();
    if (target === undefined) {
      this.#probe = { kind: 'none' };
      return;
    }
    const sequence = this.#options.nextSequence();
    this.#probe = { kind: 'direct', target, sequence, relaysAtMs: nowMs + DIRECT_PROBE_TIMEOUT_MS * health.multiplier };
    ping(target, sequence);
  }

  #requestIndirectProbes({ target, sequence }: { readonly target: string; readonly sequence: number }): void {
    const relays = this.#options.relays(INDIRECT_PROBES, target);
    this.#probe = { kind: 'relayed', target, sequence, relays: relays.length, refusals: 0 };
    for (const relay of relays) this.#options.requestRelay(relay, sequence, target);
  }

  #expireRelayedProbes(nowMs: number): void {
    for (const [sequence, { replyTo, requesterSequence, untilMs }] of this.#probesForOtherMembers) {
      if (nowMs < untilMs) continue;
      this.#probesForOtherMembers.delete(sequence);
      this.#options.answerRelay(replyTo, requesterSequence, false);
    }
  }
}
