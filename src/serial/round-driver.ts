import {
  type Ballot,
  Consistency,
  compareBallots,
  countOperations,
  encodeSerialAccept,
  encodeSerialPrepare,
  encodeSerialRead,
  NO_BALLOT,
  Opcode,
  type SerialAnswer,
  type SerialState,
} from '@memdb/protocol';
import { quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { LamportClock } from '../model/lamport-clock.js';
import {
  SERIAL_BACKOFF_MS_MAX,
  SERIAL_BACKOFF_MS_MIN,
  SERIAL_BATCH_MAX,
  SERIAL_PHASE_MS,
  SERIAL_PHASE_MS_MAX,
  SERIAL_REMEMBERED,
} from '../model/limits.js';
import type { Random } from '../ports/random.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import { Question } from '../replicas/questions.js';
import type { ReplyError } from '../replies/replies.js';
import type { Trace } from '../replies/traces.js';
import { unavailable } from '../replies/write-errors.js';
import { isReplyError, type SerialAcceptor } from './acceptor.js';
import { adopt, applyAll, proposalOf } from './apply.js';
import { isSerialWrite, type SerialName, type SerialOperation, type SerialResult } from './operation.js';
import { agreedVersion, newestOf } from './quorum-states.js';
import type { Kept } from './remembered-operations.js';

/** For reads, which forget no operations. */
const ALL_KEPT: Kept = { most: Number.POSITIVE_INFINITY, old: 0 };

export interface RoundOptions {
  readonly self: number;
  /** Restart count of the data directory: part of every ballot. */
  readonly generation: number;
  readonly sets: ReplicaSets;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly random: Random;
  readonly acceptor: SerialAcceptor;
}

/** A promise for the round after the one in which `accepted` was decided. */
export interface KeptPromise {
  readonly ballot: Ballot;
  readonly accepted: Ballot;
}

/** What a round driver needs from the `SerialCoordinator`. */
export interface SerialContext {
  readonly options: RoundOptions;
  /** The owners that can be asked, as bits. */
  reachable(set: ReplicaSet): number;
  /** Begins another question of this driver; answers to the earlier one do not count. */
  begin(driver: RoundDriver): void;
  forget(driver: RoundDriver): void;
  /** Sends the present question; false when the member cannot be asked. */
  send(driver: RoundDriver, member: number, opcode: number, body: Uint8Array): boolean;
  /** Tells a member that the question belongs to a traced operation. */
  follow(member: number, trace: Trace): void;
  keep(driver: RoundDriver, promise: KeptPromise): void;
  /**
   * Takes the promise that was kept for the key, with the decided state. Undefined if this node's acceptor has promised
   * or accepted anything since. The state's `operations` point into the log, so they must be used at once.
   */
  takeKept(driver: RoundDriver): { readonly ballot: Ballot; readonly state: SerialState } | undefined;
  /** Retries are likely soon: for a while, keys remember as many operations as they can. */
  expectCopies(): void;
  /** How many operations a key should remember, if `waiting` wait for it here and it remembers `held` now. */
  remembers(waiting: number, held: number): Kept;
  answer(operation: SerialOperation, result: SerialResult, driver: RoundDriver): void;
  /** Answers an operation with an error, whose outcome is `unknown` if an Accept with it has left before. */
  fail(operation: SerialOperation, error: ReplyError): void;
  expire(operation: SerialOperation): void;
  /** No operation waits for the key any more. */
  done(driver: RoundDriver): void;
}

/** Where the key's present attempt stands. */
type Phase = 'idle' | 'reading' | 'preparing' | 'accepting' | 'waiting';

/**
 * Drives the serial operations on one key, or on the register of one counter. The waiting operations go into one round
 * together (docs/design/serial-keys.md#rounds). A driver lives while operations wait; the promise for its next round is
 * kept by the coordinator.
 *
 * Invariant: a result is answered only once it is decided, that is durably accepted by a quorum in one ballot.
 */
export class RoundDriver extends Question implements SerialName {
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
  /** See `HashChains`. */
  following: RoundDriver | undefined;
  readonly #context: SerialContext;
  #phase: Phase = 'idle';
  #waiting: SerialOperation[] = [];
  /** The operations in the round under way, and their results. */
  #batch: SerialOperation[] = [];
  #results: SerialResult[] = [];
  #ballot: Ballot = NO_BALLOT;
  /** The ballot of the next round, which acceptors promise along with the Accept. */
  #next: Ballot = NO_BALLOT;
  #states: SerialState[] = [];
  /** The highest promise for which an acceptor refused. */
  #outbid: Ballot = NO_BALLOT;
  #attempts = 0;
  #phaseBeganMs = 0;
  /**
   * Timeout of one phase. It doubles after each timeout, so that slow disks can answer at all, and halves again when
   * answers are fast.
   */
  #timeoutMs: number = SERIAL_PHASE_MS;
  /** Traces of the sampled operations on this key. */
  #traces: Trace[] = [];
  #timer: Timer | undefined;

  constructor(context: SerialContext, { namespace, key, hash }: SerialName) {
    super();
    this.#context = context;
    this.namespace = namespace;
    this.key = key;
    this.hash = hash;
    this.#findOwners();
  }

  #findOwners(): void {
    this.set = this.#context.options.sets.ofHash(this.hash);
    this.quorum = quorumOf(this.set, Consistency.quorum);
  }

  get size(): number {
    return this.#waiting.length + this.#batch.length;
  }

  /** Whether an operation of `session` is under way: with `reads` a read, with `writes` a write. */
  isUnderWay(session: object, reads: boolean, writes: boolean): boolean {
    const counts = (operation: SerialOperation): boolean =>
      operation.target?.session === session && (isSerialWrite(operation) ? writes : reads);
    return this.#waiting.some(counts) || this.#batch.some(counts);
  }

  /** The members that answered the last question. Valid while its operations are being answered. */
  get holders(): readonly number[] {
    return this.set.members.filter((_, at) => (this.answered & (1 << at)) !== 0);
  }

  add(operation: SerialOperation): void {
    this.#waiting.push(operation);
    const trace = operation.target?.trace;
    if (trace !== undefined) this.#traces.push(trace);
    if (this.#phase === 'idle') this.#step();
  }

  /**
   * Another epoch is in force. The owners that it names are asked anew, in another ballot. What was sent before may
   * still be accepted, so those operations count as repeated. A node that is no owner any more still completes its
   * operations, since it alone knows the results that it has proposed.
   */
  onEpoch(): void {
    this.#giveUp();
    this.#outbid = NO_BALLOT;
    this.#findOwners();
    this.#step();
  }

  /** Fails all operations. */
  abandon(error: ReplyError): void {
    this.#giveUp();
    for (const operation of this.#waiting.splice(0)) this.#context.fail(operation, error);
    this.#step();
  }

  /** An acceptor's answer to the present question. */
  onAnswer(at: number, answer: SerialAnswer): void {
    if ((this.answered & (1 << at)) !== 0) return;
    if (answer.kind === 'refused') {
      if (compareBallots(answer.promised, this.#outbid) > 0) this.#outbid = answer.promised;
      this.lose(at);
      return;
    }
    this.answered |= 1 << at;
    this.failed &= ~(1 << at);
    if (this.#traces.length !== 0) this.#mark(`node ${this.set.members[at]}`);
    if (answer.kind === 'state') this.#states.push(answer.state);
    if (this.isEnough(this.answered)) this.#onQuorum();
  }

  /** An acceptor refused, or was lost. */
  lose(at: number): void {
    this.failed |= 1 << at;
    if (!this.#mayBeEnough()) this.#again();
  }

  /** Fails operations that are past their deadline, and begins another attempt if acceptors do not answer. */
  sweep(nowMs: number): void {
    const isDue = (operation: SerialOperation): boolean => operation.deadlineMs <= nowMs;
    for (const operation of this.#waiting.filter(isDue)) this.#context.expire(operation);
    this.#waiting = this.#waiting.filter((operation) => !isDue(operation));
    for (const [at, operation] of this.#batch.entries()) {
      if (!isDue(operation)) continue;
      this.#context.expire(operation);
      // The round goes on with the operation, but its result goes to no client.
      this.#batch[at] = { ...operation, target: undefined, deadlineMs: Number.POSITIVE_INFINITY };
    }
    if (this.#phase === 'idle' || this.#phase === 'waiting') return;
    // Too few acceptors could be asked, so no answer can help.
    if (!this.#mayBeEnough()) this.#again();
    else if (nowMs - this.#phaseBeganMs > this.#timeoutMs && this.#mayFindMore()) {
      this.#timeoutMs = Math.min(SERIAL_PHASE_MS_MAX, 2 * this.#timeoutMs);
      this.#again();
    }
  }

  /**
   * Whether a reachable owner was not asked, or has refused. If not, another attempt would only add load to the disks
   * and links that are already slow.
   */
  #mayFindMore(): boolean {
    return (this.#context.reachable(this.set) & ~this.#expected) !== 0;
  }

  /** The owners that have answered, or still may. */
  get #expected(): number {
    return this.asked & ~(this.failed & ~this.answered);
  }

  /** Begins an attempt for the waiting operations: a read without a round if they only read, otherwise a round. */
  #step(): void {
    if (this.#waiting.length === 0) {
      this.#phase = 'idle';
      this.#context.forget(this);
      this.#context.done(this);
      return;
    }
    const context = this.#context;
    const alive = context.reachable(this.set);
    if (!this.isEnough(alive)) {
      const error = unavailable(alive, this.quorum, this.set);
      // An operation that may have been accepted somewhere waits for its deadline, or for more owners.
      for (const operation of this.#waiting.filter(({ isSent }) => !isSent)) context.fail(operation, error);
      this.#waiting = this.#waiting.filter(({ isSent }) => isSent);
      if (this.#waiting.length === 0) this.#step();
      else this.#backOff();
      return;
    }
    if (this.#attempts === 0 && this.#waiting.every(({ task }) => task.kind === 'read' || task.kind === 'sum'))
      this.#read(alive);
    else if (!this.#proposeUnderKeptPromise(alive)) this.#prepare(alive);
  }

  #begin(phase: Phase): void {
    this.#phase = phase;
    if (this.#traces.length !== 0) this.#mark(phase);
    this.#phaseBeganMs = this.#context.options.turn.nowMs;
    this.#states = [];
    this.#context.begin(this);
  }

  #read(alive: number): void {
    this.#begin('reading');
    // Reads that arrive later wait for the next attempt, since a write may have been acknowledged in between.
    this.#batch = this.#waiting.splice(0);
    const { id } = this;
    this.#ask(alive, Opcode.serialRead, encodeSerialRead(this));
    if (this.#asksSelf(alive, id)) {
      this.#context.options.acceptor.read(this.namespace, this.hash, this.key, (answer) => this.#onOwn(id, answer));
    }
  }

  /** Skips Prepare if the last round left a promise for this one; false if it did not. */
  #proposeUnderKeptPromise(alive: number): boolean {
    const kept = this.#context.takeKept(this);
    if (kept === undefined) return false;
    this.#ballot = kept.ballot;
    this.#propose(kept.state, alive);
    return true;
  }

  #prepare(alive: number): void {
    const counter = this.#context.options.lamport.next(this.#outbid.counter);
    if (counter === 0) {
      this.#onLeaseShort();
      return;
    }
    this.#begin('preparing');
    const { id } = this;
    const ballot = this.#ballotOf(counter);
    this.#ballot = ballot;
    this.#ask(alive, Opcode.serialPrepare, encodeSerialPrepare({ namespace: this.namespace, ballot, key: this.key }));
    if (this.#asksSelf(alive, id)) {
      this.#context.options.acceptor.prepare(this.namespace, this.hash, this.key, ballot, (answer) =>
        this.#onOwn(id, answer),
      );
    }
  }

  #ballotOf(counter: number): Ballot {
    const { self, generation } = this.#context.options;
    return { counter, node: self, generation };
  }

  /** Proposes after a Prepare. If another node drove this busy key before, its clients may now send retries. */
  #takeOver(base: SerialState, alive: number): void {
    const isBusy = countOperations(base.operations) >= SERIAL_REMEMBERED;
    if (isBusy && base.accepted.node !== this.#context.options.self) this.#context.expectCopies();
    this.#propose(base, alive);
  }

  #propose(base: SerialState, alive: number): void {
    const { lamport, turn } = this.#context.options;
    // New stamps must be above all in the state. Check first that the clock's lease covers the whole batch.
    const floor = Math.max(base.stamp.counter, this.#ballot.counter);
    if (!lamport.hasStamps(floor, SERIAL_BATCH_MAX + 2)) {
      this.#onLeaseShort();
      return;
    }
    this.#begin('accepting');
    const { id } = this;
    const kept = this.#context.remembers(this.size, countOperations(base.operations));
    this.#batch = this.#waiting.splice(0, SERIAL_BATCH_MAX);
    for (const operation of this.#batch) operation.since ||= floor;
    const stamp = (): { counter: number; node: number } => {
      return { counter: lamport.next(floor), node: this.#context.options.self };
    };
    const { state, results } = applyAll(this.namespace, adopt(base, turn.wallMs, stamp), this.#batch, stamp, kept);
    this.#results = results;
    for (const operation of this.#batch) operation.isSent = true;
    const isSettling = this.#batch.every(({ task }) => task.kind === 'settle');
    this.#next = isSettling ? this.#ballot : this.#ballotOf(lamport.next(floor));
    const proposal = proposalOf(state, this.#ballot, this.#next);
    this.#ask(alive, Opcode.serialAccept, encodeSerialAccept({ namespace: this.namespace, key: this.key, proposal }));
    if (this.#asksSelf(alive, id)) {
      this.#context.options.acceptor.accept(this.namespace, this.hash, this.key, proposal, (answer) =>
        this.#onOwn(id, answer),
      );
    }
  }

  #onQuorum(): void {
    switch (this.#phase) {
      case 'reading':
        this.#onRead();
        return;
      case 'preparing': {
        const alive = this.#context.reachable(this.set);
        // With too few acceptors the proposal could not be decided, and its outcome would be unknown.
        if (this.isEnough(alive)) this.#takeOver(newestOf(this.#states), alive);
        else this.#again();
        return;
      }
      case 'accepting':
        this.#onDecided();
        return;
      case 'idle':
      case 'waiting':
    }
  }

  /** If a quorum has voted for one ballot, its state is decided. Higher promises do not matter. */
  #onRead(): void {
    const [first, ...others] = this.#states;
    const isDecided =
      first.accepted.counter !== 0 &&
      first.isVote &&
      others.every(({ accepted, isVote }) => isVote && compareBallots(accepted, first.accepted) === 0);
    const agreed = isDecided ? first : agreedVersion(this.#states);
    // By this node's clock the value has expired, but the acceptors reported it. A round deletes it.
    const isExpired =
      agreed !== undefined && agreed.expiresAtMs !== 0 && agreed.expiresAtMs <= this.#context.options.turn.wallMs;
    const operations = this.#batch.splice(0);
    if (agreed === undefined || isExpired) {
      this.#waiting.unshift(...operations);
      this.#attempts = Math.max(this.#attempts, 1);
      this.#step();
      return;
    }
    const { results } = applyAll(this.namespace, agreed, operations, () => agreed.stamp, ALL_KEPT);
    for (const [at, operation] of operations.entries()) this.#context.answer(operation, results[at], this);
    this.#step();
  }

  #onDecided(): void {
    const operations = this.#batch.splice(0);
    // A quorum has promised the next ballot. This node's own acceptor need not have synced the state by
    // now, but must have taken it, which `takeKept` checks.
    if (compareBallots(this.#next, this.#ballot) > 0) {
      this.#context.keep(this, { ballot: this.#next, accepted: this.#ballot });
    }
    this.#attempts = 0;
    this.#outbid = NO_BALLOT;
    // The timeout shrinks step by step, or slow disks would time out again after each quick round.
    const isQuick = 4 * (this.#context.options.turn.nowMs - this.#phaseBeganMs) < this.#timeoutMs;
    if (isQuick) this.#timeoutMs = Math.max(SERIAL_PHASE_MS, this.#timeoutMs / 2);
    for (const [at, operation] of operations.entries()) this.#context.answer(operation, this.#results[at], this);
    this.#step();
  }

  #ask(alive: number, opcode: number, body: Uint8Array): void {
    for (const [at, member] of this.set.members.entries()) {
      if ((alive & (1 << at)) === 0 || at === this.set.selfIndex) continue;
      if (!this.#context.send(this, member, opcode, body)) continue;
      this.asked |= 1 << at;
      for (const trace of this.#traces) this.#context.follow(member, trace);
    }
  }

  /** Notes a stage of the round in the trace of each traced operation. */
  #mark(stage: string): void {
    this.#traces = this.#traces.filter(({ isOver }) => !isOver);
    for (const trace of this.#traces) trace.mark(stage);
  }

  /** Marks this node's own acceptor as asked; false if it is no acceptor, or the question `id` is over already. */
  #asksSelf(alive: number, id: number): boolean {
    const { selfIndex } = this.set;
    if (selfIndex === -1 || (alive & (1 << selfIndex)) === 0 || id !== this.id) return false;
    this.asked |= 1 << selfIndex;
    return true;
  }

  #onOwn(id: number, answer: SerialAnswer | ReplyError): void {
    if (id === this.id) {
      if (isReplyError(answer)) this.lose(this.set.selfIndex);
      else this.onAnswer(this.set.selfIndex, answer);
    }
    this.#context.options.turn.wake();
  }

  /** Whether the owners that have answered, or still may, are a quorum. */
  #mayBeEnough(): boolean {
    return this.isEnough(this.#expected);
  }

  /** The clock has used up its lease, as happens on a node that has just joined. It gets more within moments. */
  #onLeaseShort(): void {
    this.#attempts++;
    this.#backOff();
  }

  /** The attempt failed. Its operations go into another one, with a higher ballot. */
  #again(): void {
    this.#giveUp();
    this.#attempts++;
    this.#backOff();
  }

  #giveUp(): void {
    this.stop();
    // Operations that `sweep` has answered are not repeated.
    const batch = this.#batch.splice(0).filter(({ deadlineMs }) => deadlineMs !== Number.POSITIVE_INFINITY);
    for (const operation of batch) operation.isRepeated = true;
    if (batch.length !== 0) this.#context.expectCopies();
    this.#waiting.unshift(...batch);
    this.#phase = 'idle';
  }

  /** Several proposers on one key give way to each other by waiting for random times. */
  #backOff(): void {
    this.#phase = 'waiting';
    this.#context.forget(this);
    const span = Math.min(SERIAL_BACKOFF_MS_MAX, SERIAL_BACKOFF_MS_MIN * 2 ** Math.min(this.#attempts, 10));
    const waitMs = span * (0.1 + this.#context.options.random.uint32() / 2 ** 32);
    this.#timer = this.#context.options.timers.start(waitMs, () => {
      this.#timer = undefined;
      this.#step();
      this.#context.options.turn.wake();
    });
  }

  stop(): void {
    if (this.#timer !== undefined) this.#context.options.timers.stop(this.#timer);
    this.#timer = undefined;
    this.#context.forget(this);
  }
}
