import { briefBytes, Namespace, Opcode, REGISTER_NUMBER_BYTES, viewOf } from '@memdb/protocol';
import { Change, Condition, Effect, Expiry, Returns } from '../model/change.js';
import { SERIAL_POOLED_BYTES_MAX, SERIAL_POOLED_MAX } from '../model/limits.js';
import { Span } from '../model/span.js';
import type { ReplyTarget } from '../replies/replies.js';
import type { ReplyContext } from '../replies/request.js';
import { type ProposedResult, SerialResult } from './result.js';

/**
 * The kind of a serial operation.
 *
 * - `change` is every write of a key, and `add` adds `amount` to the register of a counter.
 * - `sum` reads a counter: the value of its register plus `amount`, the sum of its entries.
 * - `resolve` asks whether the operation with this id was applied, and cancels it if not.
 * - `settle` is maintenance by the node itself: it completes an undecided round and deletes an expired value.
 */
export type SerialTask = 'read' | 'change' | 'add' | 'sum' | 'resolve' | 'settle';

/** The highest connection number that a node puts into an id's `sessionHigh` (PROTOCOL.md, "Operation ids"). */
export const CONNECTIONS_MAX: number = 2 ** 31 - 1;

/** Length of the longest signed 64-bit number in decimal. */
const NUMBER_TEXT_BYTES = 20;
const BUFFER_BYTES_MIN = 128;

/**
 * One serial operation. The code that decodes a request fills in an object of its own, whose key and values point into
 * the request. `OperationPool.copyOf` makes the operation that is routed, and answered through `target` exactly once.
 * Hot path.
 */
export class SerialOperation {
  task: SerialTask = 'read';
  /** A `Namespace`. */
  namespace: number = Namespace.key;
  readonly key: Span = new Span();
  hash = 0;
  readonly change: Change = new Change();
  /** No value becomes longer than this. */
  valueBytesMax: number = Number.POSITIVE_INFINITY;
  amount = 0n;

  /** Where the answer goes, and by when. The target is undefined for the node's own maintenance. */
  target: ReplyTarget | undefined = undefined;
  opcode = 0;
  correlation = 0;
  deadlineMs = 0;

  /**
   * The operation id, with the two halves of its session as signed numbers; sequence 0 means no id. An operation needs
   * an id once it may be retried or resolved at another node.
   */
  sequence = 0;
  sessionLow = 0;
  sessionHigh = 0;
  /** The sender's operations with sequences in this range were answered at their only attempt, and can be forgotten. */
  answeredAbove = 0;
  answeredUpTo = 0;
  /** This is a retry, so an earlier attempt may have been applied. */
  isRepeated = false;
  /**
   * An earlier attempt may have gone to another node. It may have been applied at any time since the client chose the
   * id, or may still arrive.
   */
  isElsewhere = false;

  /** Every version that this node has proposed for it has a counter above this one; 0 before its first round here. */
  since = 0;
  /** An Accept with its effect was sent, so from now on a failure has an unknown outcome. */
  isSent = false;
  /** Its result in the proposal in flight, and in earlier ones of this node that may still be decided. */
  readonly result: SerialResult = new SerialResult();
  proposed: ProposedResult[] | undefined = undefined;
  /** The next one in its `OperationList`, or in the pool. */
  next: SerialOperation | undefined = undefined;
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = viewOf(this.#bytes);

  /** Resets this to an operation without an id. The caller sets the key, and for a change its fields. */
  reset(task: SerialTask, namespace: number): this {
    this.task = task;
    this.namespace = namespace;
    this.change.compared.length = 0;
    this.change.value.length = 0;
    this.sequence = 0;
    this.answeredAbove = 0;
    this.answeredUpTo = 0;
    this.isRepeated = false;
    return this;
  }

  /** Makes it a set or a delete, by the opcode. The caller supplies the value of a set. */
  resetToWrite(opcode: number, expiresAtMs: number): this {
    const effect = opcode === Opcode.delete ? Effect.remove : Effect.put;
    this.reset('change', Namespace.key).change.reset(Condition.none, effect, Expiry.at, Returns.nothing);
    this.change.expiresAtMs = expiresAtMs;
    return this;
  }

  answerTo({ target, opcode, correlation, deadlineMs }: ReplyContext): this {
    this.target = target;
    this.opcode = opcode;
    this.correlation = correlation;
    this.deadlineMs = deadlineMs;
    return this;
  }

  /** Whether it may change the key, or the register. */
  get isWrite(): boolean {
    return this.task === 'change' || this.task === 'add';
  }

  /** Whether its id is one that a client chose. */
  get isFromClient(): boolean {
    return this.sequence !== 0 && this.sessionHigh < 0;
  }

  /** Total size of the values that it carries. */
  get heldBytes(): number {
    return this.change.compared.length + this.change.value.length;
  }

  /** Bytes of value that it may store, at least 1; 0 if it stores no new value. */
  get writtenBytes(): number {
    if (this.task !== 'change') return this.task === 'add' ? REGISTER_NUMBER_BYTES : 0;
    const { effect, value } = this.change;
    if (effect === Effect.add) return NUMBER_TEXT_BYTES;
    return effect >= Effect.put ? Math.max(1, value.length) : 0;
  }

  /** Makes this a deep copy of `other`. */
  copyFrom(other: SerialOperation): this {
    this.task = other.task;
    this.namespace = other.namespace;
    this.hash = other.hash;
    this.valueBytesMax = other.valueBytesMax;
    this.amount = other.amount;
    this.target = other.target;
    this.opcode = other.opcode;
    this.correlation = other.correlation;
    this.deadlineMs = other.deadlineMs;
    this.sequence = other.sequence;
    this.sessionLow = other.sessionLow;
    this.sessionHigh = other.sessionHigh;
    this.answeredAbove = other.answeredAbove;
    this.answeredUpTo = other.answeredUpTo;
    this.isRepeated = other.isRepeated;
    this.isElsewhere = other.isRepeated;
    this.since = 0;
    this.isSent = false;
    const { change } = this;
    change.pointToSame(other.change);
    const length = other.key.length + other.heldBytes;
    if (length > this.#bytes.length) {
      const isKept = length <= SERIAL_POOLED_BYTES_MAX;
      this.#setBuffer(isKept ? new Uint8Array(Math.max(BUFFER_BYTES_MIN, length)) : briefBytes(length));
    }
    this.#copyIntoBuffer(
      change.value,
      this.#copyIntoBuffer(change.compared, this.#copyIntoBuffer(this.key.pointToSame(other.key), 0)),
    );
    return this;
  }

  /** Drops large buffers and references to other objects, before the operation returns to the pool. */
  clear(): void {
    this.target = undefined;
    this.proposed = undefined;
    this.result.clear();
    if (this.#bytes.length <= SERIAL_POOLED_BYTES_MAX) return;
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

/** The operations that are not in use. Hot path. */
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
    if (this.#size === SERIAL_POOLED_MAX) return;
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

  shift(): SerialOperation | undefined {
    const { first } = this;
    if (first === undefined) return undefined;
    this.first = first.next;
    if (--this.size === 0) this.#last = undefined;
    return first;
  }

  /** Empties the list, and returns what it held. Not hot. */
  drain(): SerialOperation[] {
    const all: SerialOperation[] = [];
    for (let operation = this.shift(); operation !== undefined; operation = this.shift()) all.push(operation);
    return all;
  }
}
