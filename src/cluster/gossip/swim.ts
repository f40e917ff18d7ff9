import type { Random } from '../../ports/random.js';
import { PauseAwareClock } from '../health/pause-aware-clock.js';
import { compareRuns, isAliveOrSuspect, type Member, mergeMembers, type Profile } from '../links/member.js';
import {
  CONCURRENT_PROBES,
  CONFIRMATIONS_FOR_SHORTEST_SUSPICION,
  CONTACT_DEAD_INTERVAL_MS,
  FORGET_DEAD_AFTER_MS,
  ROUND_MS,
  stateExchangeIntervalMs,
  TICK_MS,
} from '../links/timing.js';
import { MEMBERS_MAX, RUMORS_PER_MESSAGE_MAX } from './limits.js';
import { LocalHealth } from './local-health.js';
import type { SwimAction, SwimMessage } from './message.js';
import { ProbeOrder, randomBelow } from './probe-order.js';
import { Prober } from './prober.js';
import { Rumors } from './rumors.js';
import { Suspicions } from './suspicions.js';

export interface SwimOptions {
  /** This node's own gossip entry at startup. */
  readonly self: Member;
  readonly random: Random;
  /** Whether a member must stay in the member list however long it has been dead, as nodes in the topology must. */
  readonly isKept: (uuid: string) => boolean;
}

/** Average number of members that, on hearing that a node is suspected, probe it next to confirm the suspicion. */
const CONFIRMING_PROBERS = 2 * CONFIRMATIONS_FOR_SHORTEST_SUSPICION;

/** Event counts since the start, for metrics. */
export interface SwimCounts {
  probes: number;
  probesFailed: number;
  relaysAsked: number;
  /** How many times this node was the first to suspect a member. */
  suspicions: number;
  /** How many times this node refuted a rumor that it is suspect or dead. */
  refutations: number;
  /** Members that this node declared dead. */
  deaths: number;
  exchanges: number;
}

/**
 * Failure detection by gossip (Das, Gupta and Motivala, "SWIM", 2002; Dadgar, Phillips and Currey, "Lifeguard", 2018).
 * A state machine without I/O: time and messages go in through its methods, and `takeActions` returns its output.
 *
 * Invariants: only a node itself raises its incarnation; a member's entry never goes back to an older one
 * (`mergeMembers`); a member is declared dead only after a suspicion that it had time to refute.
 */
export class Swim {
  readonly health: LocalHealth = new LocalHealth();
  readonly counts: SwimCounts = {
    probes: 0,
    probesFailed: 0,
    relaysAsked: 0,
    suspicions: 0,
    refutations: 0,
    deaths: 0,
    exchanges: 0,
  };
  readonly #options: SwimOptions;
  readonly #clock: PauseAwareClock = new PauseAwareClock(TICK_MS);
  readonly #others: Map<string, Member> = new Map();
  readonly #probeOrder: ProbeOrder;
  readonly #probers: readonly Prober[];
  readonly #suspicions: Suspicions = new Suspicions();
  readonly #rumors: Rumors = new Rumors();
  #self: Member;
  #wallMs = 0;
  #sequence = 0;
  #nextStateExchangeMs: number;
  #nextDeadMemberContactMs = CONTACT_DEAD_INTERVAL_MS;
  #pendingActions: SwimAction[] = [];

