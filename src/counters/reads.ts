import type { Ballot, CounterParts } from '@memdb/protocol';
import {
  addLiveParts,
  COUNTER_LIST_HEADER_BYTES,
  COUNTER_VALUE_BYTES,
  Consistency,
  CounterEntryList,
  capabilitiesOf,
  compareBallots,
  counterListBytes,
  ErrorCode,
  FRAME_HEADER_BYTES,
  NO_BALLOT,
  Opcode,
  partitionOfHash,
  readCounterEntries,
  Surveyed,
  viewOf,
  writeCounterList,
} from '@memdb/protocol';
import type { Health } from '../cluster/health/health.js';
import { THRESHOLDS } from '../cluster/health/thresholds.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { BEGIN_DELETION, DELETION_MS_MAX } from '../model/counter-register.js';
import { IntrusiveHashTable } from '../model/hash-chains.js';
import type { LamportClock } from '../model/lamport-clock.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import { QuorumRead, QuorumReads, type QuorumReadsOptions } from '../replicas/quorum-reads.js';
import type { HeldReplies } from '../requests/held-replies.js';
import { TOO_MANY_READS, TOO_MANY_REPLIES_AWAIT_DISK } from '../requests/read-errors.js';
import type { ReplyError } from '../requests/replies.js';
import { saltedHash, withOutcome } from '../requests/replies.js';
import type { ReplyContext, Request } from '../requests/request.js';
import type { Store } from '../storage/store.js';
import { COUNTER_OUT_OF_RANGE_ERROR } from './errors.js';
import { MergedCounterEntries } from './merged-entries.js';
import { encodeCounterRead } from './read-reply.js';
import { RoundReply } from './round-reply.js';
import { storeEntries } from './store-entries.js';
import { CounterSum, partsOfEntries } from './sum.js';

/** Concurrent quorum reads of counters. */
const COUNTER_READS_MAX = 16_384;
/** A power of two. */
const IN_FLIGHT_BUCKETS = 1024;
/** If a stalled deletion cannot be finished in this time, the next round of its counter tries again. */
const FINISH_TIMEOUT_MS = 2000;

export interface CounterReadsOptions extends QuorumReadsOptions {
  readonly self: number;
  readonly lamport: LamportClock;
  readonly store: Store;
  readonly held: HeldReplies;
  readonly health: Pick<Health, 'isDiskHung' | 'roundTripMs' | 'stalledAmong'>;
  readonly telemetry: Telemetry;
  /** Called when a peer has restored counter entries that this node once wrote and then lost. */
  readonly onOwnWritesRecovered: () => void;
  /**
   * Called to finish the read or deletion of a counter through its register. See `SerialRouter.submitToRegister`.
   */
  readonly onRegister: (
    replyTo: ReplyContext,
    name: Uint8Array,
    hash: number,
    entries: CounterParts,
    consistency: number,
    amount: bigint,
  ) => void;
}

/** One quorum read of a counter, with the merged answers. The objects are reused. */
class CounterRead extends QuorumRead {
  name: Uint8Array = NO_BYTES;
  hash = 0;
  readonly merged: MergedCounterEntries = new MergedCounterEntries();
  /** Whether any replica reported that the counter has a register, which holds the adds made through Paxos. */
  hasRegister = false;
  /** The ballot for which this node had voted in that register, and the replicas that have reported the same vote, as bits. */
  vote: Ballot = NO_BALLOT;
  voters = 0;
  /** What the register counted in that ballot: the sum for a `counterGet`, and the parts for a `counterParts`. */
  readonly registerSum: CounterSum = new CounterSum();
  registerParts: CounterParts | undefined;
  /**
   * The counter's entries as read from the local store. They count as this node's answer only once they are synced to
   * disk.
   */
  readonly own: CounterEntryList = new CounterEntryList();
  /**
   * This node's entries as the read found them at first, and its Lamport counter then; infinite before. Its later adds are left
   * out of all answers. So a client's add need not wait for its earlier read or deletion, which may be waiting for a dead node.
   */
  readonly first: CounterEntryList = new CounterEntryList();
  firstCounter: number = Number.POSITIVE_INFINITY;
  /** This node's Lamport counter before any replica was asked. */
  startCounter = 0;
  following: CounterRead | undefined;
  preceding: CounterRead | undefined;
  bucket = -1;

  /** Whether a deletion has sent or stored removals, in this attempt or an earlier one. */
  hasRemoved = false;
  /** The Lamport counter with which the register has begun this deletion; 0 until then. */
  deletion = 0n;
  /** A deletion spares the entries above this Lamport counter. */
  removesUpTo: number = Number.POSITIVE_INFINITY;
  /** When its first round was asked for. */
  begunAtMs = 0;

