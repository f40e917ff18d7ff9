import { FRAME_HEADER_BYTES, frameFlags, TraceAbout } from '@memdb/protocol';
import { VERSION_UNCONFIRMED } from '@memdb/protocol/internal';
import { type Quorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { Health } from '../cluster/health/health.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { FULL_DISK_NOTICE_MS } from '../model/limits.js';
import type { Turn } from '../ports/turn.js';
import { type RequestDeadlines, timeoutOnWire } from '../requests/deadlines.js';
import { READ_AWAITED_DISK, READ_NEEDS_DISK, READ_TIMEOUT, READ_UNAVAILABLE } from '../requests/read-errors.js';
import type { Replies, ReplyError, ReplyTarget } from '../requests/replies.js';
import type { RequestsInFlight } from '../requests/requests-in-flight.js';
import type { Traces } from '../requests/traces.js';
import { unavailable } from '../requests/write-errors.js';
import { QuorumRequest, QuorumRequests, type QuorumRequestsOptions } from './quorum-requests.js';
import type { Zones } from './zones.js';

/** A quorum read that waits longer than this asks the remaining replicas too. */
const READ_HEDGE_MS = 60;

/** A phase of a read on a long link is late after this many round trips, plus the time for a slow sync. */
const HEDGE_ROUND_TRIPS = 2;
const HEDGE_EXTRA_MS = 20;

export interface QuorumReadsOptions extends QuorumRequestsOptions {
  readonly zones: Zones;
  readonly health: Pick<Health, 'stalledAmong'>;
  readonly deadlines: RequestDeadlines;
  readonly replies: Replies;
  readonly turn: Turn;
  readonly traces: Traces;
}

/** The state of one quorum read: the client's request, and what the replicas have answered so far. */
export class QuorumRead extends QuorumRequest {
  target: ReplyTarget | undefined;
  opcode = 0;
  correlation = 0;
  consistency = 0;
  partition = 0;
  deadlineMs = 0;
  isPatient = false;
  requestedMs = 0;
  /**
   * Whether the read is in its second phase: a quorum has answered, and replicas that lack the result are being
   * repaired.
   */
  isRepairing = false;
  /** Bit mask of the replicas that durably hold the read's merged result. */
  holders = 0;
  /** Bit mask of the holders that do not count yet, because the result is a write of their own which they may still withdraw. */
  unconfirmed = 0;
  /** Bit mask of the replicas that were sent a read repair. */
  repairSentMask = 0;
  /**
   * Bit mask of the replicas that are not asked for their versions, because too few others could store the newest
   * one. That write is not acknowledged, so a quorum without them gives a valid result too.
   */
  leftOut = 0;
  /** The LSN that must be durable locally before this node's own answer counts; 0 if it is not waiting. */
  awaitedLsn = 0;
  /** The error for the client when too few replicas answer. */
  refusal: ReplyError = READ_UNAVAILABLE;

  /** Whether all replicas are asked at once, and not just a quorum. */
  get queriesAllReplicas(): boolean {
    return false;
  }

  quorumOf(set: ReplicaSet): Quorum {
    return quorumOf(set, this.consistency);
  }

  /** Bit mask of the holders that count towards the quorum. */
  get confirmed(): number {
    return this.holders & ~this.unconfirmed;
  }

  /**
   * Whether the replica at index `at` has a newer version, for which the others lack room. It counts for the result all the same, since
   * a majority without it has just shown that nothing newer was acknowledged.
   */
  isLeftOut(at: number): boolean {
    return (this.leftOut & (1 << at)) !== 0;
  }

  /** Counts the replica at index `at` as a holder of the result. */
  confirm(at: number): void {
    this.holders |= 1 << at;
    this.unconfirmed &= ~(1 << at);
  }

  override get done(): number {
    return this.isRepairing ? this.confirmed : this.answered;
  }

  override postpone(at: number): void {
    super.postpone(at);
    this.repairSentMask &= ~(1 << at);
  }

  override clear(): void {
    super.clear();
    this.isRepairing = false;
    this.holders = 0;
    this.unconfirmed = 0;
    this.repairSentMask = 0;
    this.awaitedLsn = 0;
    this.refusal = READ_UNAVAILABLE;
  }
}

/**
 * The base of all quorum reads: of plain keys, of counters and of scans. It queries just enough of the nearest
 * replicas, adds others in place of those that are lost or slow, and starts again in a new epoch. If too few hold the
 * merged result, read repair completes before the client is answered, so that no later read sees less. A subclass
 * defines the request, and how answers are merged.
 *
 * Invariant: a quorum durably holds every result that is returned to a client, or something newer.
 */
export abstract class QuorumReads<R extends QuorumRead> extends QuorumRequests<R> implements RequestsInFlight {
  readonly #options: QuorumReadsOptions;
  #readsAwaitingDurability: R[] = [];

  constructor(options: QuorumReadsOptions) {
    super(options);
    this.#options = options;
  }

  /** Sends the read request over the link. */
  protected abstract query(read: R, link: PeerLink): void;

  /** Reads the local replica and counts its answer toward the quorum, at once or later. */
  protected abstract queryLocalReplica(read: R): void;

  /**
   * Merges the reply of the replica at index `at` into the read's result. The reply's body is `bytes[start, end)`.
   * Throws `ProtocolError` when it is malformed.
   */
  protected abstract merge(read: R, at: number, bytes: Uint8Array, view: DataView, start: number, end: number): void;

  /** Answers the client, once a quorum holds the result. */
  protected abstract finish(read: R): void;

  /** Called once the answers determine the result, before any repair. */
  protected onEnoughAnswers(_read: R): void {}

  /** Sends a read repair to another replica. */
  protected sendRepair(_read: R, _link: PeerLink, _at: number): void {}

  /** Applies the read repair to this node's store. */
  protected repairLocalReplica(_read: R): void {}

  /** Called once the local log is durable up to the LSN that `read` was waiting for. */
  protected onLocalLogDurable(read: R): void {
    this.queryLocalReplica(read);
  }

  /** Called when a replica has a newer version than the result, and has not held that. */
  protected onSuperseded(read: R): void {
    this.start(read);
  }

  /** Called when a read was hedged: sent to further replicas because the first ones have not answered. */
  protected onHedged(): void {}

  /** Called when the deadline has passed or the client has disconnected. */
  protected expire(read: R): void {
    this.fail(read, READ_TIMEOUT);
  }

  /** The current replicas of a partition, in the order in which a read asks them. */
  protected replicasToAsk(partition: number): Uint16Array {
    return this.#options.zones.nearestReplicas(partition);
  }

  /** Whether enough replicas have answered the read to determine its result. */
  protected hasEnoughAnswers(read: R): boolean {
    return read.isQuorum(read.answered);
  }

  /**
   * Bit mask of the replicas whose answers may still arrive. By default all, since one that is down may be back before
   * the read's deadline.
   */
  protected replicasThatMayStillAnswer({ set }: R): number {
    return set.currentMask | set.nextMask;
  }

  /** Number of quorum reads that are not answered yet. */
  get pending(): number {
    return this.inFlightCount;
  }

  /**
   * Starts or restarts a read by querying the replicas of the current topology epoch. Earlier answers are discarded.
   */
  protected start(read: R): void {
    const { sets, health, turn } = this.#options;
    const set = sets.ofPartition(read.partition);
    const { members, selfIndex } = set;
    read.set = set;
    read.quorum = read.quorumOf(set);
    read.requestedMs = turn.nowMs;
    this.begin(read);
    let alive = this.reachable(set) & ~read.leftOut;
    if (read.isPatient && !read.isQuorum(alive)) alive |= this.#options.deadlines.presentIn(set) & ~read.leftOut;
    const asksSelf = selfIndex !== -1 && (alive & (1 << selfIndex)) !== 0;
    if (!read.isQuorum(alive)) {
      this.fail(read, unavailable(alive, read.quorum, set));
      return;
    }
    if (asksSelf) read.queried |= 1 << selfIndex;
    const prompt = alive & ~health.stalledAmong(members);
    if (!read.queriesAllReplicas && read.isQuorum(prompt)) alive = prompt;
    const preference = this.replicasToAsk(read.partition);
    for (let place = 0; place < preference.length && this.#needsMoreReplicas(read); place++) {
      const at = members.indexOf(preference[place]);
      if ((alive & (1 << at)) !== 0) this.#queryReplica(read, at);
    }
    // Then the next replicas of a pending reconfiguration.
    for (let at = 0; at < members.length && this.#needsMoreReplicas(read); at++) {
      if ((alive & (1 << at)) !== 0) this.#queryReplica(read, at);
    }
    // Last, because this answer may complete the read.
    if (asksSelf) this.queryLocalReplica(read);
  }

  /** Restarts all reads in the new epoch. */
  onEpoch(): void {
    for (const read of this.all()) {
      read.leftOut = 0;
      this.start(read);
    }
  }

  /** Hedges the reads that wait for the member. */
  onSilent(member: number): void {
    for (const read of this.all()) {
      const at = read.set.members.indexOf(member);
      if (read.id !== 0 && at !== -1 && (read.done & (1 << at)) === 0) this.#contactRemainingReplicas(read);
    }
  }

  /** Handles a replica's reply. Throws `ProtocolError` when it is malformed. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const read = this.matchReply(link, view, start, end);
    if (read === undefined) return;
    const at = read.set.members.indexOf(link.number);
    if ((read.answered & (1 << at)) !== 0) return;
    read.target?.trace?.markStage(`node ${link.number}`);
    if ((frameFlags(view, start) & VERSION_UNCONFIRMED) !== 0) read.unconfirmed |= 1 << at;
    this.merge(read, at, bytes, view, start + FRAME_HEADER_BYTES, end);
    this.advance(read);
  }

  /** Handles a replica's acknowledgement that a read repair is durable. */
  onReadRepairAcknowledged(link: PeerLink, view: DataView, start: number, end: number): void {
    const read = this.matchReply(link, view, start, end);
    if (read?.isRepairing !== true) return;
    const at = read.set.members.indexOf(link.number);
    if ((frameFlags(view, start) & VERSION_UNCONFIRMED) !== 0 && !read.isLeftOut(at)) {
      this.onSuperseded(read);
      return;
    }
    read.confirm(at);
    read.target?.trace?.markStage(`written back to node ${link.number}`);
    this.advance(read);
  }

  /** Called when this node's log is durable up to `lsn`; continues the reads that waited for that. */
  onDurable(lsn: number): void {
    if (this.#readsAwaitingDurability.length === 0) return;
    for (const read of this.#readsAwaitingDurability.splice(0)) {
      if (read.awaitedLsn > lsn) this.#readsAwaitingDurability.push(read);
      else if (read.awaitedLsn !== 0) {
        read.awaitedLsn = 0;
        this.onLocalLogDurable(read);
      }
    }
  }

  /** Ends reads past their deadline, and hedges slow ones by querying more replicas. */
  sweep(nowMs: number): void {
    for (const read of this.all()) {
      const lost = read.leftOut | (read.failed & ~read.done);
      if (this.#options.deadlines.isOverdue(read, read.set, lost) || read.target?.closed === true) this.expire(read);
      else if (!this.#isLate(read, nowMs)) continue;
      else if (read.refusal === READ_NEEDS_DISK && read.deadlineMs <= nowMs + FULL_DISK_NOTICE_MS)
        this.fail(read, READ_AWAITED_DISK);
      else this.#contactRemainingReplicas(read);
    }
  }

  /** Whether a replica that was asked may yet answer, and is worth waiting for. */
  protected awaitsAnswers(read: R, nowMs: number): boolean {
    const stalled = this.#options.health.stalledAmong(read.set.members);
    return (read.queried & ~read.answered & ~read.failed & ~stalled) !== 0 && !this.#isLate(read, nowMs);
  }

  /** Whether the replicas that were asked should have answered by now, given how far they are. */
  #isLate(read: R, nowMs: number): boolean {
    const waitedMs = nowMs - read.requestedMs;
    if (waitedMs <= READ_HEDGE_MS) return false;
    return waitedMs > (read.isRepairing ? 2 : 1) * HEDGE_ROUND_TRIPS * this.roundTripMsOf(read) + HEDGE_EXTRA_MS;
  }

  /** Calls `onLocalLogDurable` once this node's log is durable up to `lsn`. */
  protected awaitDurable(read: R, lsn: number): void {
    read.awaitedLsn = lsn;
    this.#readsAwaitingDurability.push(read);
  }

  /** Begins read repair once enough replicas have answered, and finishes once enough hold the result. */
  protected advance(read: R): void {
    const { id } = read;
    if (!read.isRepairing) {
      if (!this.hasEnoughAnswers(read)) return;
      this.onEnoughAnswers(read);
      if (read.id !== id) return;
      read.isRepairing = true;
      read.target?.trace?.markStage('quorum');
      if (!read.isQuorum(read.confirmed)) this.readRepair(read, read.answered);
    }
    if (read.id === id && id !== 0 && read.isQuorum(read.confirmed)) this.finish(read);
  }

  /** Sends the read's merged result to each replica in the bit mask `replicas` that lacks it. */
  protected readRepair(read: R, replicas: number): void {
    const { id, set } = read;
    for (let at = 0; at < set.members.length && read.id === id; at++) {
      const bit = 1 << at;
      if ((replicas & bit) === 0 || ((read.confirmed | read.repairSentMask) & bit) !== 0) continue;
      if (at === set.selfIndex) {
        read.repairSentMask |= bit;
        this.repairLocalReplica(read);
        continue;
      }
      const link = this.#options.links[set.members[at]];
      if (link?.isUp !== true) continue;
      read.queried |= bit;
      read.repairSentMask |= bit;
      this.sendRepair(read, link, at);
    }
  }

  /** A patient read still waits for a replica that has only fallen silent. */
  protected override onReplicaLost(read: R, at: number): void {
    const isAwaited = read.isPatient && (this.#options.deadlines.presentIn(read.set) & (1 << at)) !== 0;
    if (isAwaited) this.#contactRemainingReplicas(read);
    else this.onReplicaFailed(read, at);
  }

  /** Gives up on a replica, and queries others instead. */
  protected override onReplicaFailed(read: R, at: number): void {
    const { id } = read;
    read.failed |= 1 << at;
    this.#contactRemainingReplicas(read);
    if (read.id !== id) return;
    const possible = this.replicasThatMayStillAnswer(read) & ~(read.failed & ~read.done);
    if (read.isQuorum(possible)) return;
    const leftOut = read.leftOut | read.holders;
    if (read.isRepairing && leftOut !== read.leftOut && read.isQuorum(this.reachable(read.set) & ~leftOut)) {
      read.leftOut = leftOut;
      this.start(read);
    } else this.fail(read, read.refusal);
  }

  protected fail(read: R, error: ReplyError): void {
    const { target, opcode, correlation } = read;
    this.release(read);
    if (target !== undefined) this.#options.replies.error(target, opcode, correlation, error);
  }

  /** Ends the read; further answers are ignored. */
  protected release(read: R): void {
    this.forget(read);
    read.target = undefined;
    read.awaitedLsn = 0;
    read.leftOut = 0;
  }

  /** Milliseconds left until the read's deadline, sent to replicas as the request's timeout. */
  protected remainingMs(read: R): number {
    return timeoutOnWire(read, this.#options.turn.nowMs);
  }

  #needsMoreReplicas(read: R): boolean {
    return read.queriesAllReplicas || !read.isQuorum(read.queried);
  }

  #queryReplica(read: R, at: number): boolean {
    const member = read.set.members[at];
    const link = this.#options.links[member];
    if (link?.isUp !== true || ((read.queried | read.leftOut) & (1 << at)) !== 0) return false;
    read.queried |= 1 << at;
    this.query(read, link);
    const trace = read.target?.trace;
    if (trace !== undefined) this.#options.traces.propagate(member, trace, TraceAbout.readVersion, 0);
    return true;
  }

  /** Sends the read, or the read repair, to all remaining replicas. */
  #contactRemainingReplicas(read: R): void {
    const { members } = read.set;
    if (read.isRepairing) this.readRepair(read, (1 << members.length) - 1);
    else {
      let asked = false;
      for (let at = 0; at < members.length; at++) asked = this.#queryReplica(read, at) || asked;
      if (asked) this.onHedged();
    }
    if (read.id !== 0) this.advance(read);
  }
}
