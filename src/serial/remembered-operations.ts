import {
  APPLIED_OPERATION_BYTES,
  REGISTER_NUMBER_BYTES,
  readCounter,
  SERIAL_OPERATIONS_MAX,
  SERIAL_OPERATIONS_MIN,
  SerialVerdict,
  viewOf,
  writeCounter,
} from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { SERIAL_BATCH_IDS_MAX } from '../model/limits.js';
import { Span } from '../model/span.js';
import type { SerialOperation } from './operation.js';

/** A round forgets at most this many ids per operation in its batch. So 1023 shrink to 63 within 320 operations. */
const FORGOTTEN_PER_ADDED = 4;
/** A round may add an id for each operation that has one, for the version it adopted, and for that version's base. */
const CAPACITY: number = SERIAL_OPERATIONS_MAX + SERIAL_BATCH_IDS_MAX + 2;

const SIZE = APPLIED_OPERATION_BYTES;
const SESSION_LOW = 8;
const SESSION_HIGH = 12;
const STAMP = 16;
const NODE = 24;
const VERDICT = 26;

/**
 * The operations that a state remembers, oldest first, while a round works on it
 * (docs/design/serial-keys.md#an-operation-has-its-effect-once). They stay in the format of the log. One object serves
 * all rounds of a node. Hot path.
 */
export class RememberedOperations {
  count = 0;
  /** For a register: its value after each of the operations. */
  readonly numbers: BigInt64Array = new BigInt64Array(CAPACITY);
  #hasNumbers = false;
  readonly #bytes: Uint8Array = new Uint8Array(CAPACITY * SIZE);
  readonly #view: DataView = viewOf(this.#bytes);
  readonly #span: Span = new Span();

  /** The encoded list. */
  get span(): Span {
    return this.#span.point(this.#bytes, this.#view, 0, this.count * SIZE);
  }

  /** Loads `count` operations from `bytes[start…]`. */
  load(bytes: Uint8Array, view: DataView, start: number, count: number, hasNumbers: boolean): void {
    this.count = count;
    this.#hasNumbers = hasNumbers;
    if (count !== 0) this.#span.point(bytes, view, start, count * SIZE).copyTo(this.#bytes, this.#view, 0);
  }

  /** Loads `numbers` from the value of a register. */
  loadNumbers({ view, start, length }: Span): void {
    for (let index = 0; index < this.count; index++) {
      this.numbers[index] = length === 0 ? 0n : view.getBigInt64(start + (index + 1) * REGISTER_NUMBER_BYTES, true);
    }
  }

  /** The index of the operation with this one's id; -1 when it is not remembered. */
  find({ sequence, sessionLow, sessionHigh }: SerialOperation): number {
    const view = this.#view;
    const low = sequence | 0;
    for (let at = 0, end = this.count * SIZE; at < end; at += SIZE) {
      if (view.getInt32(at, true) !== low || readCounter(view, at) !== sequence) continue;
      if (
        view.getInt32(at + SESSION_LOW, true) === sessionLow &&
        view.getInt32(at + SESSION_HIGH, true) === sessionHigh
      ) {
        return at / SIZE;
      }
    }
    return -1;
  }

  /** A `SerialVerdict`. */
  verdictAt(index: number): number {
    return this.#bytes[index * SIZE + VERDICT];
  }

