import { APPLIED_OPERATION_BYTES, CollectionType, serialOperations } from '@memdb/protocol';
import { serialRepliesBytes } from '@memdb/protocol/internal';
import { ROOT_TIMES_BYTES } from './field-times.js';
import { COLLECTION_SUMMARY_BYTES, contentsOffset } from './page.js';
import { recordEnd } from './record.js';
import { collectionRootOffset, serialStateOffset } from './serial-record.js';

/** What a serial key keeps beside its data: the ids of operations, their replies, and a journal (docs/design/serial-keys.md#forgetting). */

/** Less than this is not worth a round. It is more than a round that forgets leaves behind. */
const FORGETTABLE_BYTES_MIN = 512;

/** The second byte of each mark that may follow the summary of a root (docs/design/log-format.md#collections). */
const Mark = { buckets: 0xfd, fieldTimes: 0xfe, journal: 0xff } as const;
const MARK_BYTES = 6;
/** So many numbers follow the top node of a space. */
const SPACE_NUMBERS = 4;

/** The bytes that a round would free of the Paxos state in the record at `offset`; 0 if they are few. Hot path. */
export function forgettableBytes(view: DataView, offset: number): number {
  const state = serialStateOffset(view, offset);
  const operations = serialOperations(view, state);
  if (operations === 0) return 0;
  const bytes = operations * APPLIED_OPERATION_BYTES + serialRepliesBytes(view, state) + pagedReplyBytes(view, offset);
  return bytes < FORGETTABLE_BYTES_MIN ? 0 : bytes;
}

/** Whether the Paxos state in the record at `offset` keeps any reply, however short. */
export function keepsReplies(view: DataView, offset: number): boolean {
  const state = serialStateOffset(view, offset);
  if (serialOperations(view, state) === 0) return false;
  if (serialRepliesBytes(view, state) !== 0) return true;
  const root = collectionRootOffset(view, offset);
  if (root === 0) return false;
  const end = Math.min(recordEnd(view, offset), view.byteLength);
  return (
    root + COLLECTION_SUMMARY_BYTES <= end &&
    ROOT.countReplies(view, contentsOffset(view, root) + COLLECTION_SUMMARY_BYTES, end) !== 0
  );
}

/** The bytes of the replies to which the root in the record at `offset` refers. Hot path. */
export function pagedReplyBytes(view: DataView, offset: number): number {
  const root = collectionRootOffset(view, offset);
  return root === 0 ? 0 : pagedReplyBytesOfRoot(view, root, Math.min(recordEnd(view, offset), view.byteLength));
}

export function pagedReplyBytesOfRoot(view: DataView, start: number, end: number): number {
  if (start + COLLECTION_SUMMARY_BYTES > end || view.getUint16(start, true) === 0) return 0;
  return ROOT.pagedReplyBytes(view, contentsOffset(view, start) + COLLECTION_SUMMARY_BYTES, end);
}

/** Whether the record at `offset` has a collection with a journal, other than an atomic database. Hot path. */
export function hasJournal(view: DataView, offset: number): boolean {
  const root = collectionRootOffset(view, offset);
  if (root === 0) return false;
  const end = Math.min(recordEnd(view, offset), view.byteLength);
  if (root + COLLECTION_SUMMARY_BYTES > end) return false;
  const summary = contentsOffset(view, root);
  let at = summary + COLLECTION_SUMMARY_BYTES;
  if (isMark(view, at, end, Mark.fieldTimes)) at += MARK_BYTES + ROOT_TIMES_BYTES;
  return isMark(view, at, end, Mark.journal) && view.getUint8(summary) !== CollectionType.database;
}

function isMark(view: DataView, at: number, end: number, mark: number): boolean {
  return at + MARK_BYTES <= end && view.getUint16(at) === 0x200 + mark && view.getUint32(at + 2) === 0xffffff0f;
}

/** Walks to the end of a root without decoding it. The record need not be verified, so it stops at `end` whatever it finds. */
class RootWalk {
  #view: DataView = new DataView(new ArrayBuffer(0));
  #at = 0;
  #end = 0;

  pagedReplyBytes(view: DataView, start: number, end: number): number {
    const idle = this.#view;
    let bytes = 0;
    for (let left = this.#walkToReplies(view, start, end); left > 0 && this.#at < end; left--)
      bytes += this.#skipValue();
    this.#view = idle;
    return bytes;
  }

  countReplies(view: DataView, start: number, end: number): number {
    const idle = this.#view;
    const count = this.#walkToReplies(view, start, end);
    this.#view = idle;
    return count;
  }

  /** Returns their number. */
  #walkToReplies(view: DataView, start: number, end: number): number {
    this.#view = view;
    this.#at = start;
    this.#end = end;
    if (this.#skipsMark(Mark.fieldTimes)) this.#at += ROOT_TIMES_BYTES;
    if (this.#skipsMark(Mark.buckets)) {
      this.#skipNumbers(this.#number() + 5);
      this.#skipText();
    } else if (this.#skipsMark(Mark.journal)) this.#skipNumbers(this.#number() + 6);
    else this.#skipNode();
    if (start <= end && view.getUint8(start - COLLECTION_SUMMARY_BYTES) === CollectionType.space)
      this.#skipNumbers(SPACE_NUMBERS);
    return this.#number();
  }

  #skipsMark(mark: number): boolean {
    const isThere = isMark(this.#view, this.#at, this.#end, mark);
    if (isThere) this.#at += MARK_BYTES;
    return isThere;
  }

  #skipNode(): void {
    const tagged = this.#number();
    for (let left = Math.floor(tagged / 2); left > 0 && this.#at < this.#end; left--) {
      this.#skipText();
      if (tagged % 2 === 0) this.#skipValue();
      else this.#skipNumbers(2);
    }
  }

  /** Returns its length if it lies in a page, and otherwise 0. */
  #skipValue(): number {
    const tagged = this.#number();
    if (tagged % 2 === 1) return (tagged - 1) / 2;
    this.#at += tagged / 2;
    return 0;
  }

  #skipText(): void {
    const length = this.#number();
    this.#at += length;
  }

  #skipNumbers(count: number): void {
    for (let left = count; left > 0 && this.#at < this.#end; left--) this.#number();
  }

  #number(): number {
    let number = 0;
    for (let scale = 1; this.#at < this.#end && scale < Number.MAX_SAFE_INTEGER; scale *= 128) {
      const byte = this.#view.getUint8(this.#at++);
      number += (byte & 127) * scale;
      if (byte < 128) return number;
    }
    return 0;
  }
}

const ROOT = new RootWalk();