  constructor(options: SwimOptions) {
    const { self, random } = options;
    this.#options = options;
    this.#self = self;
    this.#probeOrder = new ProbeOrder(random);
    this.#nextStateExchangeMs = randomBelow(random, stateExchangeIntervalMs(1));
    // Nodes that start together do not probe together.
    const firstRoundMs = randomBelow(random, ROUND_MS);
    this.#probers = Array.from({ length: CONCURRENT_PROBES }, (_, index) =>
      this.#makeProber(firstRoundMs + (index * ROUND_MS) / CONCURRENT_PROBES),
    );
  }

  /** This node's own entry, with its current health score. */
  get self(): Member {
    const { score } = this.health;
    const { profile } = this.#self;
    if (profile.health !== score)
      this.#self = { ...this.#self, profile: { ...profile, health: score, version: profile.version + 1 } };
    return this.#self;
  }

  /** All other members that are known, dead or alive. */
  get others(): ReadonlyMap<string, Member> {
    return this.#others;
  }

  /** Number of alive or suspected members, this node included. */
  get liveMemberCount(): number {
    return this.#probeOrder.size + 1;
  }

  /** The members whose answer to a probe is outstanding. */
  get probing(): string[] {
    return this.#probers.flatMap(({ target }) => target ?? []);
  }

  takeActions(): SwimAction[] {
    return this.#pendingActions.splice(0);
  }

  /**
   * Advances SWIM's probes, suspicion timeouts and periodic state exchanges. Called every `TICK_MS`; a late call
   * worsens this node's health score, which lengthens its timeouts.
   */
  tick(monotonicMs: number, wallMs: number): void {
    this.#wallMs = wallMs;
    if (this.#clock.tick(monotonicMs) > 0) this.health.worsen();
    const { nowMs } = this.#clock;
    for (const prober of this.#probers) prober.tick(nowMs);
    for (const uuid of this.#suspicions.timedOutSuspects(nowMs)) this.#declareDead(uuid);
    if (nowMs >= this.#nextStateExchangeMs) {
      this.#nextStateExchangeMs = nowMs + stateExchangeIntervalMs(this.liveMemberCount);
      const [partner] = this.#probeOrder.pick(1, (uuid) => this.#isAlive(uuid));
      if (partner !== undefined) this.exchangeWith(partner);
      this.#forgetLongDeadMembers();
    }
    if (nowMs >= this.#nextDeadMemberContactMs) {
      this.#nextDeadMemberContactMs = nowMs + CONTACT_DEAD_INTERVAL_MS;
      this.#contactDeadMember();
    }
  }

  /** Handles a gossip message from the node whose authenticated UUID is `from`. */
  receive(from: string, message: SwimMessage): void {
    const isExchange = message.kind === 'exchange' || message.kind === 'exchanged';
    this.merge(isExchange ? message.members.map((member) => this.#downgradeDeadToSuspect(member)) : message.members);
    this.#suspicions.onTraffic(from, this.#clock.nowMs);
    this.#notifyProbersOfSignOfLife(from, message.kind === 'ack' ? message.sequence : undefined);
    switch (message.kind) {
      case 'ping':
        this.#queueOutgoingMessage(from, { kind: 'ack', sequence: message.sequence, members: this.entriesFor(from) });
        return;
      case 'ack':
        return;
      case 'relay':
        this.#probers[0].probeOnBehalfOf(from, message.sequence, message.target, this.#clock.nowMs);
        return;
      case 'relayed':
        for (const prober of this.#probers) prober.onIndirectProbeResult(message.sequence, message.reached);
        return;
      case 'exchange':
        this.#queueOutgoingMessage(from, { kind: 'exchanged', members: this.#allMemberEntries() });
        return;
      case 'exchanged':
        return;
    }
  }

  /** Notes that bytes of any kind arrived from a member, which counts as a sign of life. */
  heard(uuid: string): void {
    this.#suspicions.onTraffic(uuid, this.#clock.nowMs);
    this.#notifyProbersOfSignOfLife(uuid);
  }

  /** Probes a member next, because the connection to it was lost. */
  onConnectionLost(uuid: string): void {
    this.#probeOrder.probeNext(uuid);
  }

  /** Merges member entries, received by gossip or loaded from the log, into the local member list. */
  merge(members: readonly Member[]): void {
    for (const member of members) {
      if (member.uuid === this.#self.uuid) this.#handleGossipAboutSelf(member);
      else this.#mergeOtherMemberEntry(member);
    }
  }

  /** Starts a full state exchange with a member, in which each side sends its whole member list. */
  exchangeWith(uuid: string): void {
    this.counts.exchanges++;
    this.#queueOutgoingMessage(uuid, { kind: 'exchange', members: this.#allMemberEntries() });
  }

  /** The member entries to piggyback on a message to `uuid`: this node's, the recipient's if not alive, and rumors. */
  entriesFor(uuid: string): Member[] {
    return this.#entriesToPiggyback(this.#others.get(uuid));
  }

  /**
   * Updates the details that this node gossips about itself. If `spread` is set, the update is disseminated as a rumor;
   * otherwise peers learn it only from this node's own messages.
   */
  updateProfile(profile: Omit<Profile, 'version' | 'health'>, spread: boolean): void {
    const { version, health } = this.#self.profile;
    this.#self = { ...this.#self, profile: { ...profile, health, version: version + 1 } };
    if (spread) this.#rumors.replace(this.#self);
  }

  /** Marks this node as `left` before it stops, so that it is not suspected. */
  leave(): void {
    this.#announceOwnState(this.#self.claim.incarnation, 'left');
  }

  #makeProber(firstRoundMs: number): Prober {
    return new Prober({
      health: this.health,
      firstRoundMs,
      nextSequence: () => {
        this.#sequence = this.#sequence === 0xffffffff ? 1 : this.#sequence + 1;
        return this.#sequence;
      },
      next: () => this.#probeOrder.next(),
      relays: (count, target) => this.#probeOrder.pick(count, (uuid) => uuid !== target && this.#isAlive(uuid)),
      ping: (target, sequence) => {
        this.counts.probes++;
        this.#queueOutgoingMessage(target, { kind: 'ping', sequence, members: this.entriesFor(target) });
      },
      requestRelay: (relay, sequence, target) => {
        this.counts.relaysAsked++;
        this.#queueOutgoingMessage(relay, {
          kind: 'relay',
          sequence,
          target,
          members: this.#entriesToPiggyback(this.#others.get(target), true),
        });
      },
      answerRelay: (replyTo, sequence, reached) =>
        this.#queueOutgoingMessage(replyTo, {
          kind: 'relayed',
          sequence,
          reached,
          members: this.#entriesToPiggyback(),
        }),
      failed: (target) => this.#suspectMember(target),
    });
  }

  #notifyProbersOfSignOfLife(from: string, sequence?: number): void {
    for (const prober of this.#probers) prober.onSignOfLife(from, sequence);
  }

  #handleGossipAboutSelf(heard: Member): void {
    const later = compareRuns(heard, this.#self);
    if (later > 0) this.#pendingActions.push({ kind: 'superseded', by: heard });
    if (later !== 0 || this.#self.claim.state === 'left') return;
    const { incarnation, state } = heard.claim;
    if (state === 'alive' || incarnation < this.#self.claim.incarnation) return;
    this.counts.refutations++;
    this.health.worsen();
    this.#announceOwnState(incarnation + 1, 'alive');
  }

  /**
   * Turns `dead` into `suspect` for a member that is alive or suspect here. After a network partition the other side
   * believes that all nodes on this side are dead, and they must get the chance to refute that.
   */
  #downgradeDeadToSuspect(heard: Member): Member {
    const held = this.#others.get(heard.uuid);
    if (heard.claim.state !== 'dead' || held === undefined || !isAliveOrSuspect(held)) return heard;
    return { ...heard, claim: { ...heard.claim, state: 'suspect' } };
  }

  #announceOwnState(incarnation: number, state: 'alive' | 'left'): void {
    this.#self = { ...this.#self, claim: { incarnation, state, by: '', sinceMs: this.#wallMs } };
    this.#rumors.replace(this.#self);
  }

  #mergeOtherMemberEntry(heard: Member): void {
    const held = this.#others.get(heard.uuid);
    if (held === undefined) {
      if (this.#shouldForgetMember(heard)) return;
      if (this.#others.size >= MEMBERS_MAX && !this.#evictOldestDeadMember()) return;
    }
    const merged = held === undefined ? heard : mergeMembers(held, heard);
    if (merged !== held) this.#storeMemberEntry(merged, held);
    // Each accuser counts and is passed on, although the entry keeps only the first one's claim.
    if (
      this.#isSameSuspicion(merged, heard) &&
      this.#suspicions.recordSuspicion(heard, this.liveMemberCount, this.#clock.nowMs)
    ) {
      this.#rumors.add({ ...merged, claim: heard.claim });
      // A few members probe the suspect at once, because their confirmations shorten its time to refute.
      if (randomBelow(this.#options.random, this.liveMemberCount) < CONFIRMING_PROBERS)
        this.#probeOrder.probeNext(heard.uuid);
    }
  }

  /** Whether two gossip entries describe the same suspicion: both `suspect`, for the same process and incarnation. */
  #isSameSuspicion(held: Member, heard: Member): boolean {
    return (
      held.claim.state === 'suspect' &&
      heard.claim.state === 'suspect' &&
      held.claim.incarnation === heard.claim.incarnation &&
      compareRuns(held, heard) === 0
    );
  }

  #storeMemberEntry(member: Member, before: Member | undefined): void {
    const { uuid, claim } = member;
    this.#others.set(uuid, member);
    if (isAliveOrSuspect(member)) this.#probeOrder.add(uuid);
    else this.#probeOrder.remove(uuid);
    if (claim.state !== 'suspect') this.#suspicions.end(uuid);
    if (claim.state !== 'suspect' && isChangeWorthGossiping(member, before)) this.#rumors.replace(member);
    this.#pendingActions.push({ kind: 'changed', member, before });
  }

  /** Suspects a member, in its known incarnation, after a failed probe. */
  #suspectMember(uuid: string): void {
    this.counts.probesFailed++;
    const held = this.#others.get(uuid);
    if (held === undefined || !isAliveOrSuspect(held)) return;
    if (held.claim.state === 'alive') this.counts.suspicions++;
    const { incarnation } = held.claim;
    const claim = { incarnation, state: 'suspect', by: this.#self.uuid, sinceMs: this.#wallMs } as const;
    this.#mergeOtherMemberEntry({ ...held, claim });
  }

  #declareDead(uuid: string): void {
    this.#suspicions.end(uuid);
    const held = this.#others.get(uuid);
    if (held?.claim.state !== 'suspect') throw new Error(`${uuid} is declared dead without being suspect`);
    this.counts.deaths++;
    const { incarnation } = held.claim;
    const claim = { incarnation, state: 'dead', by: this.#self.uuid, sinceMs: this.#wallMs } as const;
    this.#storeMemberEntry({ ...held, claim }, held);
  }

  #queueOutgoingMessage(to: string, message: SwimMessage): void {
    this.#pendingActions.push({ kind: 'send', to, message });
  }

  /**
   * Builds the member entries to piggyback on a gossip message: this node's own, then `about`, then rumors. Unless
   * `always` is set, `about` is included only if it is not alive, so that a suspect learns at once what to refute.
   */
  #entriesToPiggyback(about?: Member, always = false): Member[] {
    const news = [this.self];
    if (about !== undefined && (always || about.claim.state !== 'alive')) news.push(about);
    news.push(...this.#rumors.takeRumorsForMessage(RUMORS_PER_MESSAGE_MAX, this.liveMemberCount));
    return news;
  }

  #allMemberEntries(): Member[] {
    return [this.self, ...this.#others.values()];
  }

  #isAlive(uuid: string): boolean {
    return this.#others.get(uuid)?.claim.state === 'alive';
  }

  /** Contacts a random dead member. It may be alive behind a healed network partition, and can then refute. */
  #contactDeadMember(): void {
    const dead = [...this.#others.values()].filter(({ claim }) => claim.state === 'dead');
    if (dead.length > 0) this.exchangeWith(dead[randomBelow(this.#options.random, dead.length)].uuid);
  }

  #forgetLongDeadMembers(): void {
    for (const member of this.#others.values()) if (this.#shouldForgetMember(member)) this.#deleteMember(member.uuid);
  }

  #shouldForgetMember(member: Member): boolean {
    return (
      !isAliveOrSuspect(member) &&
      this.#wallMs - member.claim.sinceMs > FORGET_DEAD_AFTER_MS &&
      !this.#options.isKept(member.uuid)
    );
  }

  /** Forgets the member that has been gone longest. False if there is none that may be forgotten. */
  #evictOldestDeadMember(): boolean {
    let gone: Member | undefined;
    for (const member of this.#others.values()) {
      if (isAliveOrSuspect(member) || this.#options.isKept(member.uuid)) continue;
      if (gone === undefined || member.claim.sinceMs < gone.claim.sinceMs) gone = member;
    }
    if (gone !== undefined) this.#deleteMember(gone.uuid);
    return gone !== undefined;
  }

  #deleteMember(uuid: string): void {
    this.#others.delete(uuid);
    this.#probeOrder.remove(uuid);
    this.#suspicions.end(uuid);
  }
}

/** Whether a change to a member's entry must be gossiped on. Load and health are not: they change constantly. */
function isChangeWorthGossiping(member: Member, before: Member | undefined): boolean {
  if (before === undefined || compareRuns(member, before) !== 0 || member.claim !== before.claim) return true;
  const a = member.profile;
  const b = before.profile;
  return !(
    a.address === b.address &&
    a.http === b.http &&
    a.zone === b.zone &&
    a.host === b.host &&
    a.weight === b.weight &&
    a.release === b.release &&
    a.epoch === b.epoch
  );
}
