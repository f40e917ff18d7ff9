import { Buffer } from 'node:buffer';
import {
  type Ballot,
  briefCopy,
  compareBallots,
  decodeSerialAnswer,
  encodeCasReply,
  encodeChangeReply,
  encodeResolveReply,
  encodeSerialAddReply,
  Flag,
  FRAME_HEADER_BYTES,
  frameOpcode,
  isRegisterState,
  Namespace,
  Opcode,
  ProtocolError,
  type SerialState,
  TraceAbout,
  viewOf,
} from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { OUT_OF_RANGE, OVERFLOW } from '../counters/errors.js';
import { HashChains } from '../model/hash-chains.js';
import {
  SERIAL_COPIES_MS,
  SERIAL_COPIES_OPERATIONS_PER_SWEEP,
  SERIAL_KEPT_PROMISES_MAX,
  SERIAL_REMEMBERED,
  SERIAL_REMEMBERED_MS,
  SERIAL_REMEMBERED_PER_WAITING,
  SERIAL_VALUES_BYTES_MAX,
  SERIAL_WAITING_MAX,
} from '../model/limits.js';
import { RecordKind, recordBytes } from '../model/record.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import { Questions, type QuestionsOptions } from '../replicas/questions.js';
import type { Replies, ReplyError, ReplyTarget } from '../replies/replies.js';
import {
  CANCELLED,
  FORGOTTEN,
  NO_NUMBER,
  OVERTAKEN,
  SERIAL_NOT_APPLIED,
  SERIAL_UNKNOWN,
  STALE,
  TOO_LONG_WAITING,
  TOO_MANY_WAITING,
  UNTOLD,
  VALUE_TOO_LONG,
} from '../replies/serial-errors.js';
import type { Trace, Traces } from '../replies/traces.js';
import { ENTRIES_FULL, NO_ROOM } from '../replies/write-errors.js';
import type { Store } from '../storage/store.js';
import {
  heldBytesOf,
  isSerialWrite,
  type SerialName,
  type SerialOperation,
  type SerialResult,
  writtenBytes,
} from './operation.js';
import { REGISTER_MAX, REGISTER_MIN, registerBytes } from './register.js';
import type { Kept } from './remembered-operations.js';
import { type KeptPromise, RoundDriver, type RoundOptions, type SerialContext } from './round-driver.js';

/** A power of two: keys with operations under way are found among so many lists. */
const KEY_BUCKETS = 1024;
/** When there are too many kept promises, the oldest are dropped until this many are left. */
const KEPT_AFTER_DROP: number = SERIAL_KEPT_PROMISES_MAX - 1024;

/** Results of a round that are answered as errors. */
const FAILURES = {
  'no-number': NO_NUMBER,
  'too-long': VALUE_TOO_LONG,
  untold: UNTOLD,
  overflow: OVERFLOW,
  cancelled: CANCELLED,
  overtaken: OVERTAKEN,
} as const;

export interface SerialCoordinatorOptions extends RoundOptions, QuestionsOptions {
  /** The most operations that a key remembers. */
  readonly operationsMax: number;
  readonly store: Store;
  readonly replies: Replies;
  readonly telemetry: Telemetry;
  readonly traces: Traces;
}

/**
 * Keeps a `RoundDriver` for each serial key with waiting operations, and answers the operations
 * (docs/design/serial-keys.md#rounds). Any owner may drive rounds, but nodes send operations to the preferred one.
 */
export class SerialCoordinator extends Questions<RoundDriver> implements SerialContext {
  readonly options: SerialCoordinatorOptions;
  /** The keys and registers with operations under way. */
  readonly underWay: HashChains<RoundDriver> = new HashChains(KEY_BUCKETS);
  /** Operations that wait here for a round, or for its end. */
  unanswered = 0;
  /**
   * Promises for next rounds by the hash of the key, the oldest first. Of two keys with the same hash only the later
   * one has its promise kept. The other key cannot use it by mistake, since its state names other ballots.
   */
  readonly #kept: Map<number, KeptPromise> = new Map();
  /** Bytes of the values in the operations under way. */
  #heldBytes = 0;
  /** Until this time retries are expected, and keys remember extra operations (see `remembers`). */
  #copiesUntilMs = 0;
  /** How many extra remembered operations all rounds of this node may still carry until the next sweep. */
  #extraBudget = SERIAL_COPIES_OPERATIONS_PER_SWEEP;
  /** The Lamport clock is sampled every `SERIAL_REMEMBERED_MS`. Operations below the previous sample are old. */
  #sampledMs = 0;
  #sampledCounter = 0;
  #oldCounter = 0;
  readonly #rounds: Counter;
  readonly #operations: Counter;

