import { CollectionType } from '@memdb/protocol';
import { ROOT_TIMES_BYTES } from './field-times.js';
import { COLLECTION_SUMMARY_BYTES } from './page.js';
import { type QueueFacts, readQueues } from './queue-facts.js';

/** The second byte of each mark that may follow the summary of a root (docs/design/log-format.md#collections). */
export const Mark = { hot: 0xfb, jobs: 0xfc, buckets: 0xfd, fieldTimes: 0xfe, journal: 0xff } as const;
export const MARK_BYTES = 6;
/** So many numbers follow the top node of a space, and so many more if that has marks. And so many follow the top of its jobs. */
const [SPACE_NUMBERS, MARKED_SPACE_NUMBERS, JOBS_NUMBERS] = [4, 2, 1];
/** Stands before a node whose entries have marks. */
const HAS_MARKS = 1;

export function isMark(view: DataView, at: number, end: number, mark: number): boolean {
  return at + MARK_BYTES <= end && view.getUint16(at) === 0x200 + mark && view.getUint32(at + 2) === 0xffffff0f;
}

/** Walks through a root without decoding its tree. `start` is where its summary ends. The record need not be verified, so it stops at `end` whatever it finds. */
class RootWalk {
  /** What `findTop` has found: the offset of the hot keys, or 0, and that of the tree's top. */
  hotAt = 0;
  topAt = 0;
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

  /** Undefined unless the root is that of a space with jobs or receipts. */
  queues(view: DataView, start: number, end: number): QueueFacts[] | undefined {
    const idle = this.#view;
    this.#begin(view, start, end);
    const queues = this.#skipsMark(Mark.jobs) ? readQueues(this) : undefined;
    this.#view = idle;
    return queues;
  }

  /** False if the root has a journal or buckets in the place of its top. Hot path. */
  findTop(view: DataView, start: number, end: number): boolean {
    const idle = this.#view;
    this.#walkToTop(view, start, end);
    const hasTop = !this.#skipsMark(Mark.buckets) && !this.#skipsMark(Mark.journal);
    this.#view = idle;
    return hasTop;
  }

  /** Where the node at `at` ends. */
  endOfNode(view: DataView, at: number, end: number): number {
    const idle = this.#view;
    this.#view = view;
    this.#at = at;
    this.#end = end;
    this.#skipNode();
    this.#view = idle;
    return this.#at;
  }

  sized(): string {
    const length = Math.max(0, Math.min(this.varint(), this.#end - this.#at));
    const { buffer, byteOffset } = this.#view;
    this.#at += length;
    return length === 0 ? '' : Buffer.from(buffer, byteOffset + this.#at - length, length).toString('latin1');
  }

  #begin(view: DataView, start: number, end: number): void {
    this.#view = view;
    this.#at = start;
    this.#end = end;
    if (this.#skipsMark(Mark.fieldTimes)) this.#at += ROOT_TIMES_BYTES;
  }

  /** Returns whether the root has jobs. */
  #walkToTop(view: DataView, start: number, end: number): boolean {
    this.#begin(view, start, end);
    const hasJobs = this.#skipsMark(Mark.jobs);
    if (hasJobs) readQueues(this);
    this.hotAt = this.#skipsMark(Mark.hot) ? this.#at : 0;
    if (this.hotAt !== 0) this.#skipNode();
    this.topAt = this.#at;
    return hasJobs;
  }

  /** Returns their number. */
  #walkToReplies(view: DataView, start: number, end: number): number {
    const hasJobs = this.#walkToTop(view, start, end);
    let hasMarks = false;
    if (this.#skipsMark(Mark.buckets)) {
      this.#skipNumbers(this.varint() + 5);
      this.#skipText();
    } else if (this.#skipsMark(Mark.journal)) this.#skipNumbers(this.varint() + 6);
    else hasMarks = this.#skipNode();
    if (start <= end && view.getUint8(start - COLLECTION_SUMMARY_BYTES) === CollectionType.space)
      this.#skipNumbers(SPACE_NUMBERS + (hasMarks ? MARKED_SPACE_NUMBERS : 0));
    if (hasJobs) {
      this.#skipNode();
      this.#skipNumbers(JOBS_NUMBERS);
    }
    return this.varint();
  }

  #skipsMark(mark: number): boolean {
    const isThere = isMark(this.#view, this.#at, this.#end, mark);
    if (isThere) this.#at += MARK_BYTES;
    return isThere;
  }

  /** Returns whether it has marks. */
  #skipNode(): boolean {
    const first = this.varint();
    const tagged = first === HAS_MARKS ? this.varint() : first;
    for (let left = Math.floor(tagged / 2); left > 0 && this.#at < this.#end; left--) {
      this.#skipText();
      if (tagged % 2 === 0) this.#skipValue();
      else this.#skipNumbers(2);
      if (first === HAS_MARKS) this.#skipNumbers(this.varint() % 2);
    }
    return first === HAS_MARKS;
  }

  /** Returns its length if it lies in a page, and otherwise 0. */
  #skipValue(): number {
    const tagged = this.varint();
    if (tagged % 2 === 1) return (tagged - 1) / 2;
    this.#at += tagged / 2;
    return 0;
  }

  #skipText(): void {
    const length = this.varint();
    this.#at += length;
  }

  #skipNumbers(count: number): void {
    for (let left = count; left > 0 && this.#at < this.#end; left--) this.varint();
  }

  varint(): number {
    let number = 0;
    for (let scale = 1; this.#at < this.#end && scale < Number.MAX_SAFE_INTEGER; scale *= 128) {
      const byte = this.#view.getUint8(this.#at++);
      number += (byte & 127) * scale;
      if (byte < 128) return number;
    }
    return 0;
  }
}

export const ROOT_WALK: RootWalk = new RootWalk();
