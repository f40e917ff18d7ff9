import { viewOf } from '@memdb/protocol';
import {
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  recordKeyLength,
  recordKindLength,
  recordLsnLow,
} from '../../model/record.js';
import { readSegmentHeader, SEGMENT_HEADER_BYTES } from '../../storage/log/segment-header.js';
import { isValidRecordAt } from '../../storage/log/verify-record.js';
import { nextValidRecordOffset } from '../../storage/recovery/bridge-damage.js';
import { type DescribedRecord, describeRecord, isKnownRecord } from '../../storage/recovery/log-inspect.js';

/** A cursor over the records of one segment. It verifies each, and makes no object for it. Hot path. */
export class SegmentRecords {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** The current record's position among the others, from 0. */
  ordinal = -1;
  offset = 0;
  kind = 0;
  /** Where the current record ends, with its padding. */
  end: number = SEGMENT_HEADER_BYTES;
  readonly #generation: number;
  readonly #skipsDamage: boolean;
  readonly #firstLsn: number;

  /** `earlierLsn` is one from just before the segment, which stands in for a damaged header. */
  constructor(bytes: Uint8Array, generation: number, skipsDamage: boolean, earlierLsn: number) {
    // The parts of a plain array are cheaper than those of a Buffer.
    this.bytes = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
    this.view = viewOf(bytes);
    this.#generation = generation;
    this.#skipsDamage = skipsDamage;
    const header = bytes.length < SEGMENT_HEADER_BYTES ? undefined : readSegmentHeader(this.view);
    this.#firstLsn = typeof header === 'object' ? header.firstLsn : earlierLsn;
    if (typeof header !== 'object' && !skipsDamage) this.end = 0;
  }

  /** Goes to the next record. False at the end, at a record that this release does not know, and at damage that is not skipped. */
  next(): boolean {
    const { view, bytes, end } = this;
    let at: number | undefined = end;
    if (!isValidRecordAt(view, end, bytes.length, this.#generation, end))
      at = this.#skipsDamage ? nextValidRecordOffset(view, end, bytes.length, this.#generation) : undefined;
    if (at === undefined || !isKnownRecord(view, at)) return false;
    const kindLength = recordKindLength(view, at);
    this.ordinal++;
    this.offset = at;
    this.kind = kindOf(kindLength);
    this.end = at + paddedRecordBytes(lengthOf(kindLength));
    return true;
  }

  get lsn(): number {
    return this.#firstLsn + ((recordLsnLow(this.view, this.offset) - this.#firstLsn) >>> 0);
  }

  get keyStart(): number {
    return this.offset + RECORD_HEADER_BYTES;
  }

  get keyLength(): number {
    return recordKeyLength(this.view, this.offset);
  }

  describe(): DescribedRecord {
    return describeRecord(this.bytes, this.view, this.offset, this.lsn);
  }
}