  get isDeletion(): boolean {
    return this.opcode === Opcode.counterDelete;
  }

  get isSurvey(): boolean {
    return this.opcode === Opcode.counterSurvey;
  }

  /** An add at consistency `one` may be at any single replica. */
  override get queriesAllReplicas(): boolean {
    return this.isDeletion || this.isSurvey;
  }

  override clear(): void {
    super.clear();
    this.hasRegister = false;
    this.vote = NO_BALLOT;
    this.voters = 0;
    this.registerSum.clear();
    this.registerParts = undefined;
    this.merged.clear();
    this.own.clear();
    // Old entries may have lost their removals by now. Removing them does no harm, but counting them would.
    if (!this.isDeletion) this.firstCounter = Number.POSITIVE_INFINITY;
  }

  recordVote(at: number, vote: Ballot): void {
    if (vote.counter !== 0 && compareBallots(vote, this.vote) === 0) this.voters |= 1 << at;
  }

  recordReplicaEntries(at: number, entries: CounterEntryList, self: number): void {
    this.answered |= 1 << at;
    if (!this.merged.addUpTo(entries, 1 << at, self, this.firstCounter)) this.merged.add(this.first, 0);
  }
}

/**
 * Coordinates counter reads: merges the per-node entries from a quorum of replicas, with read repair unless a quorum
 * holds all of them (docs/design/counters.md). The same answers give the counter's register if a quorum has voted for
 * one ballot, and otherwise a serial read follows. A deletion that finds entries begins in the register, and is then a read that repairs
 * the replicas with a removal of each entry.
 * A survey asks the same replicas as a deletion, and repairs none.
 */
export class CounterReads extends QuorumReads<CounterRead> {
  readonly #options: CounterReadsOptions;
  /** By `saltedHash` of their session and counter. */
  readonly #inFlight: IntrusiveHashTable<CounterRead> = new IntrusiveHashTable(IN_FLIGHT_BUCKETS);
  readonly #readObjectPool: CounterRead[] = [];
  readonly #localRead: CounterRead = new CounterRead();
  readonly #scratchEntries: CounterEntryList = new CounterEntryList();
  readonly #scratchSum: CounterSum = new CounterSum();
  readonly #readRepairs: Counter;

