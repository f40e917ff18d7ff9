import { copyBytes, viewOf } from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { contentHash, copyAndHash } from '../model/content-hash.js';
import { PAGE_KEY_BYTES, PAGE_NAME_BYTES, type Page, writeLatin1 } from '../model/page.js';
import {
  expiryBytes,
  paddedRecordBytes,
  paxosRecordKindOf,
  RECORD_HEADER_BYTES,
  RecordFlag,
  RecordKind,
  recordSalt,
  writeExpiry,
  writeRecordHeader,
} from '../model/record.js';
import type { Span } from '../model/span.js';
import type { FoundRecord } from './index/found-record.js';
import type { KeyDirectory } from './index/key-directory.js';
import type { ActiveLog } from './log/active-log.js';
import type { Appended } from './log/options.js';

const NO_BYTES = new Uint8Array(0);
/** A record's checksum covers what follows its LSN and the checksum itself. */
const HASHED_FROM = 8;

/** Writes this node's new records at the end of the log, and indexes them. All of it is hot. */
export class RecordAppender {
  /** Location of the record that was appended last. */
  readonly appended: Appended;
  readonly #log: ActiveLog;
  readonly #directory: KeyDirectory;
  readonly #found: FoundRecord;
  /**
   * Source buffer of the last appended key. Its `DataView` is cached, like the value's, since callers reuse a few
   * buffers.
   */
  #keyBytes: Uint8Array = NO_BYTES;
  #keyView: DataView = viewOf(NO_BYTES);
  #valueBytes: Uint8Array = NO_BYTES;
  #valueView: DataView = viewOf(NO_BYTES);

  constructor(log: ActiveLog, directory: KeyDirectory, found: FoundRecord) {
    this.#log = log;
    this.#directory = directory;
    this.#found = found;
    this.appended = { segment: log.active, offset: 0, bytes: 0 };
  }

