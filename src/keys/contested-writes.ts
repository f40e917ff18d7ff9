import { Consistency, Namespace, type OperationId, operationIdOfStamp } from '@memdb/protocol';
import { hasMajority, isQuorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { KeyValue } from '../model/key-value.js';
import { RecordKind } from '../model/record.js';
import { sameBytes } from '../model/same-bytes.js';
import type { Turn } from '../ports/turn.js';
import type { Refusal } from '../replicas/outgoing-stream.js';
import type { WriteLoad } from '../replicas/write-load.js';
import type { RequestDeadlines } from '../requests/deadlines.js';
import type { Replies, ReplyError } from '../requests/replies.js';
import type { Request } from '../requests/request.js';
import {
  OVERWRITTEN_BY_LATER_WRITE_ERROR,
  SECOND_STAMP_FAILED,
  WRITE_MAY_HAVE_BEEN_SEEN,
  WRITE_TIMEOUT,
} from '../requests/write-errors.js';
import type { Store } from '../storage/store.js';
import type { ContestedWrite } from './contested-write.js';

/** Why a write got no second stamp: it must wait for room, its bound is passed, or the node cannot store it. */
export type NoSecondStamp = 'busy' | 'past-bound' | 'failed';

/** What the contested writes need of their coordinator. */
export interface Coordinator {
  readonly load: WriteLoad;
  /** The replicas that have durably stored or refused the record at this LSN. */
  answeredBy(set: ReplicaSet, lsn: number): number;
  /** Logs and streams the write again, above every stamp that this node has seen. */
  stampAgain(write: ContestedWrite, set: ReplicaSet): NoSecondStamp | undefined;
}

export interface ContestedWritesOptions {
  readonly self: number;
  /** How many times a node has been started on this data directory. */
  readonly generation: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly replies: Replies;
  readonly deadlines: RequestDeadlines;
  /** Gives a write to a round. `id` names the plain version that it has already, if any. */
  readonly onSerial: (request: Request, id: OperationId | undefined) => void;
}

interface ContestedKey {
  readonly key: KeyValue;
  /** In the order of their stamps. */
  writes: ContestedWrite[];
  /** Whether the unfinished writes go to a round. Later writes then get no stamp. */
  needsRound: boolean;
  /** The LSN of a promise in this node's log, from which on it confirms no plain version of the key. */
  promiseLsn: number | undefined;
  /** Writes without a stamp that follow earlier ones of their connections into the round. */
  behind: Request[];
}

const LEVELS = [Consistency.one, Consistency.quorum, Consistency.all];

/**
 * Completes the plain writes to keys on which a replica has refused one (docs/design/quorum.md#refusals). While a key is here, so are
 * all of this node's unanswered writes to it. They wait outside the lanes, and hold up no other key. Nearly always empty.
 *
 * Invariant: a write gets a second stamp, or goes to a round, only if no read can ever return its first version.
 */
export class ContestedWrites {
  /** The lowest LSN of a write here; infinity when there is none. Hot path. */
  oldestLsn: number = Number.POSITIVE_INFINITY;
  readonly #options: ContestedWritesOptions;
  readonly #coordinator: Coordinator;
  readonly #keysByHash: Map<number, ContestedKey[]> = new Map();
  readonly #writesByLsn: Map<number, ContestedWrite> = new Map();
  #isAdvancing = false;

  constructor(options: ContestedWritesOptions, coordinator: Coordinator) {
    this.#options = options;
    this.#coordinator = coordinator;
  }

  /** Hot path. */
  has(key: KeyValue): boolean {
    return this.#keysByHash.size !== 0 && this.#find(key) !== undefined;
  }

  /** Whether the writes to the key are on their way to a round. Hot path. */
  needsRound(key: KeyValue): boolean {
    return this.#keysByHash.size !== 0 && this.#find(key)?.needsRound === true;
  }

  /** Whether `session` has an unanswered write to a key with this hash here. Hot path. */
  isInFlight(session: object, hash: number): boolean {
    if (this.#keysByHash.size === 0) return false;
    const keys = this.#keysByHash.get(hash) ?? [];
    return keys.some((contested) => unansweredOf(contested).some(({ target }) => target.session === session));
  }

  /** The writes that still need answers of replicas. */
  get writes(): Iterable<ContestedWrite> {
    return this.#writesByLsn.values();
  }

  writeAt(lsn: number): ContestedWrite | undefined {
    return this.#writesByLsn.get(lsn);
  }

  isUnconfirmed(counter: number, hash: number): boolean {
    const write = this.#writeWithStamp(counter, hash);
    if (write === undefined || write.isAnswered || write.isConfirmed) return false;
    const set = this.#options.sets.ofHash(hash);
    write.isConfirmed = hasMajority(set, this.#holdersOf(write, set));
    return !write.isConfirmed;
  }

  /** Takes over a write, which is newer than the others to its key. */
  add(write: ContestedWrite): void {
    const { keyValue } = write.request;
    let contested = this.#find(keyValue);
    if (contested === undefined) {
      contested = { key: keyValue, writes: [], needsRound: false, promiseLsn: undefined, behind: [] };
      this.#keysByHash.set(keyValue.hash, [...(this.#keysByHash.get(keyValue.hash) ?? []), contested]);
    }
    contested.writes.push(write);
    this.#writesByLsn.set(write.lsn, write);
    this.oldestLsn = Math.min(this.oldestLsn, write.lsn);
    this.#coordinator.load.add(keyValue.bytes.length);
  }

  /** Gives a new write to a round, after the earlier writes of its connection to the key. */
  sendToRound(request: Request): void {
    const contested = this.#find(request.keyValue);
    if (contested !== undefined) contested.needsRound = true;
    if (contested === undefined || !this.isInFlight(request.target.session, request.keyValue.hash)) {
      this.#options.onSerial(request, undefined);
      return;
    }
    const copy = request.copy();
    contested.behind.push(copy);
    this.#coordinator.load.add(copy.keyValue.bytes.length);
  }

  onRefused(write: ContestedWrite, member: number, refusal: Refusal): void {
    write.onRefused(member, refusal);
    const contested = this.#find(write.request.keyValue);
    if (contested !== undefined && refusal.isSerial) contested.needsRound = true;
  }

  /** Call after the coordinator has got its new `load`. */
  onEpoch(): void {
    for (const write of this.writes) {
      const set = this.#options.sets.ofHash(write.request.keyValue.hash);
      write.sets.push(set);
    }
    for (const { keyValue } of this.#all().flatMap(unansweredOf)) this.#coordinator.load.add(keyValue.bytes.length);
  }

  /** Goes on after a sync or an acknowledgement. Hot path. */
  advance(): void {
    // An answer may begin the next request of a caller inside this node.
    if (this.#keysByHash.size === 0 || this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      for (const contested of this.#all()) this.#advanceKey(contested);
    } finally {
      this.#isAdvancing = false;
    }
    this.oldestLsn = Number.POSITIVE_INFINITY;
    for (const lsn of this.#writesByLsn.keys()) this.oldestLsn = Math.min(this.oldestLsn, lsn);
  }

  /** Fails the writes that are past their deadline, and returns their number. */
  expire(): number {
    const { deadlines, sets } = this.#options;
    let expired = 0;
    for (const contested of this.#all()) {
      const set = sets.ofHash(contested.key.hash);
      for (const write of contested.writes) {
        if (write.isAnswered || !deadlines.hasPassed(write.request.deadlineMs)) continue;
        // That a majority makes progress does not help a write which waits for the other replicas.
        const isUndecided = !write.isUnseen && hasMajority(set, this.#coordinator.answeredBy(set, write.lsn));
        if (!isUndecided && !deadlines.isOverdue(write.request, set)) continue;
        this.#fail(write, isUndecided ? WRITE_MAY_HAVE_BEEN_SEEN : WRITE_TIMEOUT);
        expired++;
      }
    }
    return expired;
  }

  failAll(why: ReplyError): void {
    for (const contested of this.#all()) {
      for (const write of contested.writes) if (!write.isAnswered) this.#fail(write, why);
      for (const request of contested.behind.splice(0)) this.#replyWithError(request, why);
    }
    this.advance();
  }

  #advanceKey(contested: ContestedKey): void {
    const set = this.#options.sets.ofHash(contested.key.hash);
    this.#acknowledgeCompleted(contested, set);
    const { store } = this.#options;
    if (this.#lookUp(contested.key) && store.found.serial) contested.needsRound = true;
    if (!contested.needsRound) this.#stampLastAgain(contested, set);
    if (contested.needsRound) this.#withdrawToRound(contested, set);
    this.#failUndecidable(contested, set);
    const first = contested.writes.findIndex(({ isAnswered }) => !isAnswered);
    for (const { lsn } of contested.writes.splice(0, first === -1 ? contested.writes.length : first))
      this.#writesByLsn.delete(lsn);
    if (first !== -1) return;
    const { hash } = contested.key;
    const others = this.#keysByHash.get(hash)?.filter((other) => other !== contested) ?? [];
    if (others.length === 0) this.#keysByHash.delete(hash);
    else this.#keysByHash.set(hash, others);
    for (const request of contested.behind) this.#giveToRound(request, undefined);
  }

  /**
   * A write is complete once enough replicas hold a certain version or a newer one. That version is its own or that of a later write
   * here, and must be above all writes that were acknowledged before this one began. It is, if a majority has taken it, or if it was
   * stamped after a majority had answered this write.
   */
  #acknowledgeCompleted({ writes }: ContestedKey, set: ReplicaSet): void {
    const { store, replies, self } = this.#options;
    const own = set.selfIndex === -1 ? 0 : 1 << set.selfIndex;
    /** By consistency, among the writes from the current one on: the highest LSN that enough replicas have reached. */
    const reachedLsns = [0, 0, 0, 0];
    const completed: ContestedWrite[] = [];
    for (const write of writes.toReversed()) {
      const holders = this.#holdersOf(write, set);
      const reached = this.#coordinator.answeredBy(set, write.lsn) & ~write.refusers(set, ({ isSerial }) => isSerial);
      if (hasMajority(set, reached | own))
        write.majorityAnsweredAtLsn = Math.min(write.majorityAnsweredAtLsn, store.lastLsn);
      const isTaken = hasMajority(set, holders);
      for (const level of LEVELS) {
        if (!isQuorum(set, reached, quorumOf(set, level))) continue;
        reachedLsns[level] = isTaken ? Number.MAX_VALUE : Math.max(reachedLsns[level], write.lsn);
      }
      const isCompleteAt = (level: number): boolean =>
        reachedLsns[level] === Number.MAX_VALUE || reachedLsns[level] > write.majorityAnsweredAtLsn;
      if (write.isAnswered) continue;
      const { consistency } = write.request;
      if (consistency === Consistency.one ? (holders & set.currentMask) !== 0 : isCompleteAt(consistency))
        completed.push(write);
      // A write at `all` must not pass a later one that has been acknowledged.
      else if (isCompleteAt(Consistency.quorum) && write !== writes.at(-1)) write.isConfirmed = true;
    }
    for (const write of completed.reverse()) {
      const { target, opcode, correlation, keyValue } = write.request;
      write.isAnswered = true;
      this.#coordinator.load.remove(keyValue.bytes.length);
      replies.stamp(target, opcode, 0, correlation, write.counter, self);
    }
  }

  /** Only the last write gets a second stamp, so that the writes of a connection keep their order. It completes the earlier ones. */
  #stampLastAgain(contested: ContestedKey, set: ReplicaSet): void {
    const { writes } = contested;
    const at = writes.findLastIndex(({ isAnswered }) => !isAnswered);
    if (at === -1) return;
    const write = writes[at];
    const { consistency } = write.request;
    const isStampTooLow = write.lsn <= write.majorityAnsweredAtLsn && write.majorityAnsweredAtLsn < Number.MAX_VALUE;
    if (!isStampTooLow || (consistency === Consistency.one && set.coordinates)) return;
    if (hasMajority(set, this.#holdersOf(write, set)) || write.refusers(set) === 0 || !write.isUnseen) return;
    const { session } = write.request.target;
    if (write.isFollowedByWeaker || writes.slice(at + 1).some(({ request }) => request.target.session === session)) {
      this.#fail(write, OVERWRITTEN_BY_LATER_WRITE_ERROR);
      this.#stampLastAgain(contested, set);
      return;
    }
    const { lsn, counter } = write;
    const failure = this.#coordinator.stampAgain(write, set);
    if (failure === 'past-bound') contested.needsRound = true;
    else if (failure === 'failed') this.#fail(write, SECOND_STAMP_FAILED);
    if (failure !== undefined) return;
    this.#options.store.heldStamps.disown(counter, this.#options.self);
    this.#writesByLsn.delete(lsn);
    this.#writesByLsn.set(write.lsn, write);
    writes.push(...writes.splice(at, 1));
  }

  /**
   * Gives the unanswered writes to a round once all of them are unseen. Their stamps are their ids, by which the round knows one that
   * it has adopted (docs/design/serial-keys.md#a-promise-refuses-plain-writes).
   */
  #withdrawToRound(contested: ContestedKey, set: ReplicaSet): void {
    const { store, self } = this.#options;
    const unanswered = contested.writes.filter(({ isAnswered }) => !isAnswered);
    if (unanswered.length === 0 || !unanswered.every(({ isUnseen }) => isUnseen)) return;
    contested.promiseLsn ??= set.selfIndex === -1 ? 0 : this.#promise(contested.key, unanswered[0].counter);
    if (contested.promiseLsn === undefined || contested.promiseLsn > store.durableLsn) return;
    const overtaken = overtakenByWeaker(contested.writes);
    for (const write of unanswered) {
      if (overtaken.has(write)) {
        this.#fail(write, OVERWRITTEN_BY_LATER_WRITE_ERROR);
        continue;
      }
      write.isAnswered = true;
      store.heldStamps.disown(write.counter, self);
      this.#giveToRound(write.request, operationIdOfStamp({ counter: write.counter, node: self }));
    }
  }

  /**
   * Makes the key serial here, so that this node never confirms a withdrawn version, not even after a restart. Returns the LSN of the
   * key's state, or undefined while there is no room for it.
   */
  #promise(key: KeyValue, counter: number): number | undefined {
    const { store, self, generation, turn } = this.#options;
    if (this.#lookUp(key) && store.found.serial) return store.found.lsn;
    const { hash, view, keyStart, keyLength } = key;
    const held = store.serial.peek(Namespace.key, hash, view, keyStart, keyLength);
    const purgedUpTo = store.serial.watermarkOf(Namespace.key, hash).serial?.counter ?? 0;
    const state = { ...held, promised: { counter: Math.max(counter, purgedUpTo), node: self, generation } };
    if (store.admission(store.serial.stateRecordBytes(keyLength, state), RecordKind.tombstone) !== 'ok')
      return undefined;
    turn.wake();
    return store.serial.appendState(Namespace.key, hash, key.copyKey(), state, held);
  }

  /** Once every replica has answered the last write, no further answer can decide those that may have been seen. */
  #failUndecidable({ writes, needsRound }: ContestedKey, set: ReplicaSet): void {
    const last = writes.at(-1);
    const everyone = set.currentMask | set.nextMask;
    if (last === undefined || this.#coordinator.answeredBy(set, last.lsn) !== everyone) return;
    const doubtful = writes.filter(({ isAnswered, isUnseen }) => !isAnswered && !isUnseen);
    // The second stamp of a later write, which may wait for room, completes the earlier ones.
    const lastUnanswered = writes.findLast(({ isAnswered }) => !isAnswered);
    if (doubtful.length === 0 || (!needsRound && lastUnanswered?.isUnseen === true)) return;
    for (const write of needsRound ? doubtful : doubtful.slice(-1)) this.#fail(write, WRITE_MAY_HAVE_BEEN_SEEN);
  }

  #holdersOf(write: ContestedWrite, set: ReplicaSet): number {
    return this.#coordinator.answeredBy(set, write.lsn) & ~write.refusers(set);
  }

  #giveToRound(request: Request, id: OperationId | undefined): void {
    this.#coordinator.load.remove(request.keyValue.bytes.length);
    this.#options.onSerial(request, id);
  }

  #fail(write: ContestedWrite, why: ReplyError): void {
    write.isAnswered = true;
    this.#replyWithError(write.request, why);
  }

  #replyWithError({ target, opcode, correlation, keyValue }: Request, why: ReplyError): void {
    this.#coordinator.load.remove(keyValue.bytes.length);
    this.#options.replies.error(target, opcode, correlation, why);
  }

  #lookUp({ hash, view, keyStart, keyLength }: KeyValue): boolean {
    return this.#options.store.lookup(hash, view, keyStart, keyLength);
  }

  #writeWithStamp(counter: number, hash: number): ContestedWrite | undefined {
    const keys = this.#keysByHash.size === 0 ? undefined : this.#keysByHash.get(hash);
    return keys?.flatMap(({ writes }) => writes).find((write) => write.counter === counter);
  }

  #find({ hash, view, keyStart, keyLength }: KeyValue): ContestedKey | undefined {
    const isSame = ({ key }: ContestedKey): boolean =>
      key.keyLength === keyLength && sameBytes(key.view, key.keyStart, view, keyStart, keyLength);
    return this.#keysByHash.get(hash)?.find(isSame);
  }

  #all(): ContestedKey[] {
    return [...this.#keysByHash.values()].flat();
  }
}

/** The writes that a later, weaker write of their connection has overtaken. Writing one again would reverse the order of the two. */
function overtakenByWeaker(writes: readonly ContestedWrite[]): Set<ContestedWrite> {
  const overtaken = new Set<ContestedWrite>();
  /** For each connection, the lowest consistency among its answered writes after the current one. */
  const weakest = new Map<object, number>();
  for (const write of writes.toReversed()) {
    const { target, consistency } = write.request;
    const weakestLater = weakest.get(target.session) ?? Number.POSITIVE_INFINITY;
    if (write.isFollowedByWeaker || weakestLater < consistency) overtaken.add(write);
    if (write.isAnswered) weakest.set(target.session, Math.min(weakestLater, consistency));
  }
  return overtaken;
}

function unansweredOf({ writes, behind }: ContestedKey): Request[] {
  return [...writes.filter(({ isAnswered }) => !isAnswered).map(({ request }) => request), ...behind];
}