  constructor(options: CounterReadsOptions) {
    super(options);
    this.#options = options;
    this.#readRepairs = options.telemetry.counter(
      'counters_written_back_total',
      'Lists of entries that a read of a counter gave to a replica which lacked them.',
    );
  }

  /** Reads a counter's value from the local store alone. The request's key is the counter's name. */
  readLocal(request: Request): void {
    const { target, opcode, correlation, keyValue } = request;
    const { store, replies, held, turn } = this.#options;
    this.#scratchEntries.clear();
    store.entries.collectEntries(
      keyValue.hash,
      keyValue.view,
      keyValue.keyStart,
      keyValue.keyLength,
      this.#scratchEntries,
    );
    const isDurable = store.entries.lastLsn <= store.durableLsn;
    const body = this.#encodeLocalRead(opcode, turn.wallMs);
    if (body === undefined) replies.error(target, opcode, correlation, COUNTER_OUT_OF_RANGE_ERROR);
    else if (isDurable) replies.body(target, opcode, 0, correlation, body);
    else if (held.full) replies.error(target, opcode, correlation, TOO_MANY_REPLIES_AWAIT_DISK);
    else {
      const at = held.holdReply(store.lastLsn, request, target, opcode, 0, correlation, body.length);
      held.out.bytes.set(body, at);
    }
  }

  #encodeLocalRead(opcode: number, wallMs: number): Uint8Array | undefined {
    const read = this.#localRead;
    read.opcode = opcode;
    this.#keepRegister(read);
    return this.#encodeRead(read, this.#scratchEntries, wallMs);
  }

  /** Keeps what the register counts that `collectEntries` has just found. Returns false if only a serial read can sum it. Hot path. */
  #keepRegister(read: CounterRead): boolean {
    const { store, turn, sets } = this.#options;
    const { entries } = store;
    const { nowMs, deletion, hasUnmarkedExpiry } = entries.marksAt(turn.wallMs);
    read.registerSum.clear();
    read.registerParts = undefined;
    if (read.opcode === Opcode.counterGet) entries.addRegisterTo(read.registerSum, nowMs);
    else read.registerParts = addLiveParts(new Map(), entries.register?.parts ?? new Map(), nowMs);
    return deletion === 0 && !(hasUnmarkedExpiry && capabilitiesOf(sets.format).registerMarks);
  }

  /** The result is valid until the next call. Hot path: a `counterGet` allocates nothing. */
  #encodeRead(read: CounterRead, entries: CounterEntryList, wallMs: number): Uint8Array | undefined {
    const { opcode, registerSum, registerParts } = read;
    if (opcode !== Opcode.counterGet)
      return encodeCounterRead(opcode, addLiveParts(partsOfEntries(entries, wallMs), registerParts ?? new Map(), 0));
    this.#scratchSum.setToSumOf(entries, wallMs);
    this.#scratchSum.addInt64(registerSum.high, registerSum.low);
    if (!this.#scratchSum.isInRange) return undefined;
    this.#scratchSum.write(SCRATCH_VALUE_VIEW, 0);
    return SCRATCH_VALUE;
  }

  /** Reads or deletes a counter at consistency `quorum` or `all`. */
  read(request: Request): void {
    const { target, opcode, correlation, consistency, keyValue } = request;
    if (this.pending >= COUNTER_READS_MAX) this.#options.replies.error(target, opcode, correlation, TOO_MANY_READS);
    else this.start(this.#open(request, keyValue.copyKey(), keyValue.hash, consistency));
  }

  /** Removes the entries of a deletion that has begun in the register, and ends it. */
  finishDeletion(name: Uint8Array, hash: number, deletion: number): void {
    if (this.pending >= COUNTER_READS_MAX || this.isInFlight(this, hash, false)) return;
    const deadlineMs = this.#options.turn.nowMs + FINISH_TIMEOUT_MS;
    const target = new RoundReply(this);
    const replyTo = { target, opcode: Opcode.counterDelete, correlation: 0, deadlineMs, isPatient: false };
    const read = this.#open(replyTo, name, hash, Consistency.quorum);
    read.deletion = BigInt(deletion);
    read.removesUpTo = deletion;
    this.start(read);
  }

  #open(replyTo: ReplyContext, name: Uint8Array, hash: number, consistency: number): CounterRead {
    const { target, opcode, correlation, deadlineMs, isPatient } = replyTo;
    const { sets } = this.#options;
    const read = this.#readObjectPool.pop() ?? new CounterRead();
    read.target = target;
    read.hasRemoved = false;
    read.deletion = 0n;
    read.removesUpTo = Number.POSITIVE_INFINITY;
    read.opcode = opcode;
    read.correlation = correlation;
    // `serial` is the same as `quorum` here: both read the register serially, and entries have no order.
    read.consistency = consistency === Consistency.serial ? Consistency.quorum : consistency;
    read.deadlineMs = deadlineMs;
    read.isPatient = isPatient;
    read.hash = hash;
    read.partition = partitionOfHash(hash, sets.partitions);
    read.name = name;
    read.firstCounter = Number.POSITIVE_INFINITY;
    this.#inFlight.add(read, saltedHash(target.session, read.hash));
    return read;
  }

  /** Whether `session` has a deletion of a counter with this hash here or, with `orRead`, a read. A survey does not count. Hot path. */
  isInFlight(session: object, hash: number, orRead: boolean): boolean {
    for (let read = this.#inFlight.first(saltedHash(session, hash)); read !== undefined; read = read.following)
      if (read.hash === hash && read.target?.session === session && (read.isDeletion || (orRead && !read.isSurvey)))
        return true;
    return false;
  }

  protected override start(read: CounterRead): void {
    read.startCounter = this.#options.lamport.current;
    super.start(read);
  }

  protected override query(read: CounterRead, link: PeerLink): void {
    const { name } = read;
    const bodyBytes = COUNTER_LIST_HEADER_BYTES + name.length;
    const at = link.begin(Opcode.counterEntries, 0, read.id, this.remainingMs(read), bodyBytes);
    link.out.view.setUint32(at, name.length << 16, true);
    link.out.bytes.set(name, at + COUNTER_LIST_HEADER_BYTES);
  }

  protected override queryLocalReplica(read: CounterRead): void {
    const { entries, lastLsn, syncedLsn } = this.#options.store;
    read.own.clear();
    entries.collectEntries(read.hash, viewOf(read.name), 0, read.name.length, read.own);
    read.hasRegister ||= entries.hasRegister;
    if (entries.hasRegister && !read.isRepairing && !read.queriesAllReplicas)
      read.vote = (this.#keepRegister(read) ? entries.vote : undefined) ?? NO_BALLOT;
    if (read.firstCounter === Number.POSITIVE_INFINITY) {
      read.firstCounter = this.#options.lamport.current;
      read.first.clear();
      for (let index = 0; index < read.own.count; index++)
        if (read.own.node(index) === this.#options.self) read.first.pushFrom(read.own, index);
    }
    if (entries.lastLsn > syncedLsn) this.#suspendReadUntilSynced(read, lastLsn);
    else this.onLocalLogDurable(read);
  }

  /**
   * Makes the read wait until the log is synced up to `lsn`. Counter entries must be on disk before they are reported,
   * whatever `storage.durability` is.
   */
  #suspendReadUntilSynced(read: CounterRead, lsn: number): void {
    const { store } = this.#options;
    this.awaitDurable(read, lsn);
    // In the other modes `onDurable` is called after every sync anyway.
    if (store.durability === 'interval') store.whenSynced(() => this.onDurable());
  }

  override onDurable(): void {
    super.onDurable(this.#options.store.syncedLsn);
  }

  protected override onLocalLogDurable(read: CounterRead): void {
    if (!read.isRepairing) {
      read.recordReplicaEntries(read.set.selfIndex, read.own, this.#options.self);
      read.recordVote(read.set.selfIndex, read.vote);
    } else if ((read.repairSentMask & ~read.failed & (1 << read.set.selfIndex)) !== 0)
      read.holders |= 1 << read.set.selfIndex;
    this.advance(read);
  }

  protected override merge(
    read: CounterRead,
    at: number,
    _bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
  ): void {
    const vote = readCounterEntries(view, start, end, this.#scratchEntries);
    read.hasRegister ||= vote !== undefined;
    read.recordVote(at, vote ?? NO_BALLOT);
    if (read.isRepairing) read.answered |= 1 << at;
    else read.recordReplicaEntries(at, this.#scratchEntries, this.#options.self);
  }

  protected override hasEnoughAnswers(read: CounterRead): boolean {
    if (!super.hasEnoughAnswers(read)) return false;
    if (!read.queriesAllReplicas) return true;
    const awaited = this.reachable(read.set) & ~(read.answered | read.failed | read.leftOut);
    return read.set.members.every((member, at) => (awaited & (1 << at)) === 0 || this.#halfFails(member));
  }

  /** Such a replica counts as unreachable, since it answers only after a sync, or after lost packets. */
  #halfFails(member: number): boolean {
    const { self, health } = this.#options;
    return health.isDiskHung(member) || health.roundTripMs(self, member, false) === THRESHOLDS.stalledRoundTripMs;
  }

  protected override onEnoughAnswers(read: CounterRead): void {
    if (read.isSurvey || this.#mustBegin(read)) {
      read.holders = read.answered;
      return;
    }
    // Another node may have ended the deletion, and later adds may have been read since. Half the time allows for its clock.
    if (read.deletion !== 0n && this.#options.turn.nowMs - read.begunAtMs > DELETION_MS_MAX / 2)
      read.removesUpTo = Number(read.deletion);
    if (read.isDeletion) read.merged.removeAll(read.removesUpTo);
    else read.merged.dropEnded(this.#options.turn.wallMs);
    // That removal may be of a deletion which the register has begun after the other replicas answered.
    if (read.merged.hasRemovalMissingFrom(read.answered)) read.voters = 0;
    read.hasRemoved ||= read.isDeletion && read.merged.list.count !== 0;
    // From here on the deletion waits for lost replicas, also for those that it has given up before.
    if (read.hasRemoved) read.failed = 0;
    read.holders = read.answered & read.merged.holders;
  }

  #mustBegin({ isDeletion, deletion, hasRemoved, merged }: CounterRead): boolean {
    if (!isDeletion || deletion !== 0n || hasRemoved || merged.list.count === 0) return false;
    return capabilitiesOf(this.#options.sets.format).registerMarks;
  }

  /** Has one round clear the register and hide the entries. The deletion keeps its place among the calls of its connection meanwhile. */
  #beginDeletion(read: CounterRead): void {
    const { name, hash, opcode, deadlineMs, isPatient, consistency } = read;
    const target = new RoundReply({}, (result) => {
      if (typeof result !== 'bigint') return this.fail(read, result);
      read.deletion = result;
      read.hasRemoved = true;
      this.start(read);
    });
    this.forget(read);
    read.awaitedLsn = 0;
    read.begunAtMs = this.#options.turn.nowMs;
    const replyTo = { target, opcode, correlation: 0, deadlineMs, isPatient };
    this.#options.onRegister(replyTo, name, hash, new Map(), consistency, BEGIN_DELETION);
  }

  /** A deletion or survey asks a busy replica again, since that may hold adds that no other has. */
  protected override onRefused(read: CounterRead, at: number, view: DataView, body: number, end: number): void {
    const isBusy = end - body >= 2 && view.getUint16(body, true) === ErrorCode.overloaded;
    if (read.queriesAllReplicas && isBusy) read.postpone(at);
    else this.onReplicaFailed(read, at);
  }

  /** A client cannot retry a deletion that has sent removals. So that waits for lost replicas until its deadline, as a write does. */
  protected override onReplicaLost(read: CounterRead, at: number): void {
    if (read.hasRemoved) read.postpone(at);
    else super.onReplicaLost(read, at);
  }

  /** An entry that has ended meanwhile may have lost an earlier removal with it, so its sums must not be returned. */
  override onReadRepairAcknowledged(link: PeerLink, view: DataView, start: number, end: number): void {
    if (end === start + FRAME_HEADER_BYTES) super.onReadRepairAcknowledged(link, view, start, end);
    else {
      const read = this.matchReply(link, view, start, end);
      if (read !== undefined) this.start(read);
    }
  }

  protected override fail(read: CounterRead, error: ReplyError): void {
    super.fail(read, read.hasRemoved ? withOutcome(error, 'unknown') : error);
  }

  protected override sendRepair(read: CounterRead, link: PeerLink, at: number): void {
    this.#readRepairs.value++;
    const lacked = this.#scratchEntries;
    read.merged.collectEntriesMissingFrom(1 << at, lacked);
    const { name } = read;
    const bodyBytes = counterListBytes(lacked, name.length);
    const body = link.begin(Opcode.counterMerge, 0, read.id, this.remainingMs(read), bodyBytes);
    writeCounterList(link.out.bytes, link.out.view, body, lacked, name, 0, name.length);
  }

  protected override repairLocalReplica(read: CounterRead): void {
    this.#readRepairs.value++;
    const { store, turn, onOwnWritesRecovered } = this.#options;
    const { selfIndex } = read.set;
    read.merged.collectEntriesMissingFrom(1 << selfIndex, this.#scratchEntries);
    const outcome = storeEntries(store, read.hash, read.name, this.#scratchEntries, onOwnWritesRecovered);
    turn.wake();
    if (outcome === 'stored') this.queryLocalReplica(read);
    else if (outcome === 'ended') this.start(read);
    else if (read.isDeletion) read.postpone(selfIndex);
    else this.onReplicaFailed(read, selfIndex);
  }

  protected override finish(read: CounterRead): void {
    const { target, opcode, correlation, deadlineMs, isPatient, name, hash, hasRegister, isDeletion, consistency } =
      read;
    const { replies, onRegister } = this.#options;
    const { list } = read.merged;
    if (this.#mustBegin(read)) {
      this.#beginDeletion(read);
      return;
    }
    // A proposer counts the entries that it holds, and may have missed their removals. One replica's register may be undecided.
    const needsRegister = isDeletion ? hasRegister || read.hasRemoved : hasRegister && !read.isQuorum(read.voters);
    this.release(read);
    if (target === undefined) return;
    if (opcode === Opcode.counterSurvey) {
      const found = list.count !== 0 ? Surveyed.entries : hasRegister ? Surveyed.register : Surveyed.nothing;
      replies.body(target, opcode, 0, correlation, Uint8Array.of(found));
    } else if (needsRegister)
      onRegister(
        { target, opcode, correlation, deadlineMs, isPatient },
        name,
        hash,
        partsOfEntries(list, 0),
        consistency,
        isDeletion ? read.deletion : BigInt(read.startCounter),
      );
    else {
      const body = isDeletion ? NO_BYTES : this.#encodeRead(read, list, 0);
      if (body === undefined) replies.error(target, opcode, correlation, COUNTER_OUT_OF_RANGE_ERROR);
      else replies.body(target, opcode, 0, correlation, body);
    }
  }

  protected override release(read: CounterRead): void {
    super.release(read);
    this.#inFlight.remove(read);
    read.name = NO_BYTES;
    this.#readObjectPool.push(read);
  }
}

const NO_BYTES = new Uint8Array(0);
const SCRATCH_VALUE = new Uint8Array(COUNTER_VALUE_BYTES);
const SCRATCH_VALUE_VIEW = viewOf(SCRATCH_VALUE);
