import { CHILD_COUNT_BYTES, latin1Of } from '../../model/page.js';
import { ByteWriter } from '../byte-writer.js';
import type { Entry } from '../entry.js';
import type { PageWriter } from '../page-writer.js';
import { PageBodyBuilder, type TreeNode } from '../tree-node.js';
import { type Sliced, WORK_COSTS } from '../work.js';
import type { CheckpointPace } from '../working-set.js';
import { Bucket, storedPlace } from './bucket.js';
import type { Changes } from './changes.js';
import { HashIndex, PLACE, USED, WORDS_PER_SLOT } from './hash-index.js';
import { appendKeyRecord, INLINE_BYTES_MAX, KeyRecord, keyRecordBytes, writeOwnPage } from './key-record.js';
import type { KeyTable } from './key-table.js';

const PAGE_BYTES_MAX: number = 64 * 1024;
/** A bucket is rewritten when it has a page for so many bytes of its greatest size, since small pages cost memory and time. */
const BYTES_PER_PAGE_MIN = 4096;
/** A bucket is rewritten when its dead bytes reach this share of the live ones, times its `spread`. Pressure lowers it to the second. */
const [DEAD_SHARE, DEAD_SHARE_MIN] = [1 / 4, 1 / 64];
/** A rewrite does not copy the pages that records refer to, so those may be dead to a lower share. */
const WEIGHT_OF_PAGED_BYTE: number = 1 / 8;
/**
 * The old pages of a rewritten bucket stay until the checkpoint ends. So one checkpoint rewrites only this many bytes for each byte
 * that has changed, and this many buckets more.
 */
const [REWRITTEN_PER_CHANGED_BYTE, REWRITTEN_BUCKETS_MIN] = [5, 4];

/** Whether a rewrite frees enough to be worth its cost. */
export function needsCleaning(bucket: Bucket, memoryPressure: number): boolean {
  const share = bucket.spread * (DEAD_SHARE - memoryPressure * (DEAD_SHARE - DEAD_SHARE_MIN));
  return bucket.deadBytes > share * (bucket.recordBytes + WEIGHT_OF_PAGED_BYTE * bucket.pagedBytes);
}

/**
 * Writes the frozen changes of a table into its buckets (docs/design/journal.md#checkpoints). It sorts nothing, and reads an old
 * record only to rewrite its bucket. Commands go on between its slices.
 */
export class BucketCheckpoint {
  readonly #table: KeyTable;
  readonly #frozen: Changes;
  readonly #writer: PageWriter;
  readonly #pace: CheckpointPace;
  #rewritableBytes: number;
  /** The top of the tree below the buckets, as it was when the checkpoint began. */
  readonly #tree: TreeNode | undefined;
  /** The records of the page that is being filled, the slot and offset of each, and the names that they refer to. */
  readonly #records: ByteWriter = new ByteWriter();
  readonly #written: KeyRecord = new KeyRecord();
  readonly #slots: number[] = [];
  #names = '';
  /** The pages of long strings and large tops. They are written first, since those of one bucket may be too many for a round. */
  readonly #ownPages: Map<Entry, string> = new Map();

  constructor(table: KeyTable, writer: PageWriter, pace: CheckpointPace, tree: TreeNode | undefined) {
    this.#tree = tree;
    this.#table = table;
    this.#frozen = table.frozen as Changes;
    this.#writer = writer;
    this.#pace = pace;
    this.#rewritableBytes =
      REWRITTEN_PER_CHANGED_BYTE * this.#frozen.recordBytes + REWRITTEN_BUCKETS_MIN * pace.bucketBytes;
  }

