import { APPLIED_OPERATION_BYTES, SerialContent } from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import {
  expiryBytes,
  isPaxosRecordKind,
  kindOf,
  lengthOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordExpiresAtMs,
  recordKindLength,
  recordLsnLow,
  recordNode,
} from '../../model/record.js';
import { readSerialHead } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { Watermarks } from './watermarks.js';

const RARELY_VERIFIED_BYTES: number = 128 * 1024;

/** The result of `Store.lookup`. The object is reused, so read it before the next lookup. */
export class FoundRecord {
  /**
   * Memory of the log segment that holds the record. Valid only in this event-loop turn, since segments are recycled.
   */
  bytes: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(new ArrayBuffer(0));
  segment: Segment | undefined;
  offset = 0;
  kind = 0;
  /**
   * Whether the key is serial (managed by Paxos). If so, the other fields describe the value inside its Paxos state.
   */
  serial = false;
  /** For a serial (Paxos-managed) key, the decoded header of its acceptor state. */
  readonly head: SerialHead = new SerialHead();
  operationsStart = 0;
  keyStart = 0;
  keyLength = 0;
  valueStart = 0;
  valueLength = 0;
  /** Expiry in Unix milliseconds; 0 if the value never expires. */
  expiresAtMs = 0;
  /**
   * Lamport counter of the found version. If the key is absent, that of its partition's purge watermark (the stamp up
   * to which tombstones are erased).
   */
  counter = 0;
  node = 0;
  lsn = 0;
  /** Whether the record is durable, so that a reply may reveal it. */
  durable = false;
  readonly #verifiedLsns: Set<number> = new Set();
  #verifiedUntilMs = 0;

  /** Throws if the record's checksum does not match. Call before any of it leaves this node. Hot path. */
  verify(): void {
    if (this.segment !== undefined) verifyRecord(this.segment, this.offset);
  }

  /** Like `verify`, before only a small part leaves. A long record that is asked again and again is checked once a second. */
  verifyForPart(nowMs: number): void {
    if (nowMs >= this.#verifiedUntilMs) {
      this.#verifiedLsns.clear();
      this.#verifiedUntilMs = nowMs + 1000;
    }
    if (this.#verifiedLsns.has(this.lsn)) return;
    this.verify();
    if (this.valueLength >= RARELY_VERIFIED_BYTES) this.#verifiedLsns.add(this.lsn);
  }

  /**
   * Records that the lookup found nothing. The key then counts as deleted at its partition's purge watermark. Hot path.
   */
  setNotFound(watermarks: Watermarks, partition: number): false {
    this.serial = false;
    this.counter = watermarks.counters[partition];
    this.node = watermarks.nodes[partition];
    return false;
  }

  /** Fills this object's fields from the record at `offset`, except `durable`, which the caller sets. Hot path. */
  read(segment: Segment, offset: number, keyLength: number): void {
    const { view } = segment;
    const kindLength = recordKindLength(view, offset);
    this.bytes = segment.bytes;
    this.view = view;
    this.segment = segment;
    this.offset = offset;
    this.kind = kindOf(kindLength);
    this.serial = false;
    this.keyStart = offset + RECORD_HEADER_BYTES;
    this.keyLength = keyLength;
    const expiresAtMs = recordExpiresAtMs(view, offset);
    const valueAt = RECORD_HEADER_BYTES + keyLength + expiryBytes(expiresAtMs);
    this.valueStart = offset + valueAt;
    this.valueLength = lengthOf(kindLength) - valueAt;
    this.expiresAtMs = expiresAtMs;
    this.counter = recordCounter(view, offset);
    this.node = recordNode(view, offset);
    this.lsn = segment.lsnOf(recordLsnLow(view, offset));
    if (isPaxosRecordKind(this.kind)) this.#readPaxosState(view, offset);
  }

  /**
   * Sets kind, value and stamp from the Paxos state in the record. A state without a value is reported as a tombstone.
   */
  #readPaxosState(view: DataView, offset: number): void {
    const { head } = this;
    this.serial = true;
    const end = this.valueStart + this.valueLength;
    this.operationsStart = readSerialHead(head, view, offset);
    this.kind = head.content === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
    this.valueStart = Math.min(end, this.operationsStart + head.operations * APPLIED_OPERATION_BYTES);
    this.valueLength = end - this.valueStart;
    this.expiresAtMs = head.expiresAtMs;
    this.counter = head.stampCounter;
    this.node = head.stampNode;
  }
}
