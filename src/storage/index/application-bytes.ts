import { keyPrefixOf, Namespace, type WireApplication } from '@memdb/protocol';
import { DATABASES, databaseAt } from '../../model/database-prefix.js';
import {
  ENTRY_ID_BYTES,
  isEntryKind,
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import { collectionBytes, deletedOrExpiredAtMs, NEVER_EXPIRES } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import type { SegmentTable } from '../log/segment-table.js';
import { verifyRecord } from '../log/verify-record.js';
import type { KeyIndex } from './hash-table.js';

/** About a record's share of the index. */
const INDEX_BYTES = 16;

/** What this node stores of one application, tombstones included. */
export interface ApplicationTally {
  application: WireApplication;
  readonly prefix: Uint8Array;
  readonly byPartition: Float64Array;
  total: number;
  /** The part of that in records without a value. */
  readonly deletedByPartition: Float64Array;
  deleted: number;
}

export interface StoredName {
  readonly namespace: number;
  readonly name: Uint8Array;
}

interface Directory {
  readonly index: KeyIndex;
  readonly segments: SegmentTable;
}

/** Counts the indexed records by application. Those that were there before an application became known are counted in steps. */
export class ApplicationBytes {
  tallies: readonly ApplicationTally[] = [];
  /** What each atomic database adds to its tally. */
  readonly byDatabase: Float64Array = new Float64Array(DATABASES);
  readonly #directory: Directory;
  #ownersOfDatabases: (ApplicationTally | undefined)[] = [];
  #byFirstByte: (ApplicationTally[] | undefined)[] = [];
  #uncountedPartitions = 0;

  constructor(directory: Directory) {
    this.#directory = directory;
  }

  get isCounted(): boolean {
    return this.#uncountedPartitions === 0;
  }

  configure(applications: readonly WireApplication[]): void {
    const { partitions } = this.#directory.index;
    this.#ownersOfDatabases = [];
    this.#byFirstByte = [];
    this.tallies = applications.map((application) => {
      const { name, first, count } = application;
      const known = this.tallies.find(
        ({ application: old }) => old.name === name && old.first === first && old.count === count,
      );
      if (known === undefined) this.recount();
      const prefix = Buffer.from(keyPrefixOf(name));
      const tally = known ?? {
        application,
        prefix,
        byPartition: new Float64Array(partitions),
        total: 0,
        deletedByPartition: new Float64Array(partitions),
        deleted: 0,
      };
      tally.application = application;
      for (let at = 0; at < count; at++) this.#ownersOfDatabases[first + at] = tally;
      this.#byFirstByte[prefix[0]] = [...(this.#byFirstByte[prefix[0]] ?? []), tally];
      return tally;
    });
  }

  recount(): void {
    this.#uncountedPartitions = this.#directory.index.partitions;
  }

  /** Counts further partitions, with about so many slots of the index together. */
  countSome(slots: number): void {
    for (let left = slots; left > 0 && !this.isCounted; ) {
      const partition = --this.#uncountedPartitions;
      left -= this.slotsOf(partition);
      for (const tally of this.tallies) {
        tally.total -= tally.byPartition[partition];
        tally.deleted -= tally.deletedByPartition[partition];
        tally.byPartition[partition] = tally.deletedByPartition[partition] = 0;
      }
      this.#eachRecord(partition, ({ view }, offset) => this.count(partition, view, offset, 1));
    }
  }

  slotsOf(partition: number): number {
    return this.#directory.index.slotsOf(partition);
  }

  /** The owner of a counter, or of a key as it is stored. Hot path. */
  ownerOf(isCounter: boolean, view: DataView, start: number, length: number): ApplicationTally | undefined {
    if (this.tallies.length === 0) return undefined;
    const candidates = this.#byFirstByte[view.getUint8(start)];
    if (candidates === undefined)
      return isCounter ? undefined : this.#ownersOfDatabases[databaseAt(view, start, length)];
    for (const tally of candidates) {
      const { prefix } = tally;
      let same = 1;
      while (same < prefix.length && same < length && prefix[same] === view.getUint8(start + same)) same++;
      if (same === prefix.length) return tally;
    }
    return undefined;
  }

  /** For a record that has entered the index (+1) or left it (-1). A version leaves before the next enters. Hot path. */
  count(partition: number, view: DataView, offset: number, delta: number): void {
    const tally = this.tallies.length === 0 ? undefined : this.#ownerOfRecord(view, offset);
    if (tally === undefined) return;
    const database = databaseAt(view, offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset));
    const recordBytes = database === 0 ? paddedRecordBytes(lengthOf(recordKindLength(view, offset))) : 0;
    const bytes = delta * (INDEX_BYTES + Math.max(recordBytes, collectionBytes(view, offset)));
    if (database !== 0) this.byDatabase[database] = Math.max(0, bytes);
    tally.byPartition[partition] += bytes;
    tally.total += bytes;
    if (deletedOrExpiredAtMs(kindOf(recordKindLength(view, offset)), view, offset) !== 0) return;
    tally.deletedByPartition[partition] += bytes;
    tally.deleted += bytes;
  }

  /** The keys and counters of an application in a partition that have a value. A counter is named for each of its records. */
  namesIn(tally: ApplicationTally, partition: number, wallMs: number): StoredName[] {
    const names: StoredName[] = [];
    this.#eachRecord(partition, (segment, offset) => {
      const { bytes, view } = segment;
      if (this.#ownerOfRecord(view, offset) !== tally) return;
      const kind = segment.kindAt(offset);
      const goneMs = deletedOrExpiredAtMs(kind, view, offset);
      if (goneMs !== NEVER_EXPIRES && goneMs <= wallMs) return;
      verifyRecord(segment, offset);
      const start = offset + RECORD_HEADER_BYTES;
      const name = Uint8Array.from(bytes.subarray(start, start + nameLengthOf(kind, view, offset)));
      names.push({ namespace: kind < RecordKind.counterEntry ? Namespace.key : Namespace.counter, name });
    });
    return names;
  }

  #ownerOfRecord(view: DataView, offset: number): ApplicationTally | undefined {
    const kind = kindOf(recordKindLength(view, offset));
    return this.ownerOf(
      kind >= RecordKind.counterEntry,
      view,
      offset + RECORD_HEADER_BYTES,
      nameLengthOf(kind, view, offset),
    );
  }

  #eachRecord(partition: number, visit: (segment: Segment, offset: number) => void): void {
    const { index, segments } = this.#directory;
    index.eachRecord(partition, (_hash, location) => visit(segments.segmentAt(location), segments.offsetAt(location)));
  }
}

function nameLengthOf(kind: number, view: DataView, offset: number): number {
  return recordKeyLength(view, offset) - (isEntryKind(kind) ? ENTRY_ID_BYTES : 0);
}