  /** Returns the name of the new base, and the bytes of its keys. */
  *writing(): Sliced<{ readonly base: string; readonly bytes: number }> {
    const { directory, pages } = this.#table;
    for (const [at, entry] of this.#frozen.entries.entries()) {
      const { writtenBytes } = this.#writer;
      if (entry?.tree !== undefined) yield* this.#writer.writingBelow(entry.tree.top);
      const page = entry === undefined ? '' : writeOwnPage(entry, entry.tree?.top, this.#writer);
      if (page !== '') this.#ownPages.set(entry as Entry, page);
      pages.work.spent += entry === undefined ? 1 : WORK_COSTS.key;
      if (at % 64 === 0 || this.#writer.writtenBytes !== writtenBytes) yield;
    }
    // Only this object adds or removes buckets. It begins anywhere, so that none always comes after the budget is spent.
    const all = [...directory.buckets];
    const first = Math.imul(this.#table.checkpoints++ + this.#frozen.entries.length, 0x9e3779b1) >>> 1;
    for (let at = 0; at < all.length; at++) {
      yield* this.#writingBucket(all[(first + at) % all.length]);
      pages.work.spent++;
    }
    const { erasure = 0 } = this.#pace;
    const tree = this.#tree;
    if (tree !== undefined) yield* this.#writer.writingBelow(tree);
    const base = directory.write(this.#writer, tree === undefined ? '' : this.#writer.writeNode(tree));
    if (directory.buckets.every(({ erasedFor }) => erasedFor === erasure)) this.#table.erasedFor = erasure;
    return {
      base,
      bytes: directory.buckets.reduce((sum, one) => sum + one.recordBytes + one.pagedBytes, tree?.size ?? 0),
    };
  }

  *#writingBucket(bucket: Bucket): Sliced<void> {
    const { bucketBytes, memoryPressure } = this.#pace;
    const isChanged = (bucket.changedIn & (1 << this.#frozen.parity)) !== 0;
    if (
      !isChanged &&
      !((this.#hasRecordsToErase(bucket) || needsCleaning(bucket, memoryPressure)) && this.#rewritableBytes > 0)
    )
      return;
    const index = this.#table.indexOf(bucket);
    bucket.changedIn &= ~(1 << this.#frozen.parity);
    bucket.replayed = [];
    const changed = this.#frozenSlots(index);
    const addedBytes = this.#countReplaced(bucket, index, changed);
    const bytes = bucket.recordBytes + addedBytes;
    const isLarge = changed.length !== 0 && bytes > bucket.spread * bucketBytes;
    const pagesMax = (2 + bucketBytes / BYTES_PER_PAGE_MIN) * (bucket.spread / 2);
    const isDue =
      this.#hasRecordsToErase(bucket) ||
      isLarge ||
      bucket.pages.length > pagesMax ||
      needsCleaning(bucket, memoryPressure);
    const isOverdue = addedBytes > bucketBytes || bytes > 4 * bucketBytes || bucket.pages.length > 2 * pagesMax;
    if (isDue && (this.#rewritableBytes > 0 || isOverdue)) {
      this.#rewritableBytes -= bucket.recordBytes;
      const parts = isLarge ? Math.max(2, Math.round((1.5 * bytes) / bucketBytes)) : 1;
      while (!this.#rewriteFront(bucket, parts === 1 ? Number.POSITIVE_INFINITY : 1.05 * (bytes / parts))) yield;
    } else if (changed.length !== 0) this.#append(bucket, index, changed);
    yield;
  }

  /** Call once its frozen changes are counted. A bucket without dead records is marked as erased. */
  #hasRecordsToErase(bucket: Bucket): boolean {
    const { erasure = 0 } = this.#pace;
    if (bucket.deadBytes === 0) bucket.erasedFor = erasure;
    return erasure !== 0 && bucket.erasedFor !== erasure;
  }

  /** The place of a slot's key as the checkpoint must store it; 0 if it had none. */
  #frozenPlace(place: number): number {
    const table = this.#table;
    return table.isUnfrozenChange(place) ? table.changes.beforeOf(place) : place;
  }

  #frozenSlots({ words, first }: HashIndex): number[] {
    const slots: number[] = [];
    for (let slot = first; slot < words.length; slot += WORDS_PER_SLOT)
      if (words[slot + PLACE] < 0 && this.#frozenPlace(words[slot + PLACE]) < 0) slots.push(slot);
    this.#table.pages.work.spent +=
      (words.length / WORDS_PER_SLOT) * WORK_COSTS.slot + slots.length * WORK_COSTS.record;
    return slots;
  }

  /** Counts the records that the changes replace as dead, and returns about the bytes of the new ones. */
  #countReplaced(bucket: Bucket, { words }: HashIndex, changed: readonly number[]): number {
    const table = this.#table;
    let addedBytes = 0;
    for (const slot of changed) {
      const place = this.#frozenPlace(words[slot + PLACE]);
      addedBytes += this.#sizeOf(bucket, place);
      const before = this.#frozen.beforeOf(place);
      if (before === 0) continue;
      const { size, pagedBytes } = table.point(bucket, before).record;
      // A deletion may have a slot here, although its writer has counted it as dead.
      bucket.count = Math.max(0, bucket.count - 1);
      bucket.recordBytes = Math.max(0, bucket.recordBytes - size);
      bucket.pagedBytes -= pagedBytes;
      bucket.deadBytes += size + pagedBytes;
    }
    return addedBytes;
  }

  #append(bucket: Bucket, index: HashIndex, changed: readonly number[]): void {
    const table = this.#table;
    const deleted: number[] = [];
    for (const slot of changed) {
      const place = this.#frozenPlace(index.words[slot + PLACE]);
      const isGone = !table.point(bucket, place).exists && !table.keepsDeletions;
      if (!isGone || this.#frozen.beforeOf(place) !== 0) this.#copy(bucket, index, slot, isGone);
      if (isGone) deleted.push(slot);
    }
    this.#endPage(bucket, index);
    for (const slot of deleted.reverse()) this.#setFrozenPlace(index, slot, 0);
    if (bucket.pages.length !== 0) bucket.writeList(this.#writer);
  }

  /** Gives about `bytesMax` of a bucket's records to a new bucket. Returns whether those were all. */
  #rewriteFront(old: Bucket, bytesMax: number): boolean {
    const table = this.#table;
    const oldIndex = old.index as HashIndex;
    const { words } = oldIndex;
    old.listPage = '';
    let [end, count] = [oldIndex.first, 0];
    for (let bytes = 0, lastHash = -1; end < words.length; end += WORDS_PER_SLOT) {
      if (words[end + PLACE] === 0) continue;
      if (bytes >= bytesMax && words[end] !== lastHash) break;
      const place = bytesMax === Number.POSITIVE_INFINITY ? 0 : this.#frozenPlace(words[end + PLACE]);
      if (place !== 0) bytes += this.#sizeOf(old, place);
      lastHash = words[end];
      count++;
    }
    const isAll = end === words.length;
    const bucket = new Bucket(old.start, isAll ? old.end : words[end], old.due.firstMs);
    const index = new HashIndex(bucket.start, bucket.end, count);
    bucket.index = index;
    bucket.changedIn = old.changedIn;
    bucket.erasedFor = this.#pace.erasure ?? 0;
    const kept: number[] = [];
    for (let slot = oldIndex.first; slot < end; slot += WORDS_PER_SLOT) {
      if (words[slot + PLACE] === 0) continue;
      const place = this.#frozenPlace(words[slot + PLACE]);
      const isStored = place !== 0 && (table.point(old, place).exists || table.keepsDeletions);
      if (isStored) this.#copy(bucket, oldIndex, slot, false);
      else if (table.isUnfrozenChange(words[slot + PLACE])) table.changes.setBefore(words[slot + PLACE], 0);
      else continue;
      kept.push(slot);
    }
    this.#endPage(bucket, oldIndex);
    for (const slot of kept) index.insert(words[slot], words[slot + PLACE], words[slot + USED]);
    if (!isAll) oldIndex.dropBefore(end, count);
    table.directory.replaceFront(old, bucket);
    if (bucket.pages.length !== 0) bucket.writeList(this.#writer);
    else if (index.count === 0) table.directory.dissolve(bucket);
    return isAll;
  }

  #sizeOf(bucket: Bucket, place: number): number {
    const { open, openName, record } = this.#table.point(bucket, place, false);
    return open === undefined ? record.size : keyRecordBytes(openName.length, Math.min(open.bytes, INLINE_BYTES_MAX));
  }

  /** Adds the version that the table points at to a bucket's next page. */
  #copy(bucket: Bucket, index: HashIndex, slot: number, isDead: boolean): void {
    const { open, openName, record, pages } = this.#table;
    const records = this.#records;
    const written = this.#written;
    const at = records.end;
    if (open !== undefined) {
      const page = this.#ownPages.get(open);
      this.#names += appendKeyRecord(records, index.words[slot], openName, open, open.tree?.top, this.#writer, page);
    } else {
      records.appendRange(record.bytes, record.view, record.at, record.size);
      this.#names += record.pageNames;
    }
    this.#slots.push(slot, at);
    pages.work.spent += WORK_COSTS.record;
    written.bytes = records.bytes;
    written.view = records.view;
    written.at = at;
    if (isDead) bucket.deadBytes += written.size;
    else {
      bucket.count++;
      bucket.recordBytes += written.size;
      bucket.pagedBytes += written.pagedBytes;
    }
    if (records.end >= Math.min(PAGE_BYTES_MAX, this.#writer.pageBytesMax / 8)) this.#endPage(bucket, index);
  }

  #endPage(bucket: Bucket, index: HashIndex): void {
    const records = this.#records;
    if (records.end === 0) return;
    const slots = this.#slots;
    const headBytes = CHILD_COUNT_BYTES + this.#names.length;
    const { body } = new PageBodyBuilder().names(this.#names).text(latin1Of(records.bytes, 0, records.end));
    const page = bucket.pages.add(this.#writer.write(body));
    for (let at = 0; at < slots.length; at += 2)
      this.#setFrozenPlace(index, slots[at], storedPlace(page, headBytes + slots[at + 1]));
    records.clear();
    slots.length = 0;
    this.#names = '';
  }

  #setFrozenPlace(index: HashIndex, slot: number, place: number): void {
    const newest = index.words[slot + PLACE];
    if (this.#table.isUnfrozenChange(newest)) this.#table.changes.setBefore(newest, place);
    else if (place === 0) index.remove(slot);
    else index.words[slot + PLACE] = place;
  }
}
