import {
  briefCopy,
  Namespace,
  OutgoingBuffer,
  REGISTER_NUMBER_BYTES,
  SerialContent,
  type SerialState,
  viewOf,
} from '@memdb/protocol';
import { fillSerialHead, NO_BASE, SerialHead, serialStateOf, waitersOf } from '@memdb/protocol/internal';
import { type Collection, decodeRoot, encodeRoot } from '../collections/collection.js';
import { OpenCollection } from '../collections/open-collections.js';
import type { PageWriter } from '../collections/page-writer.js';
import { earlierExpiry } from '../model/field-times.js';
import type { KeyEvent } from '../model/key-events.js';
import { encodeCollectionSummary, latin1Of, type Page, writeLatin1 } from '../model/page.js';
import { RecordKind } from '../model/record.js';
import { readSerialHead } from '../model/serial-record.js';
import { Span } from '../model/span.js';
import type { FoundRecord } from '../storage/index/found-record.js';
import type { Snapshot } from './collections/long-run.js';
import { DeduplicationList } from './remembered-operations.js';
import { PER_RESULT_VALUE_COPY_BYTES_MAX, type SerialResult } from './result.js';

/**
 * The Paxos proposal being built: a key's state while a round applies its operations. One object is reused for all
 * rounds of a node, so each use, from `load…` to `finish`, must be synchronous. The value is not copied: it points into
 * the log, or into the operation that wrote it. Hot path.
 */
export class ProposalDraft {
  readonly head: SerialHead = new SerialHead();
  readonly value: Span = new Span();
  readonly remembered: DeduplicationList = new DeduplicationList();
  /** For a counter, the value of its register: the sum of the adds that went through Paxos. */
  number = 0n;
  /** Whether the Paxos round being built has written a new version of the key. */
  isWritten = false;
  /**
   * When the loaded value ends, as its record says. A hash may end before its key expires, with its last
   * field. Operations find the key's own expiry in `head`, and `finish` keeps it in `#keyMs`.
   */
  endMs = 0;
  #keyMs: number | undefined = undefined;
  #isRegister = false;
  /** One copy of the key's long value, shared by all results of the round that return that value. */
  readonly #sharedValue: Span = new Span();
  #hasSharedValue = false;
  /** The collection pages that the finished proposal adds to the key's B+tree, children before their parents. */
  readonly pages: Page[];
  /** Whether the cluster's format lets a key with a string keep replies for retries. */
  keepsRepliesOfStrings = false;
  /**
   * Whether the key held no collection of its present type at some point of this Paxos round, so that a blocking pop
   * may be waiting for it.
   */
  wasEmpty = false;
  /** Whether the key held a stream when this round began, and whether commands have changed more than its deliveries. */
  wasStream = false;
  hasNews = false;
  /** The keys of an atomic database that this Paxos round gives something for which a blocked client may be waiting. */
  readonly readyKeys: string[] = [];
  /** What this Paxos round does in an atomic database; undefined if nobody listens, or some of it is unknown. */
  events: KeyEvent[] | undefined = undefined;
  /**
   * The key's collection, valid only while `head.isCollection`. `value` is then outdated until `finish` encodes it
   * again.
   */
  #collection: Collection | OpenCollection | undefined = undefined;
  /** Holds a root, or a string that commands have written. */
  readonly #written: OutgoingBuffer = new OutgoingBuffer();
  readonly #writer: PageWriter;

  constructor(writer: PageWriter) {
    this.#writer = writer;
    this.pages = writer.pages;
  }

  /**
   * Initializes the draft from the key's Paxos record in the local log. The caller has verified the record's checksum.
   */
  loadRecord(namespace: number, found: FoundRecord): void {
    const { bytes, view } = found;
    const at = readSerialHead(this.head, view, found.offset);
    this.value.point(bytes, view, found.valueStart, found.valueLength);
    this.#loadDeduplicationList(namespace, bytes, view, at);
  }

  /** Initializes the draft from the key's Paxos state as reported by a quorum of acceptors. */
  loadState(namespace: number, state: SerialState): void {
    fillSerialHead(this.head, state);
    this.value.pointToWholeArray(state.value);
    this.#loadDeduplicationList(namespace, state.operations, viewOf(state.operations), 0);
  }