  constructor(options: SerialCoordinatorOptions) {
    super(options);
    this.options = options;
    const { telemetry } = options;
    this.#rounds = telemetry.counter('serial_rounds_total', 'Questions to the acceptors of a serial key.');
    this.#operations = telemetry.counter('serial_operations_total', 'Serial operations that were answered.');
  }

  /** Operations that are not answered yet. */
  get pending(): number {
    let sum = 0;
    for (const driver of this.underWay.all()) sum += driver.size;
    return sum;
  }

  /** An operation on a key that this node owns. */
  add(operation: SerialOperation): void {
    if (operation.isRepeated) this.expectCopies();
    const full = this.#full(operation);
    if (full !== undefined) {
      this.fail(operation, full);
      return;
    }
    let driver = this.#find(operation);
    if (driver === undefined) {
      driver = new RoundDriver(this, operation);
      this.underWay.add(driver);
    }
    if (driver.size >= SERIAL_WAITING_MAX) this.fail(operation, TOO_MANY_WAITING);
    else {
      operation.heldBytes = heldBytesOf(operation.task);
      this.#heldBytes += operation.heldBytes;
      operation.isCounted = true;
      this.unanswered++;
      driver.add(operation);
    }
  }

  #letGo(operation: SerialOperation): void {
    this.#heldBytes -= operation.heldBytes;
    operation.heldBytes = 0;
    if (operation.isCounted) this.unanswered--;
    operation.isCounted = false;
  }

  /**
   * The error if there is no room for the operation. Acceptors store a proposal regardless of the memory limit, so the
   * coordinator checks before it proposes. A retry passes, since it may be applied already and only need its answer.
   */
  #full({ namespace, key, hash, task, isRepeated }: SerialOperation): ReplyError | undefined {
    if (this.#heldBytes > SERIAL_VALUES_BYTES_MAX && heldBytesOf(task) !== 0) return TOO_LONG_WAITING;
    const bytes = writtenBytes(task);
    if (bytes === 0 || isRepeated) return undefined;
    const { store } = this.options;
    if (store.room(recordBytes(key.length, bytes), RecordKind.value) === 'memory-full') {
      return NO_ROOM['memory-full'];
    }
    if (namespace !== Namespace.key || !store.isFull) return undefined;
    const has = store.lookup(hash, viewOf(key), 0, key.length);
    return has && store.found.kind === RecordKind.value ? undefined : ENTRIES_FULL;
  }

  #find({ namespace, key, hash }: SerialName): RoundDriver | undefined {
    let found = this.underWay.first(hash);
    while (
      found !== undefined &&
      !(found.hash === hash && found.namespace === namespace && Buffer.compare(found.key, key) === 0)
    ) {
      found = found.following;
    }
    return found;
  }

  /** Whether operations on a key, or the register of a counter, with this hash are under way here. */
  isBusy(hash: number): boolean {
    let driver = this.underWay.first(hash);
    while (driver !== undefined && driver.hash !== hash) driver = driver.following;
    return driver !== undefined;
  }

  /** See `RoundDriver.isUnderWay`. Hot while no operation on a key with this hash is under way here. */
  isUnderWay(session: object, hash: number, reads: boolean, writes: boolean): boolean {
    for (let driver = this.underWay.first(hash); driver !== undefined; driver = driver.following) {
      if (driver.hash === hash && driver.isUnderWay(session, reads, writes)) return true;
    }
    return false;
  }

  /** An acceptor's answer. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const driver = this.heard(link, view, start, end);
    if (driver === undefined) return;
    const hasState = frameOpcode(view, start) !== Opcode.serialAccept;
    const answer = decodeSerialAnswer(bytes, view, start + FRAME_HEADER_BYTES, end, hasState);
    if (driver.namespace === Namespace.counter && answer.kind === 'state' && !isRegisterState(answer.state)) {
      throw new ProtocolError('bad-request', start, 'the state of a register is malformed');
    }
    driver.onAnswer(driver.set.members.indexOf(link.number), answer);
  }

  protected override lose(driver: RoundDriver, at: number): void {
    driver.lose(at);
  }

  /** Another epoch is in force. No answer or promise carries over, so every round begins anew with another ballot. */
  onEpoch(): void {
    this.#kept.clear();
    for (const driver of this.underWay.all()) driver.onEpoch();
  }

  /** Fails all operations, because this node is no member any more. */
  giveUp(why: ReplyError): void {
    for (const driver of this.underWay.all()) driver.abandon(why);
  }

  override onLost(member: number): void {
    this.expectCopies();
    super.onLost(member);
  }

  expectCopies(): void {
    this.#copiesUntilMs = this.options.turn.nowMs + SERIAL_COPIES_MS;
  }

  /**
   * How many operations a key remembers after a round. A retry whose first attempt may be forgotten ends as `unknown`,
   * so more is safer, but every round writes and sends the whole list, 28 bytes an operation.
   *
   * - Usually 63, and 4 more for each waiting operation, because on a busy key many overtake a client that retries.
   * - For ten seconds after a lost peer or a retry, when more retries are likely: as many as fit, up to 1023.
   * - All keys of a node share a budget for those extra operations. Without it, thousands of long rounds would be slow,
   *   cause more retries, and so keep the lists long for ever.
   * - Old operations, of half a minute to a minute ago, are forgotten down to the last 8.
   */
  remembers(waiting: number, held: number): Kept {
    const { operationsMax, turn } = this.options;
    const usual = Math.min(SERIAL_REMEMBERED + SERIAL_REMEMBERED_PER_WAITING * waiting, operationsMax);
    const hasExtra = turn.nowMs < this.#copiesUntilMs && this.#extraBudget > 0;
    if (hasExtra) this.#extraBudget -= Math.max(0, held - usual);
    return { most: hasExtra ? operationsMax : usual, old: this.#oldCounter };
  }

  sweep(nowMs: number): void {
    this.#extraBudget = SERIAL_COPIES_OPERATIONS_PER_SWEEP;
    if (nowMs - this.#sampledMs >= SERIAL_REMEMBERED_MS) {
      this.#oldCounter = this.#sampledCounter;
      this.#sampledCounter = this.options.lamport.current;
      this.#sampledMs = nowMs;
    }
    for (const driver of this.underWay.all()) driver.sweep(nowMs);
  }

  stop(): void {
    for (const driver of this.underWay.all()) driver.stop();
  }

  protected override canReach(member: number): boolean {
    return this.options.links[member]?.isUp === true && super.canReach(member);
  }

  override begin(driver: RoundDriver): void {
    this.#rounds.value++;
    super.begin(driver);
  }

  send(driver: RoundDriver, member: number, opcode: number, body: Uint8Array): boolean {
    const link = this.options.links[member];
    if (link?.isUp !== true) return false;
    link.send(opcode, body, driver.id);
    return true;
  }

  follow(member: number, trace: Trace): void {
    this.options.traces.tell(member, trace, TraceAbout.round, 0);
  }

  keep(driver: RoundDriver, promise: KeptPromise): void {
    this.#kept.delete(driver.hash);
    this.#kept.set(driver.hash, promise);
    if (this.#kept.size <= SERIAL_KEPT_PROMISES_MAX) return;
    // Many at once: to find its oldest entry, a map passes all places that it has emptied before it.
    for (const oldest of this.#kept.keys()) {
      this.#kept.delete(oldest);
      if (this.#kept.size <= KEPT_AFTER_DROP) return;
    }
  }

  takeKept(driver: RoundDriver): { readonly ballot: Ballot; readonly state: SerialState } | undefined {
    const kept = this.#kept.get(driver.hash);
    if (kept === undefined) return undefined;
    this.#kept.delete(driver.hash);
    const { store } = this.options;
    const state = store.serial.look(driver.namespace, driver.hash, viewOf(driver.key), 0, driver.key.length);
    const isLast =
      compareBallots(state.promised, kept.ballot) === 0 && compareBallots(state.accepted, kept.accepted) === 0;
    if (!isLast || !state.isVote) return undefined;
    // Copy the value out of the log: it may be the answer to a read, which is sent after the round.
    return { ballot: kept.ballot, state: { ...state, value: briefCopy(state.value, 0, state.value.length) } };
  }

  answer(operation: SerialOperation, result: SerialResult, driver: RoundDriver): void {
    this.#letGo(operation);
    const { target, opcode, correlation, isRepeated } = operation;
    if (target === undefined) return;
    this.#operations.value++;
    const { replies } = this.options;
    switch (result.kind) {
      case 'done':
        this.#answerDone(operation, result, driver);
        return;
      case 'compared':
        // A failed comparison carries the actual value, so its reply may be refused as too large. An applied one never
        // is.
        if (result.applied) replies.body(target, opcode, 0, correlation, encodeCasReply(result));
        else replies.report(target, opcode, correlation, encodeCasReply(result));
        return;
      case 'changed':
        // As above: a client must always learn that its change was applied.
        if (result.applied) replies.body(target, opcode, 0, correlation, encodeChangeReply(result));
        else replies.report(target, opcode, correlation, encodeChangeReply(result));
        return;
      case 'added':
        replies.body(target, opcode, 0, correlation, encodeSerialAddReply(result));
        return;
      case 'summed':
        this.#answerSum(target, opcode, correlation, result.value);
        return;
      case 'resolved':
        replies.body(target, opcode, 0, correlation, encodeResolveReply(result));
        return;
      case 'forgotten':
        replies.error(target, opcode, correlation, isRepeated ? FORGOTTEN : STALE);
        return;
      default:
        replies.error(target, opcode, correlation, FAILURES[result.kind]);
    }
  }

  fail(operation: SerialOperation, error: ReplyError): void {
    this.#letGo(operation);
    const { target, opcode, correlation, isSent, isRepeated } = operation;
    if (target === undefined) return;
    // This attempt had no effect, but an earlier one may have had.
    const outcome = isSerialWrite(operation) && (isSent || isRepeated) ? 'unknown' : 'not-applied';
    this.options.replies.error(target, opcode, correlation, { ...error, outcome });
  }

  expire(operation: SerialOperation): void {
    const isUnknown = isSerialWrite(operation) && (operation.isSent || operation.isRepeated);
    this.fail(operation, isUnknown ? SERIAL_UNKNOWN : SERIAL_NOT_APPLIED);
  }

  done(driver: RoundDriver): void {
    this.underWay.remove(driver);
    this.forget(driver);
  }

  #answerSum(target: ReplyTarget, opcode: number, correlation: number, value: bigint): void {
    const { replies } = this.options;
    const isInRange = value >= REGISTER_MIN && value <= REGISTER_MAX;
    if (isInRange) replies.body(target, opcode, 0, correlation, registerBytes(value));
    else replies.error(target, opcode, correlation, OUT_OF_RANGE);
  }

  #answerDone(
    { target, opcode, correlation, task }: SerialOperation,
    result: SerialResult & { kind: 'done' },
    driver: RoundDriver,
  ): void {
    if (target === undefined) return;
    const { replies } = this.options;
    const { stamp, value, expiresAtMs } = result;
    const { counter, node } = stamp;
    if (opcode === Opcode.quorumGet) {
      // The acceptors that answered hold the decided state. The others do not matter.
      const responses = driver.holders.map((holder) => ({ node: holder, kind: 'same' }) as const);
      const reply = { agreed: true, stamp, value, expiresAtMs, responses };
      replies.quorumGet(target, correlation, reply);
    } else if (task.kind !== 'read') replies.stamp(target, opcode, 0, correlation, counter, node);
    else if (value === undefined) replies.stamp(target, opcode, Flag.absent, correlation, counter, node);
    else if (opcode === Opcode.contains) replies.stamp(target, opcode, 0, correlation, counter, node);
    else {
      const whole = { bytes: value, view: viewOf(value), length: value.length };
      replies.value(target, opcode, correlation, { counter, node, expiresAtMs, value: whole });
    }
  }
}