  /**
   * Appends a record with the stamp (`counter`, `node`), copying key and value, and returns its LSN. `expiresAtMs` is
   * the value's expiry in Unix milliseconds, or 0 for none. The index is updated if the stamp is the key's newest.
   * Call `Store.admission` first: this throws `StorageError` `full` when the log has no space.
   */
  append(
    kind: number,
    counter: number,
    node: number,
    hash: number,
    bytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    valueBytes: Uint8Array,
    valueStart: number,
    valueLength: number,
    expiresAtMs: number,
  ): number {
    if (bytes !== this.#keyBytes) {
      this.#keyBytes = bytes;
      this.#keyView = viewOf(bytes);
    }
    if (valueBytes !== this.#valueBytes) {
      this.#valueBytes = valueBytes;
      this.#valueView = viewOf(valueBytes);
    }
    const offset = this.#beginVersion(kind, counter, node, keyLength, valueLength, expiresAtMs);
    const { segment } = this.appended;
    const valueAt = this.#writeKey(bytes, this.#keyView, keyStart, keyLength, expiresAtMs);
    copyBytes(segment.bytes, segment.view, valueAt, valueBytes, this.#valueView, valueStart, valueLength);
    const lsn = this.#seal(this.#contentHash());
    if (kind === RecordKind.meta) this.#directory.metas.indexRecord(segment, offset, lsn);
    else this.#directory.indexIfNewest(segment, offset, hash);
    return lsn;
  }

  /**
   * A faster `append` of a value or tombstone for the key of the last `lookup`. The stamp must be above the one found,
   * and key and value come from one buffer. Nearly every write takes it.
   */
  appendForLookedUpKey(
    kind: number,
    counter: number,
    node: number,
    hash: number,
    bytes: Uint8Array,
    view: DataView,
    keyStart: number,
    keyLength: number,
    valueStart: number,
    valueLength: number,
    expiresAtMs: number,
  ): number {
    if (counter <= this.#found.counter) throw new Error(`stamp ${counter} is not above ${this.#found.counter}`);
    const offset = this.#beginVersion(kind, counter, node, keyLength, valueLength, expiresAtMs);
    const { segment, bytes: size } = this.appended;
    let content: number;
    if (expiresAtMs === 0 && valueStart === keyStart + keyLength)
      content = copyAndHash(segment.view, offset + HASHED_FROM, view, keyStart, keyLength + valueLength);
    else {
      const valueAt = this.#writeKey(bytes, view, keyStart, keyLength, expiresAtMs);
      copyBytes(segment.bytes, segment.view, valueAt, bytes, view, valueStart, valueLength);
      content = this.#contentHash();
    }
    const lsn = this.#seal(content);
    this.#directory.indexNewerVersionOfFoundKey(segment, offset, size, kind, counter, hash);
    return lsn;
  }

  /**
   * Appends a new Paxos acceptor state for the key that `lookup` was last called with, and returns its LSN. The caller
   * must have checked the Paxos rules, and with `Store.admission` that the log has space.
   */
  appendPaxosState(
    namespace: number,
    hash: number,
    key: Span,
    head: SerialHead,
    operations: Span,
    value: Span,
  ): number {
    const length = RECORD_HEADER_BYTES + key.length + head.bytes + operations.length + value.length;
    const offset = this.#reserve(length);
    const { segment } = this.appended;
    const { bytes, view } = segment;
    const kind = paxosRecordKindOf(namespace);
    writeRecordHeader(view, offset, kind, length, key.length, head.acceptedCounter, head.acceptedNode, 0);
    const operationsAt = head.write(view, key.copyTo(bytes, view, offset + RECORD_HEADER_BYTES));
    value.copyTo(bytes, view, operations.copyTo(bytes, view, operationsAt));
    const lsn = this.#seal(this.#contentHash());
    this.#directory.indexAtFoundSlot(segment, offset, hash);
    return lsn;
  }

  /** Appends a page of the collection whose key has this hash, and returns its LSN. */
  appendPage(hash: number, { name, body }: Page): number {
    const length = RECORD_HEADER_BYTES + PAGE_KEY_BYTES + body.length;
    const offset = this.#reserve(length);
    const { segment } = this.appended;
    const { bytes, view } = segment;
    const keyAt = offset + RECORD_HEADER_BYTES;
    writeLatin1(bytes, keyAt, name);
    view.setUint32(keyAt + PAGE_NAME_BYTES, hash, true);
    writeLatin1(bytes, keyAt + PAGE_KEY_BYTES, body);
    writeRecordHeader(view, offset, RecordKind.page, length, PAGE_KEY_BYTES, 0, view.getUint16(keyAt, true), 0);
    const lsn = this.#seal(this.#contentHash());
    this.#directory.pages.add(segment, offset);
    return lsn;
  }

  /** Points `appended` at room for a record of `length` bytes, and returns its offset. */
  #reserve(length: number): number {
    const size = paddedRecordBytes(length);
    const offset = this.#log.reserveRecordSpace(size);
    const { appended } = this;
    const segment = this.#log.active;
    appended.segment = segment;
    appended.offset = offset;
    appended.bytes = size;
    // Zeroes the padding. The record overwrites the rest of this word.
    segment.view.setUint32(offset + size - 4, 0, true);
    return offset;
  }

  /** Reserves a record with a key, an optional expiry and a value, and writes its header. */
  #beginVersion(
    kind: number,
    counter: number,
    node: number,
    keyLength: number,
    valueLength: number,
    expiresAtMs: number,
  ): number {
    const expiry = expiryBytes(expiresAtMs);
    const length = RECORD_HEADER_BYTES + keyLength + expiry + valueLength;
    const offset = this.#reserve(length);
    const flags = expiry === 0 ? 0 : RecordFlag.expires;
    writeRecordHeader(this.appended.segment.view, offset, kind, length, keyLength, counter, node, flags);
    return offset;
  }

  /** Writes the key and the expiry, and returns where the value belongs. */
  #writeKey(bytes: Uint8Array, view: DataView, keyStart: number, keyLength: number, expiresAtMs: number): number {
    const { segment, offset } = this.appended;
    const keyAt = offset + RECORD_HEADER_BYTES;
    copyBytes(segment.bytes, segment.view, keyAt, bytes, view, keyStart, keyLength);
    if (expiresAtMs !== 0) writeExpiry(segment.view, keyAt + keyLength, expiresAtMs);
    return keyAt + keyLength + expiryBytes(expiresAtMs);
  }

  #contentHash(): number {
    const { segment, offset, bytes } = this.appended;
    return contentHash(segment.view, offset + HASHED_FROM, offset + bytes);
  }

  /** Gives the reserved record its checksum and its LSN, which it returns. */
  #seal(content: number): number {
    const { segment, offset, bytes } = this.appended;
    const lsnLow = (this.#log.lastLsn + 1) >>> 0;
    segment.view.setUint32(offset, lsnLow, true);
    segment.view.setInt32(offset + 4, (content + recordSalt(segment.generation, offset, lsnLow)) | 0, true);
    return this.#log.advancePastRecord(bytes);
  }
}
