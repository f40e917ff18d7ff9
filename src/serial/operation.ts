import type { CounterParts } from '@memdb/protocol';
import {
  type Ballot,
  briefBytes,
  Namespace,
  Opcode,
  REGISTER_NUMBER_BYTES,
  spareBuffers,
  Terms,
  viewOf,
} from '@memdb/protocol';
import { Change, Condition, Effect, Expiry, Returns } from '../model/change.js';
import { BEGIN_DELETION } from '../model/counter-register.js';
import type { ScriptSources } from '../model/script-sources.js';
import { Span } from '../model/span.js';
import type { ReplyTarget } from '../requests/replies.js';
import type { ReplyContext, Request } from '../requests/request.js';
import type { Choice } from './choose-proposer.js';
import { POOLED_OPERATION_BUFFER_BYTES_MAX, POOLED_PAXOS_OBJECTS_MAX } from './limits.js';
import { type ResultInEarlierProposal, SerialResult } from './result.js';

/**
 * The kind of a serial operation.
 *
 * - `change` is every write of a key, also a `cas`, and `add` adds `amount` to the register of a counter, or clears it for a `counterDelete`.
 * - `query` and `execute` have the state machine run the commands in `change.value`. Those of a `query` only read.
 * - `sum` reads a counter: the value of its register plus `parts`, the sums of its entries.
 * - `resolve` asks whether the operation with this id was applied, and cancels it if not.
 * - `settle` is maintenance by the node itself: it completes an undecided round and deletes an expired value.
 * - `maintain` is too: it gives the state machine a round for its own upkeep.
 * - `forget` is too: it drops what the key keeps for retries, if its version still has `change.stampCounter`.
 */
export type SerialOperationKind =
  'read' | 'change' | 'query' | 'execute' | 'add' | 'sum' | 'resolve' | 'settle' | 'maintain' | 'forget';

/** The least size of an operation's buffer from `spareBuffers`, so that one buffer serves scripts of all usual sizes. */
const SPARE_BUFFER_BYTES: number = 64 * 1024;

/** The highest connection number that a node embeds in the operation ids it assigns (PROTOCOL.md, "Operation ids"). */
export const CONNECTION_NUMBER_MAX: number = 2 ** 31 - 1;

/** Length of the longest signed 64-bit number in decimal. */
const INT64_DECIMAL_LENGTH_MAX = 20;
const BUFFER_BYTES_MIN = 128;

/**
 * One serial (linearizable, Paxos-ordered) operation. A decoder first fills in a reusable template, whose key and
 * values point into the request's buffer. `OperationPool.copyOf` then makes the deep copy that is routed, and answered
 * through `target` exactly once. Hot path.
 */
export class SerialOperation {
  task: SerialOperationKind = 'read';
  /** Whether the operation is on a key or on a counter, as a `Namespace` value. */
  namespace: number = Namespace.key;
  readonly key: Span = new Span();
  hash = 0;
  readonly change: Change = new Change();
  /** Whether the commands of a `query` or `execute` are for the space at its key. */
  isInSpace = false;
  /** Size limit in bytes for the value that results from this operation. */
  valueBytesMax: number = Number.POSITIVE_INFINITY;
  amount = 0n;
  /** Of an add: the most that the counter may reach, if there is a bound, and for how long it counts, or 0 (see `change.expiresAtMs`). */
  max: bigint | undefined = undefined;
  ttlMs = 0;
  /** Of the template of an add: whether its reply waits for all replicas. */
  awaitsAll = false;
  parts: CounterParts | undefined = undefined;
  scripts: ScriptSources | undefined = undefined;

  /** The connection that receives the reply; undefined for maintenance operations that the node starts itself. */
  target: ReplyTarget | undefined = undefined;
  opcode = 0;
  correlation = 0;
  deadlineMs = 0;
  isPatient = false;
  /** Whether the key keeps the result of an increment for a retry. A Redis client cannot ask again, and needs no expiry. */
  keepsResult = false;
  /** Whether it has been answered with an error. Its round may still go on. */
  hasFailed = false;