  /** The stamp of the version that the operation wrote or found. */
  counterAt(index: number): number {
    return readCounter(this.#view, index * SIZE + STAMP);
  }

  nodeAt(index: number): number {
    return this.#view.getUint16(index * SIZE + NODE, true);
  }

  /** Whether the operation wrote a version. */
  isAppliedAt(index: number): boolean {
    const verdict = this.verdictAt(index);
    return verdict === SerialVerdict.applied || verdict === SerialVerdict.repeated;
  }

  /** Records that the operation was retried, so more attempts may still arrive. */
  noteRepeated(index: number): void {
    if (this.isAppliedAt(index)) this.#bytes[index * SIZE + VERDICT] = SerialVerdict.repeated;
  }

  /** Whether a remembered operation wrote or found the version with this stamp. */
  hasVersion(counter: number, node: number): boolean {
    for (let index = this.count - 1; index >= 0; index--) {
      if (this.counterAt(index) === counter && this.nodeAt(index) === node) return true;
    }
    return false;
  }

  /** Whether a later operation of the same connection was applied; false if the id names no connection. */
  hasLater({ sequence, sessionLow, sessionHigh }: SerialOperation): boolean {
    if (sessionHigh <= 0) return false;
    const view = this.#view;
    for (let index = this.count - 1; index >= 0; index--) {
      const at = index * SIZE;
      if (view.getInt32(at + SESSION_HIGH, true) !== sessionHigh || !this.isAppliedAt(index)) continue;
      if (view.getInt32(at + SESSION_LOW, true) === sessionLow) return readCounter(view, at) > sequence;
    }
    return false;
  }

  /** Remembers an operation with its `SerialVerdict` and the stamp of its version, and returns its index. */
  add({ sequence, sessionLow, sessionHigh }: SerialOperation, verdict: number, counter: number, node: number): number {
    return this.#add(sequence, sessionLow, sessionHigh, verdict, counter, node);
  }

  /** Remembers that a serial version is part of the key's history. It needs no id, so its sequence is 0. */
  addVersion(counter: number, node: number): void {
    if (!this.hasVersion(counter, node)) this.#add(0, node, 0, SerialVerdict.applied, counter, node);
  }

  /** Remembers the plain version on which the history began, as an operation whose id is its stamp. */
  addPlainWrite(counter: number, node: number): void {
    this.#add(counter, node, 0, SerialVerdict.applied, counter, node);
  }

  /** Whether a later plain write from this operation's coordinator was applied. */
  hasLaterPlainWrite({ sequence, sessionLow }: SerialOperation): boolean {
    const view = this.#view;
    for (let index = 0; index < this.count; index++) {
      const at = index * SIZE;
      const isOfNode =
        view.getInt32(at + SESSION_HIGH, true) === 0 && view.getInt32(at + SESSION_LOW, true) === sessionLow;
      if (isOfNode && readCounter(view, at) > sequence && this.isAppliedAt(index)) return true;
    }
    return false;
  }

  #add(sequence: number, low: number, high: number, verdict: number, counter: number, node: number): number {
    const view = this.#view;
    const at = this.count * SIZE;
    writeCounter(view, at, sequence);
    view.setInt32(at + SESSION_LOW, low, true);
    view.setInt32(at + SESSION_HIGH, high, true);
    writeCounter(view, at + STAMP, counter);
    view.setUint32(at + NODE, node | (verdict << 16), true);
    if (this.#hasNumbers) this.numbers[this.count] = 0n;
    return this.count++;
  }

  /** Drops the operations that this one's sender reports as answered at their only attempt. They are never retried. */
  dropAnswered({ answeredAbove, answeredUpTo, sessionLow, sessionHigh }: SerialOperation): void {
    const view = this.#view;
    let kept = 0;
    for (let index = 0; index < this.count; index++) {
      const at = index * SIZE;
      const high = view.getInt32(at + SESSION_HIGH, true);
      const sequence = readCounter(view, at);
      // A node reports on the operations of all its connections.
      const isOfSender =
        view.getInt32(at + SESSION_LOW, true) === sessionLow && (sessionHigh > 0 ? high > 0 : high === sessionHigh);
      const isAnswered = isOfSender && sequence > answeredAbove && sequence <= answeredUpTo;
      if (!isAnswered || this.verdictAt(index) !== SerialVerdict.applied) this.#move(index, kept++, 1);
    }
    this.count = kept;
  }

  /**
   * Forgets the oldest operations down to `most`, and those whose id and stamp are below the counter `old`. `head`
   * records how far, so that none is applied twice. The list shrinks gradually, because a small round may be followed
   * by the retries of many clients.
   */
  forget(head: SerialHead, most: number, old: number, roundSize: number): void {
    const view = this.#view;
    const { count } = this;
    let dropped = 0;
    for (const droppedMax = Math.min(count, FORGOTTEN_PER_ADDED * roundSize); dropped < droppedMax; dropped++) {
      const sequence = readCounter(view, dropped * SIZE);
      // The stamp alone is not enough: an operation that wrote nothing has that of the version it found, or none.
      const top = Math.max(sequence, this.counterAt(dropped));
      // A client may `resolve` at any time. In format 1 a shorter list would also count as complete.
      const isAskedLate = !head.isCompact || view.getInt32(dropped * SIZE + SESSION_HIGH, true) < 0;
      const left = count - dropped;
      if (left <= most && (top >= old || (isAskedLate && left <= SERIAL_OPERATIONS_MIN))) break;
      if (this.verdictAt(dropped) !== SerialVerdict.applied) head.forgotten = Math.max(head.forgotten, sequence);
      head.forgottenRetries = Math.max(head.forgottenRetries, top);
    }
    if (dropped === 0) return;
    // 1 is below every sequence. It marks that operations were forgotten, even if none can arrive again.
    if (!head.isCompact) head.forgotten ||= 1;
    this.count -= dropped;
    this.#move(dropped, 0, this.count);
  }

  /**
   * Derives `forgottenRetries` for a state of format 1. That format keeps at least `SERIAL_OPERATIONS_MIN` operations,
   * so a shorter list is complete above `forgotten`. Otherwise the oldest remembered version is the bound: the node
   * that applied an operation had a clock above its sequence, so all later versions have higher counters.
   */
  impliedBound({ forgotten, stampCounter }: SerialHead): number {
    if (forgotten === 0 || this.count < SERIAL_OPERATIONS_MIN) return forgotten;
    let oldest = 0;
    for (let index = 0; index < this.count && oldest === 0; index++) oldest = this.counterAt(index);
    return Math.max(forgotten, oldest || stampCounter);
  }

  #move(from: number, to: number, count: number): void {
    if (from === to) return;
    this.#bytes.copyWithin(to * SIZE, from * SIZE, (from + count) * SIZE);
    if (this.#hasNumbers) this.numbers.copyWithin(to, from, from + count);
  }
}
