import { FRAME_HEADER_BYTES, TraceAbout } from '@memdb/protocol';
import { type Quorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { READ_HEDGE_MS } from '../model/limits.js';
import type { Turn } from '../ports/turn.js';
import { READ_TIMEOUT, READ_UNAVAILABLE } from '../replies/read-errors.js';
import type { Replies, ReplyError, ReplyTarget } from '../replies/replies.js';
import type { Traces } from '../replies/traces.js';
import { unavailable } from '../replies/write-errors.js';
import { QuorumRequest, QuorumRequests, type QuorumRequestsOptions } from './quorum-requests.js';

export interface QuorumReadsOptions extends QuorumRequestsOptions {
  readonly replies: Replies;
  readonly turn: Turn;
  readonly traces: Traces;
}

/** A client's request, and what the replicas have answered. */
export class QuorumRead extends QuorumRequest {
  target: ReplyTarget | undefined;
  opcode = 0;
  correlation = 0;
  consistency = 0;
  partition = 0;
  deadlineMs = 0;
  askedMs = 0;
  /** A quorum has answered, and read repair of the replicas that lack the result has begun. */
  writesBack = false;
  /** Replicas that durably hold the merged result. */
  holders = 0;
  /** Replicas that were sent a read repair. */
  given = 0;
  /** This node's own answer waits until its log is durable up to here; 0: it does not wait. */
  awaitedLsn = 0;
  /** The error for the client when too few replicas answer. */
  refusal: ReplyError = READ_UNAVAILABLE;

  /** Whether all replicas are asked at once, and not just a quorum. */
  get asksAll(): boolean {
    return false;
  }

  quorumOf(set: ReplicaSet): Quorum {
    return quorumOf(set, this.consistency);
  }

  override get done(): number {
    return this.writesBack ? this.holders : this.answered;
  }

  override postpone(at: number): void {
    super.postpone(at);
    this.given &= ~(1 << at);
  }

  override clear(): void {
    super.clear();
    this.writesBack = false;
    this.holders = 0;
    this.given = 0;
    this.awaitedLsn = 0;
    this.refusal = READ_UNAVAILABLE;
  }
}

/**
 * The base of all quorum reads: of plain keys, of counters and of scans. It queries just enough replicas, adds others
 * in place of those that are lost or slow, and starts again in a new epoch. If too few hold the merged result, read
 * repair completes before the client is answered, so that no later read sees less. A subclass defines the request, and
 * how answers are merged.
 *
 * Invariant: a quorum durably holds every result that is returned to a client, or something newer.
 */
export abstract class QuorumReads<R extends QuorumRead> extends QuorumRequests<R> {
  readonly #options: QuorumReadsOptions;
  #awaiting: R[] = [];

  constructor(options: QuorumReadsOptions) {
    super(options);
    this.#options = options;
  }

  /** Sends the read request over the link. */
  protected abstract ask(read: R, link: PeerLink): void;

  /** Counts this node's own answer, at once or later. */
  protected abstract askSelf(read: R): void;

  /** Merges what a replica answered: the body is `bytes[start, end)`. Throws `ProtocolError` when it is malformed. */
  protected abstract merge(read: R, at: number, bytes: Uint8Array, view: DataView, start: number, end: number): void;

  /** Answers the client, once a quorum holds the result. */
  protected abstract finish(read: R): void;

  /** Sends a read repair to another replica. */
  protected give(_read: R, _link: PeerLink, _at: number): void {}

  /** Applies the read repair to this node's store. */
  protected giveSelf(_read: R): void {}

  /** The log is durable up to the LSN that `read` waited for. */
  protected onOwnDurable(read: R): void {
    this.askSelf(read);
  }

  /** Further replicas were asked, because the first ones have not answered. */
  protected onHedged(): void {}

  /** Called when the deadline has passed or the client has disconnected. */
  protected expire(read: R): void {
    this.fail(read, READ_TIMEOUT);
  }

  /** Whether the answers suffice. */
  protected hasHeardEnough(read: R): boolean {
    return read.isEnough(read.answered);
  }

  /**
   * The replicas that are worth waiting for. By default all, since one that is down may be back before the deadline.
   */
  protected awaitable({ set }: R): number {
    return set.currentMask | set.next;
  }

  /** Reads that are not answered yet. */
  get pending(): number {
    return this.asking;
  }

  /** Queries the replicas of the current epoch. Earlier answers do not count. */
  protected start(read: R): void {
    const { sets, turn } = this.#options;
    const set = sets.ofPartition(read.partition);
    const { members, selfIndex } = set;
    read.set = set;
    read.quorum = read.quorumOf(set);
    read.askedMs = turn.nowMs;
    this.begin(read);
    const alive = this.reachable(set);
    if (!read.isEnough(alive)) {
      this.fail(read, unavailable(alive, read.quorum, set));
      return;
    }
    if (selfIndex !== -1) read.asked |= 1 << selfIndex;
    const preference = sets.preference(read.partition);
    for (let place = 0; place < preference.length && this.#asksMore(read); place++) {
      const at = members.indexOf(preference[place]);
      if ((alive & (1 << at)) !== 0) this.#ask(read, at);
    }
    // Then the next replicas of a pending reconfiguration.
    for (let at = 0; at < members.length && this.#asksMore(read); at++) {
      if ((alive & (1 << at)) !== 0) this.#ask(read, at);
    }
    // Last, because this answer may complete the read.
    if (selfIndex !== -1) this.askSelf(read);
  }

  /** Restarts all reads in the new epoch. */
  onEpoch(): void {
    for (const read of this.all()) this.start(read);
  }

  /** Handles a replica's reply. Throws `ProtocolError` when it is malformed. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const read = this.heard(link, view, start, end);
    if (read === undefined) return;
    const at = read.set.members.indexOf(link.number);
    if ((read.answered & (1 << at)) !== 0) return;
    read.target?.trace?.mark(`node ${link.number}`);
    this.merge(read, at, bytes, view, start + FRAME_HEADER_BYTES, end);
    this.advance(read);
  }

  /** Handles a replica's acknowledgement that a read repair is durable. */
  onGiven(link: PeerLink, view: DataView, start: number, end: number): void {
    const read = this.heard(link, view, start, end);
    if (read?.writesBack !== true) return;
    read.holders |= 1 << read.set.members.indexOf(link.number);
    read.target?.trace?.mark(`written back to node ${link.number}`);
    this.advance(read);
  }

  /** This node's log is durable up to `lsn`. */
  onDurable(lsn: number): void {
    if (this.#awaiting.length === 0) return;
    for (const read of this.#awaiting.splice(0)) {
      if (read.awaitedLsn > lsn) this.#awaiting.push(read);
      else if (read.awaitedLsn !== 0) {
        read.awaitedLsn = 0;
        this.onOwnDurable(read);
      }
    }
  }

  /** Ends reads past their deadline, and hedges slow ones by querying more replicas. */
  sweep(nowMs: number): void {
    for (const read of this.all()) {
      if (read.deadlineMs <= nowMs || read.target?.closed === true) this.expire(read);
      else if (nowMs - read.askedMs > READ_HEDGE_MS) this.#askMore(read);
    }
  }

  /** Calls `onOwnDurable` once this node's log is durable up to `lsn`. */
  protected awaitDurable(read: R, lsn: number): void {
    read.awaitedLsn = lsn;
    this.#awaiting.push(read);
  }

  /** Begins read repair once enough replicas have answered, and finishes once enough hold the result. */
  protected advance(read: R): void {
    if (!read.writesBack) {
      if (!this.hasHeardEnough(read)) return;
      read.writesBack = true;
      read.target?.trace?.mark('quorum');
      if (!read.isEnough(read.holders)) this.readRepair(read, read.answered);
    }
    if (read.id !== 0 && read.isEnough(read.holders)) this.finish(read);
  }

  /** Sends the result to those of `replicas` (a bit mask) that lack it. */
  protected readRepair(read: R, replicas: number): void {
    const { id, set } = read;
    for (let at = 0; at < set.members.length && read.id === id; at++) {
      const bit = 1 << at;
      if ((replicas & bit) === 0 || ((read.holders | read.given) & bit) !== 0) continue;
      if (at === set.selfIndex) {
        read.given |= bit;
        this.giveSelf(read);
        continue;
      }
      const link = this.#options.links[set.members[at]];
      if (link?.isUp !== true) continue;
      read.asked |= bit;
      read.given |= bit;
      this.give(read, link, at);
    }
  }

  /** Gives up on a replica, and queries others instead. */
  protected override lose(read: R, at: number): void {
    const { id } = read;
    read.failed |= 1 << at;
    this.#askMore(read);
    if (read.id !== id) return;
    const possible = this.awaitable(read) & ~(read.failed & ~read.done);
    if (!read.isEnough(possible)) this.fail(read, read.refusal);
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
  }

  /** The timeout to put into a frame. */
  protected remainingMs(read: R): number {
    return Math.max(1, Math.ceil(read.deadlineMs - this.#options.turn.nowMs));
  }

  #asksMore(read: R): boolean {
    return read.asksAll || !read.isEnough(read.asked);
  }

  #ask(read: R, at: number): boolean {
    const member = read.set.members[at];
    const link = this.#options.links[member];
    if (link?.isUp !== true || (read.asked & (1 << at)) !== 0) return false;
    read.asked |= 1 << at;
    this.ask(read, link);
    const trace = read.target?.trace;
    if (trace !== undefined) this.#options.traces.tell(member, trace, TraceAbout.readVersion, 0);
    return true;
  }

  /** Sends the read, or the read repair, to all remaining replicas. */
  #askMore(read: R): void {
    const { members } = read.set;
    if (read.writesBack) this.readRepair(read, (1 << members.length) - 1);
    else {
      let asked = false;
      for (let at = 0; at < members.length; at++) asked = this.#ask(read, at) || asked;
      if (asked) this.onHedged();
    }
    if (read.id !== 0) this.advance(read);
  }
}