  /**
   * The sequence number of the operation's id; 0 if it has no id. The rest of the id is a 64-bit session, stored in
   * `sessionLow` and `sessionHigh` as signed halves. An operation needs an id once another node may receive a retry of
   * it, or a query about its outcome.
   */
  sequence = 0;
  sessionLow = 0;
  sessionHigh = 0;
  /**
   * The sender's earlier operations with sequence numbers in (`answeredAbove`, `answeredUpTo`] were answered without a
   * retry, so the key can drop their ids from its deduplication list.
   */
  answeredAbove = 0;
  answeredUpTo = 0;
  readonly terms: Terms = new Terms();
  #isElsewhere = false;
  /** How far this node has come with the operation. `abandoned`: one of its proposals was given up, and may yet be decided. */
  #progress: 'queued' | 'proposed' | 'abandoned' = 'queued';

  /** Of a read: what the node that has forwarded it had promised then, and in which epoch. */
  senderPromise: { readonly ballot: Ballot; readonly epoch: number } | undefined = undefined;

  /**
   * This node's Lamport counter when it first put the operation into a Paxos round; 0 until then. Every version that
   * this node has proposed for the operation has a higher counter.
   */
  since = 0;
  /**
   * The operation's result if the Paxos proposal in flight is chosen. `proposed` has its results in this node's earlier
   * proposals, which may still be chosen.
   */
  readonly result: SerialResult = new SerialResult();
  proposed: ResultInEarlierProposal[] | undefined = undefined;
  /** What the state machine does for the operation between two rounds. */
  long: { readonly cancel: (() => void) | undefined } | undefined = undefined;
  /** Who was to propose when the operation was last routed. If it runs here, this node may bid against the holder of that time. */
  choice: Choice | undefined = undefined;
  /** Whether this node holds the key, and gives it up by forwarding the operation. */
  givesKeyUp = false;
  /** Whether this node has made its id. A copy that comes back from another node has not. */
  hasIdFromHere = false;
  /** The next operation in the same `OperationList`, or in the pool's free list. */
  next: SerialOperation | undefined = undefined;
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = viewOf(this.#bytes);

  /**
   * Resets this object to a new operation without an id. The caller then sets `key`, and for a write fills in `change`.
   */
  reset(task: SerialOperationKind, namespace: number): this {
    this.task = task;
    this.namespace = namespace;
    this.isInSpace = false;
    this.change.compared.length = 0;
    this.change.value.length = 0;
    this.max = undefined;
    this.awaitsAll = false;
    this.sequence = 0;
    this.answeredAbove = 0;
    this.answeredUpTo = 0;
    this.terms.clear();
    this.#isElsewhere = false;
    this.keepsResult = false;
    this.senderPromise = undefined;
    this.scripts = undefined;
    return this;
  }

  /**
   * Resets this operation to a set or a delete, depending on `opcode`. For a set, the caller then supplies the value.
   */
  resetToSetOrDelete(opcode: number, expiresAtMs: number): this {
    const effect = opcode === Opcode.delete ? Effect.remove : Effect.put;
    this.reset('change', Namespace.key).change.reset(Condition.none, effect, Expiry.at, Returns.nothing);
    this.change.expiresAtMs = expiresAtMs;
    return this;
  }

  setAdd(amount: bigint, { ttlMs, expiresAtMs }: Pick<Request, 'ttlMs' | 'expiresAtMs'>, max?: bigint): void {
    this.amount = amount;
    this.max = max;
    this.ttlMs = ttlMs;
    this.change.expiresAtMs = expiresAtMs;
  }

  setReplyContext({ target, opcode, correlation, deadlineMs, isPatient }: ReplyContext): this {
    this.target = target;
    this.opcode = opcode;
    this.correlation = correlation;
    this.deadlineMs = deadlineMs;
    this.isPatient = isPatient;
    return this;
  }

  /** Whether the operation may modify its key or counter. */
  get isWrite(): boolean {
    return this.task === 'change' || this.task === 'execute' || this.task === 'add';
  }

  /** Whether it may have had an effect, in this attempt or an earlier one. A failure then has an unknown outcome. */
  get mayBeApplied(): boolean {
    return this.isWrite && (this.isSent || this.#isElsewhere || this.followsRemovals);
  }

  /** Whether it is the last step of a counter's deletion, which has removed the entries before. */
  get followsRemovals(): boolean {
    return this.opcode === Opcode.counterDelete && !this.isFromClient && this.amount !== BEGIN_DELETION;
  }

  /** The holder that works, and from which the operation takes its key; or 0. */
  get displaced(): number {
    return this.choice?.reason === undefined || this.choice.reason === 'unfit' ? 0 : this.choice.holder;
  }

  /** Whether it takes the key even if it only reads. */
  get mustBid(): boolean {
    return this.choice?.reason === 'slow';
  }

  /** Whether the operation's id was chosen by a client rather than by a node. */
  get isFromClient(): boolean {
    return this.sequence !== 0 && this.sessionHigh < 0;
  }

  /** Whether another node may run this operation. A serial quorumGet has no encoding for that, and another node would read the entries of a sum again. */
  get isForwardable(): boolean {
    return this.target === undefined || (this.opcode !== Opcode.quorumGet && this.task !== 'sum');
  }

  /** Whether it is a `resolve` that asks for a version, and not for a client's operation (`Yielding`). */
  get asksForVersion(): boolean {
    return this.task === 'resolve' && this.sessionHigh === 0;
  }

  /** Whether an attempt may have gone to another node. It may have been applied at any time since the id was chosen, or may still arrive. */
  get isElsewhere(): boolean {
    return this.#isElsewhere;
  }

  /** Whether it has been part of a proposal of this node. */
  get isSent(): boolean {
    return this.#progress !== 'queued';
  }

  /** Whether an earlier attempt, here or elsewhere, may have been applied. */
  get isRepeated(): boolean {
    return this.#isElsewhere || this.#progress === 'abandoned';
  }

  onTriedElsewhere(): void {
    this.#isElsewhere = true;
  }

  onProposed(): void {
    if (this.#progress === 'queued') this.#progress = 'proposed';
  }

  /** `counter` and `node` are the stamp of the proposal's last version; the counter is 0 if it wrote none. */
  onAbandoned(counter: number, node: number): void {
    this.#progress = 'abandoned';
    const result = new SerialResult().copyFrom(this.result);
    if (counter !== 0) this.proposed = [...(this.proposed ?? []), { counter, node, result }];
  }

  /** None of this node's proposals with the operation has had an effect, or will. */
  forgetRounds(): void {
    this.#progress = 'queued';
    this.since = 0;
    this.proposed = undefined;
    this.long?.cancel?.();
    this.long = undefined;
  }

  /** Total bytes of the operation's expected value and new value. */
  get heldBytes(): number {
    return this.change.compared.length + this.change.value.length;
  }

  /** Estimated size of the value that the operation may store, at least 1 byte; 0 if it stores no new value. */
  get writtenBytes(): number {
    if (this.task === 'execute') return this.change.value.length;
    if (this.task !== 'change')
      return this.task === 'add' && this.opcode !== Opcode.counterDelete ? REGISTER_NUMBER_BYTES : 0;
    const { effect, value } = this.change;
    if (effect === Effect.add) return INT64_DECIMAL_LENGTH_MAX;
    return effect >= Effect.put ? Math.max(1, value.length) : 0;
  }

  /** Makes this a deep copy of `other`. */
  copyFrom(other: SerialOperation): this {
    this.task = other.task;
    this.namespace = other.namespace;
    this.hash = other.hash;
    this.isInSpace = other.isInSpace;
    this.valueBytesMax = other.valueBytesMax;
    this.amount = other.amount;
    this.max = other.max;
    this.ttlMs = other.ttlMs;
    this.parts = other.parts;
    this.scripts = other.scripts;
    this.target = other.target;
    this.opcode = other.opcode;
    this.correlation = other.correlation;
    this.deadlineMs = other.deadlineMs;
    this.isPatient = other.isPatient;
    this.keepsResult = other.keepsResult;
    this.sequence = other.sequence;
    this.sessionLow = other.sessionLow;
    this.sessionHigh = other.sessionHigh;
    this.answeredAbove = other.answeredAbove;
    this.answeredUpTo = other.answeredUpTo;
    this.terms.copyFrom(other.terms);
    this.#isElsewhere = other.isRepeated;
    this.senderPromise = other.senderPromise;
    this.since = 0;
    this.#progress = 'queued';
    this.choice = undefined;
    this.hasIdFromHere = false;
    this.hasFailed = false;
    const { change } = this;
    change.pointToSame(other.change);
    const length = other.key.length + other.heldBytes;
    if (length > this.#bytes.length) this.#setBuffer(bufferFor(length));
    this.#copyIntoBuffer(
      change.value,
      this.#copyIntoBuffer(change.compared, this.#copyIntoBuffer(this.key.pointToSame(other.key), 0)),
    );
    return this;
  }

  /** Drops large buffers and references to other objects, before the operation returns to the pool. */
  clear(): void {
    this.target = undefined;
    this.scripts = undefined;
    this.proposed = undefined;
    this.long?.cancel?.();
    this.long = undefined;
    this.result.clear();
    if (this.#bytes.length <= POOLED_OPERATION_BUFFER_BYTES_MAX) return;
    spareBuffers.give(this.#bytes);
    this.#setBuffer(new Uint8Array(0));
    for (const span of [this.key, this.change.compared, this.change.value]) span.clear();
  }

  #setBuffer(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
  }

  #copyIntoBuffer(span: Span, at: number): number {
    if (span.length === 0) return at;
    const end = span.copyTo(this.#bytes, this.#view, at);
    span.point(this.#bytes, this.#view, at, span.length);
    return end;
  }
}

/** Scripts of job queues have tens of kilobytes, and a fresh buffer for each call would keep the collector busy. */
function bufferFor(length: number): Uint8Array {
  if (length <= POOLED_OPERATION_BUFFER_BYTES_MAX) return new Uint8Array(Math.max(BUFFER_BYTES_MIN, length));
  if (length < SPARE_BUFFER_BYTES / 4) return briefBytes(length);
  return spareBuffers.take(Math.max(SPARE_BUFFER_BYTES, length), 2 * Math.max(SPARE_BUFFER_BYTES, length));
}

/** A pool of `SerialOperation` objects for reuse, so that requests do not allocate. Hot path. */
export class OperationPool {
  #first: SerialOperation | undefined = undefined;
  #size = 0;

  copyOf(template: SerialOperation): SerialOperation {
    const operation = this.#first ?? new SerialOperation();
    if (operation === this.#first) {
      this.#first = operation.next;
      this.#size--;
      operation.next = undefined;
    }
    return operation.copyFrom(template);
  }

  /** Returns an answered operation to the pool. Nothing may refer to it any more. */
  release(operation: SerialOperation): void {
    operation.clear();
    if (this.#size === POOLED_PAXOS_OBJECTS_MAX) return;
    operation.next = this.#first;
    this.#first = operation;
    this.#size++;
  }
}

/** A queue of operations, linked through the operations themselves. Hot path. */
export class OperationList {
  first: SerialOperation | undefined = undefined;
  #last: SerialOperation | undefined = undefined;
  size = 0;

  push(operation: SerialOperation): void {
    operation.next = undefined;
    if (this.#last === undefined) this.first = operation;
    else this.#last.next = operation;
    this.#last = operation;
    this.size++;
  }

  unshift(operation: SerialOperation): void {
    operation.next = this.first;
    this.first = operation;
    this.#last ??= operation;
    this.size++;
  }

  shift(): SerialOperation | undefined {
    const { first } = this;
    if (first === undefined) return undefined;
    this.first = first.next;
    if (--this.size === 0) this.#last = undefined;
    return first;
  }

  some(matches: (operation: SerialOperation) => boolean): boolean {
    let operation = this.first;
    while (operation !== undefined && !matches(operation)) operation = operation.next;
    return operation !== undefined;
  }

  toArray(): SerialOperation[] {
    const all: SerialOperation[] = [];
    for (let operation = this.first; operation !== undefined; operation = operation.next) all.push(operation);
    return all;
  }

  /** Empties the list, and returns its operations as an array. Allocates, so it is not for the hot path. */
  drain(): SerialOperation[] {
    const all: SerialOperation[] = [];
    for (let operation = this.shift(); operation !== undefined; operation = this.shift()) all.push(operation);
    return all;
  }
}
