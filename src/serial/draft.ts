import { briefCopy, Namespace, REGISTER_NUMBER_BYTES, SerialContent, type SerialState, viewOf } from '@memdb/protocol';
import { fillSerialHead, NO_BASE, SerialHead, serialStateOf } from '@memdb/protocol/internal';
import { RecordKind } from '../model/record.js';
import { readHead } from '../model/serial-record.js';
import { Span } from '../model/span.js';
import type { FoundRecord } from '../storage/index/found-record.js';
import { RememberedOperations } from './remembered-operations.js';
import { RESULT_COPIED_BYTES_MAX, type SerialResult } from './result.js';

/**
 * The state of a key while a round applies operations to it. One object serves all rounds of a node, each from `load…`
 * to `finish` within one call. The value is not copied: it points into the log, or into the operation that put it. Hot path.
 */
export class SerialDraft {
  readonly head: SerialHead = new SerialHead();
  readonly value: Span = new Span();
  readonly remembered: RememberedOperations = new RememberedOperations();
  /** The value of a register. */
  number = 0n;
  /** Whether the round has written a new version. */
  isWritten = false;
  #isRegister = false;
  /** A copy of a long value, for the results that return it. */
  readonly #sharedValue: Span = new Span();
  #hasSharedValue = false;

  /** Continues from this acceptor's verified record. */
  loadRecord(namespace: number, found: FoundRecord): void {
    const { bytes, view } = found;
    const at = readHead(this.head, view, found.offset);
    this.value.point(bytes, view, found.valueStart, found.valueLength);
    this.#loadOperations(namespace, bytes, view, at);
  }

  /** Continues from the state that a quorum has reported. */
  loadState(namespace: number, state: SerialState): void {
    fillSerialHead(this.head, state);
    this.value.pointToAll(state.value);
    this.#loadOperations(namespace, state.operations, viewOf(state.operations), 0);
  }

  /**
   * Begins an opening (a key's first proposal) on the plain version in `found`, or on the absent key if `has` is false.
   * A value that has expired at `wallMs` counts as a deletion with its stamp, as acceptors report it.
   */
  loadPlain(has: boolean, found: FoundRecord, wallMs: number): void {
    const { head } = this;
    const isValue = has && found.kind === RecordKind.value && (found.expiresAtMs === 0 || found.expiresAtMs > wallMs);
    head.content = isValue ? SerialContent.value : has ? SerialContent.tombstone : SerialContent.never;
    head.stampCounter = found.counter;
    head.stampNode = found.node;
    head.expiresAtMs = isValue ? found.expiresAtMs : 0;
    head.baseContent = head.content;
    head.baseCounter = found.counter;
    head.baseNode = found.node;
    head.isCompact = true;
    head.forgotten = 0;
    head.forgottenRetries = 0;
    head.operations = 0;
    if (isValue) this.value.point(found.bytes, found.view, found.valueStart, found.valueLength);
    else this.value.length = 0;
    this.#loadOperations(Namespace.key, found.bytes, found.view, 0);
  }

  #loadOperations(namespace: number, bytes: Uint8Array, view: DataView, at: number): void {
    const { head, remembered, value } = this;
    this.isWritten = false;
    this.#hasSharedValue = false;
    this.#isRegister = namespace === Namespace.counter;
    remembered.load(bytes, view, at, head.operations, this.#isRegister);
    if (!head.isCompact) head.forgottenRetries = remembered.impliedBound(head);
    if (!this.#isRegister) return;
    this.number = value.length === 0 ? 0n : value.view.getBigInt64(value.start, true);
    remembered.loadNumbers(value);
  }

  /** Marks the operations up to this sequence as forgotten, since earlier states of the key may have been purged. */
  inheritForgotten(forgotten: number): void {
    const { head } = this;
    head.forgotten = Math.max(head.forgotten, forgotten);
    head.forgottenRetries = Math.max(head.forgottenRetries, forgotten);
  }

  /**
   * If the state is an opening, makes it firm (an ordinary state). Its base becomes a remembered operation, or that
   * plain write could be applied, overwritten, and applied again
   * (docs/design/serial-keys.md#a-promise-refuses-plain-writes).
   */
  makeFirm(): void {
    const { head } = this;
    if (head.baseContent > SerialContent.never) this.remembered.addPlainWrite(head.baseCounter, head.baseNode);
    head.baseContent = NO_BASE;
  }

  /** Sets the stamp after the content has changed. */
  stamp(counter: number, node: number): void {
    this.head.stampCounter = counter;
    this.head.stampNode = node;
    this.isWritten = true;
    this.#hasSharedValue = false;
  }

  /** Puts the current value, if there is one, into the result. */
  returnValueIn(result: SerialResult): void {
    const { head, value } = this;
    if (head.content !== SerialContent.value) return;
    const isLong = value.length > RESULT_COPIED_BYTES_MAX;
    if (isLong && !this.#hasSharedValue)
      this.#sharedValue.pointToAll(briefCopy(value.bytes, value.start, value.start + value.length));
    this.#hasSharedValue ||= isLong;
    result.setValue(isLong ? this.#sharedValue : value, head.expiresAtMs);
  }

  /** Completes `head` and `value`, so that the state can be written. */
  finish(): void {
    const { head, remembered } = this;
    head.operations = remembered.count;
    head.isVote = true;
    // The stamp of a key that was never written is one replica's purge watermark, and is not stored.
    if (head.content === SerialContent.never) this.head.stampCounter = this.head.stampNode = 0;
    if (!this.#isRegister || head.content !== SerialContent.value) return;
    const { view } = this.value.pointToAll(new Uint8Array((1 + remembered.count) * REGISTER_NUMBER_BYTES));
    view.setBigInt64(0, this.number, true);
    for (let index = 0; index < remembered.count; index++) {
      view.setBigInt64((index + 1) * REGISTER_NUMBER_BYTES, remembered.numbers[index], true);
    }
  }

  /** A copy of the finished state. Not hot. */
  toState(): SerialState {
    return serialStateOf(this.head, this.remembered.span.copy(), this.value.copy());
  }
}