  /**
   * Initializes the draft for a key's first Paxos proposal, from its plain (non-Paxos) version in `found`, or as absent
   * if `has` is false. A value that has expired at `wallMs` is loaded as a deletion with the same timestamp, which is
   * how acceptors report it.
   */
  loadPlainVersion(has: boolean, found: FoundRecord, wallMs: number): void {
    const { head } = this;
    const isValue = has && found.kind === RecordKind.value && (found.expiresAtMs === 0 || found.expiresAtMs > wallMs);
    head.content = isValue ? SerialContent.value : has ? SerialContent.tombstone : SerialContent.never;
    head.hasRoot = false;
    head.dropReplies();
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
    this.#loadDeduplicationList(Namespace.key, found.bytes, found.view, 0);
  }

  #loadDeduplicationList(namespace: number, bytes: Uint8Array, view: DataView, at: number): void {
    const { head, remembered, value } = this;
    this.isWritten = false;
    this.endMs = head.expiresAtMs;
    this.#keyMs = undefined;
    this.#hasSharedValue = false;
    this.#isRegister = namespace === Namespace.counter;
    remembered.load(bytes, view, at, head.operations, this.#isRegister);
    if (!head.isCompact) head.forgottenRetries = remembered.inferHighestDroppedId(head);
    if (this.pages.length !== 0) this.pages.length = 0;
    if (this.readyKeys.length !== 0) this.readyKeys.length = 0;
    this.events = undefined;
    this.wasEmpty = !head.isCollection;
    if (head.hasRoot) this.#decodeCollectionRoot();
    else if (head.replies.length !== 0) remembered.decodeReplies(head.replies);
    this.wasStream = waitersOf(this.collection?.type) === 'read';
    this.hasNews = false;
    if (!this.#isRegister) return;
    this.number = value.length === 0 ? 0n : value.view.getBigInt64(value.start, true);
    remembered.loadCounterAddResults(value);
  }

  #decodeCollectionRoot(): void {
    const { value, remembered } = this;
    const { collection, replies, keyMs } = decodeRoot(latin1Of(value.bytes, value.start, value.start + value.length));
    this.#collection = collection;
    if (keyMs !== undefined) this.head.expiresAtMs = keyMs;
    // The answer to a read has no operations.
    if (replies.length === remembered.count) remembered.replies = [...replies];
  }

  /** The key's collection; undefined if it holds a string, or nothing. */
  get collection(): Collection | OpenCollection | undefined {
    return this.head.isCollection ? this.#collection : undefined;
  }

  get hasValue(): boolean {
    return this.head.content === SerialContent.value;
  }

  /** The content of a loaded or finished draft, independent of this reused object. */
  snapshot(absences: Snapshot['absences']): Snapshot {
    const { head, value } = this;
    return {
      value: this.hasValue ? latin1Of(value.bytes, value.start, value.start + value.length) : undefined,
      isRoot: head.isCollection,
      expiresAtMs: this.#keyMs ?? head.expiresAtMs,
      stamp: { counter: head.stampCounter, node: head.stampNode },
      absences,
    };
  }

  /** Whether the key has not changed since a snapshot. */
  hasContent(snapshot: Snapshot | undefined): boolean {
    const { stampCounter, stampNode } = this.head;
    if (snapshot?.stamp.counter !== stampCounter || snapshot.stamp.node !== stampNode) return false;
    // An expired plain value keeps its stamp.
    return (snapshot.value !== undefined) === this.hasValue;
  }

  /** Has the later operations of the round, and `finish`, use the key's collection as it has been opened. */
  onOpened(open: OpenCollection): void {
    this.#collection = open;
  }

  /** Stores what Redis commands have written. The caller then assigns the new stamp. */
  setCollection(
    collection: Collection | OpenCollection,
    expiresAtMs: number,
    isOfOtherType: boolean,
    isNews = true,
  ): void {
    const { head } = this;
    this.wasEmpty ||= isOfOtherType;
    this.hasNews ||= isNews;
    head.content = SerialContent.value;
    head.expiresAtMs = expiresAtMs;
    head.hasRoot = true;
    this.#collection = collection;
    this.value.length = 0;
  }

  addEvents(events: readonly KeyEvent[] | undefined): void {
    if (events === undefined) this.events = undefined;
    else for (const event of events) this.events?.push(event);
  }

  /** Like `setCollection`. Undefined deletes the key. */
  setString(text: string | undefined, expiresAtMs: number): void {
    const { head } = this;
    head.content = text === undefined ? SerialContent.tombstone : SerialContent.value;
    head.expiresAtMs = expiresAtMs;
    head.hasRoot = false;
    this.#setValue(text ?? '');
  }

