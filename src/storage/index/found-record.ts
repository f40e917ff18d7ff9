import { APPLIED_OPERATION_BYTES, SerialContent } from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import {
  expiryBytes,
  isConsensus,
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
import { readHead } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { Watermarks } from './watermarks.js';

/** The result of `Store.lookup`. The object is reused, so read it before the next lookup. */
export class FoundRecord {
  /** Memory of the segment; valid until the next turn (segments are recycled). */
  bytes: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(new ArrayBuffer(0));
  segment: Segment | undefined;
  offset = 0;
  kind = 0;
  /** The key is serial. The other fields then describe its content as if it were a plain version. */
  serial = false;
  /** The state of a serial key, and the offset of its list of recently applied operations. */
  readonly head: SerialHead = new SerialHead();
  operationsStart = 0;
  keyStart = 0;
  keyLength = 0;
  valueStart = 0;
  valueLength = 0;
  /** Expiry in Unix milliseconds; 0 if the value never expires. */
  expiresAtMs = 0;
  /** The version's stamp; after a miss, the partition's purge watermark. */
  counter = 0;
  node = 0;
  lsn = 0;
  /** Whether the record is durable, so that a reply may reveal it. */
  durable = false;

  /** Throws if the record's checksum does not match. Call before any of it leaves this node. Hot path. */
  verify(): void {
    if (this.segment !== undefined) verifyRecord(this.segment, this.offset);
  }

  /** Describes an absent key, whose stamp is the purge watermark of its partition. Hot path. */
  miss(watermarks: Watermarks, partition: number): false {
    this.serial = false;
    this.counter = watermarks.counters[partition];
    this.node = watermarks.nodes[partition];
    return false;
  }

  /** Describes the record at `offset`. The caller sets `durable`. Hot path. */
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
    if (isConsensus(this.kind)) this.#readSerial(view, offset);
  }

  /** Replaces kind, value and stamp by those of the serial state's content. A state without a value is a tombstone. */
  #readSerial(view: DataView, offset: number): void {
    const { head } = this;
    this.serial = true;
    const end = this.valueStart + this.valueLength;
    this.operationsStart = readHead(head, view, offset);
    this.kind = head.content === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
    this.valueStart = Math.min(end, this.operationsStart + head.operations * APPLIED_OPERATION_BYTES);
    this.valueLength = end - this.valueStart;
    this.expiresAtMs = head.expiresAtMs;
    this.counter = head.stampCounter;
    this.node = head.stampNode;
  }
}