  #setValue(text: string): void {
    const written = this.#written;
    written.clearAndShrink();
    written.reserve(text.length);
    writeLatin1(written.bytes, 0, text);
    this.value.point(written.bytes, written.view, 0, text.length);
  }

  /** The stored reply of the operation at `index` of the key's deduplication list; undefined if it was not kept. */
  storedReplyAt(index: number): Uint8Array | undefined {
    const reply = this.#writer.reader.value(this.remembered.replies?.[index] ?? '');
    return reply === '' ? undefined : Buffer.from(reply, 'latin1');
  }

  /**
   * Marks operation ids up to the sequence number `forgotten` as possibly applied but no longer known, because an
   * earlier state of the key may have been purged along with its deduplication list.
   */
  markIdsForgottenUpTo(forgotten: number): void {
    const { head } = this;
    head.forgotten = Math.max(head.forgotten, forgotten);
    head.forgottenRetries = Math.max(head.forgottenRetries, forgotten);
  }

  /**
   * Turns an opening (a key's first proposal, made without Prepare) into an ordinary Paxos state. The plain write on
   * which the opening was based joins the deduplication list; otherwise a retry could apply that write a second time
   * (docs/design/serial-keys.md#a-promise-refuses-plain-writes).
   */
  convertFirstProposalToOrdinaryState(): void {
    const { head } = this;
    if (head.baseContent > SerialContent.never) this.remembered.addPlainWrite(head.baseCounter, head.baseNode);
    head.baseContent = NO_BASE;
  }

  /** Gives the draft a new Lamport timestamp, after an operation has written or deleted the value. */
  setStamp(counter: number, node: number): void {
    this.head.stampCounter = counter;
    this.head.stampNode = node;
    this.isWritten = true;
    this.wasEmpty ||= !this.head.isCollection;
    this.#hasSharedValue = false;
  }

  /** Puts the current value, if there is one, into the result. */
  copyValueToResult(result: SerialResult): void {
    const { head, value } = this;
    if (head.content !== SerialContent.value) return;
    if (this.collection !== undefined) {
      result.setValue(new Span().pointToWholeArray(encodeCollectionSummary(this.collection)), head.expiresAtMs);
      result.isCollection = true;
      return;
    }
    const isLong = value.length > PER_RESULT_VALUE_COPY_BYTES_MAX;
    if (isLong && !this.#hasSharedValue)
      this.#sharedValue.pointToWholeArray(briefCopy(value.bytes, value.start, value.start + value.length));
    this.#hasSharedValue ||= isLong;
    result.setValue(isLong ? this.#sharedValue : value, head.expiresAtMs);
  }

  /**
   * Fills in the draft's remaining header fields, and encodes a counter's value, so that the draft can be logged or
   * sent.
   */
  finish(): void {
    const { head, remembered } = this;
    head.operations = remembered.count;
    head.isVote = true;
    // The stamp of a key that was never written is one replica's purge watermark, and is not stored.
    if (head.content === SerialContent.never) this.head.stampCounter = this.head.stampNode = 0;
    head.dropReplies();
    if (head.hasRoot || remembered.replies !== undefined) this.#encodeCollectionAndReplies();
    if (!this.#isRegister || head.content !== SerialContent.value) return;
    const { view } = this.value.pointToWholeArray(new Uint8Array((1 + remembered.count) * REGISTER_NUMBER_BYTES));
    view.setBigInt64(0, this.number, true);
    for (let index = 0; index < remembered.count; index++) {
      view.setBigInt64((index + 1) * REGISTER_NUMBER_BYTES, remembered.numbers[index], true);
    }
  }

  /**
   * A collection and the replies kept for retries are encoded as the key's value, the root. A deleted key keeps a root as
   * long as it has such replies. A string has no root, so its replies go into the head.
   */
  #encodeCollectionAndReplies(): void {
    const { head, remembered, collection: current } = this;
    if (current === undefined && this.hasValue) {
      if (this.keepsRepliesOfStrings) head.replies = remembered.encodeShortReplies();
      return;
    }
    const kept = remembered.replies?.slice(0, remembered.count) ?? [];
    const replies = kept.some(({ length }) => length !== 0) ? kept : [];
    const collection = current instanceof OpenCollection ? current.commit() : current;
    this.#collection = collection;
    head.hasRoot = collection !== undefined || replies.length !== 0;
    this.#keyMs = head.expiresAtMs;
    head.expiresAtMs = earlierExpiry(this.#keyMs, collection?.fieldTimes?.lastMs ?? 0);
    this.#setValue(head.hasRoot ? encodeRoot({ collection, replies, keyMs: this.#keyMs }, this.#writer) : '');
  }

  /** Copies the finished draft into a standalone `SerialState`. Allocates, so it is not for the hot path. */
  toState(): SerialState {
    return serialStateOf(this.head, this.remembered.span.copy(), this.value.copy());
  }
}
