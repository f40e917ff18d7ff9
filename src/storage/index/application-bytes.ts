import { Namespace, viewOf, type WireApplication } from '@memdb/protocol';
import { APPLICATION_NAME_BYTES_MAX } from '@memdb/protocol/internal';
import { DATABASES, databaseAt } from '../../model/database-prefix.js';
import {
  ENTRY_ID_BYTES,
  isEntryKind,
  isPaxosRecordKind,
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordEnd,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import { forgettableBytes, pagedReplyBytes } from '../../model/retry-bytes.js';
import {
  collectionBytes,
  collectionRootOffset,
  deletedOrExpiredAtMs,
  hasPlainValue,
  holdsSpace,
  NEVER_EXPIRES,
} from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import type { SegmentTable } from '../log/segment-table.js';
import { verifyRecord } from '../log/verify-record.js';
import { ApplicationTally } from './application-tally.js';
import type { KeyIndex } from './hash-table.js';

/** About a record's share of the index. */
const INDEX_BYTES = 16;

const COLON = 0x3a;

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
  /** Whether any application needs this relief now (docs/design/applications.md#relief). */
  isAnyHalfFull = false;
  needsForgetting = false;
  needsPurges = false;
  /** Whether tombstones stay for now, as while a member is away. */
  isPurgeBlocked = false;
  /** What the keys of each atomic database add to its tally. */
  readonly byDatabase: Float64Array = new Float64Array(DATABASES);
  readonly #directory: Directory;
  #ownersOfDatabases: (ApplicationTally | undefined)[] = [];
  /** 1 for each byte with which a name begins. */
  readonly #firstBytes: Uint8Array = new Uint8Array(256);
  readonly #byHashOfName: Map<number, ApplicationTally[]> = new Map();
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
    this.#firstBytes.fill(0);
    this.#byHashOfName.clear();
    this.tallies = applications.map((application) => {
      const { name, first, count } = application;
      const known = this.tallies.find(
        ({ application: old }) => old.name === name && old.first === first && old.count === count,
      );
      if (known === undefined) this.recount();
      const tally = known ?? new ApplicationTally(application, partitions);
      const wasSpared = tally.isSpared;
      tally.application = application;
      if (wasSpared && !tally.isSpared) this.#directory.index.reconsiderEvictions();
      for (let at = 0; at < count; at++) this.#ownersOfDatabases[first + at] = tally;
      const { prefix } = tally;
      const hash = hashOfName(viewOf(prefix), 0, prefix.length);
      this.#firstBytes[prefix[0]] = 1;
      this.#byHashOfName.set(hash, [...(this.#byHashOfName.get(hash) ?? []), tally]);
      return tally;
    });
    for (const database of this.byDatabase.keys())
      if (this.#ownersOfDatabases[database] === undefined) this.byDatabase[database] = 0;
  }

  recount(): void {
    this.#uncountedPartitions = this.#directory.index.partitions;
  }

  /** Counts further partitions, with about so many slots of the index together. */
  countSome(slots: number): void {
    for (let left = slots; left > 0 && !this.isCounted;) {
      const partition = --this.#uncountedPartitions;
      left -= this.slotsOf(partition);
      for (const tally of this.tallies) tally.clear(partition);
      this.#eachRecord(partition, ({ view }, offset) => this.count(partition, view, offset, 1));
    }
  }

  slotsOf(partition: number): number {
    return this.#directory.index.slotsOf(partition);
  }

  ownerOfDatabase(database: number): ApplicationTally | undefined {
    return this.#ownersOfDatabases[database];
  }

  /** The owner of a counter, or of a key as it is stored. Hot path. */
  ownerOf(isCounter: boolean, view: DataView, start: number, length: number): ApplicationTally | undefined {
    if (this.tallies.length === 0) return undefined;
    if (this.#firstBytes[view.getUint8(start)] === 0)
      return isCounter ? undefined : this.#ownersOfDatabases[databaseAt(view, start, length)];
    const candidates = this.#byHashOfName.get(hashOfName(view, start, length));
    if (candidates === undefined) return undefined;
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
    const tally = this.ownerOfRecord(view, offset);
    if (tally === undefined) return;
    const kind = kindOf(recordKindLength(view, offset));
    const database = databaseAt(view, offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset));
    const forgettable = isPaxosRecordKind(kind) ? forgettableBytes(view, offset) : 0;
    const keyBytes = INDEX_BYTES + (database === 0 ? leaderlessBytes(view, offset) : collectionBytes(view, offset));
    const bytes = delta * (keyBytes + (database === 0 ? 0 : forgettable));
    if (database !== 0) this.byDatabase[database] = delta === 1 ? keyBytes : 0;
    tally.changes++;
    tally.add(partition, bytes);
    if (forgettable !== 0) tally.forgettable.add(partition, delta * forgettable);
    const goneMs = deletedOrExpiredAtMs(kind, view, offset);
    if (goneMs === 0) tally.deleted.add(partition, bytes);
    else if (hasPlainValue(kind, view, offset)) tally.plainKeys.add(partition, delta);
    else if (kind === RecordKind.serial && database === 0 && !holdsSpace(view, offset))
      tally.serialKeys.add(partition, delta);
    else if (kind >= RecordKind.counterEntry && goneMs !== NEVER_EXPIRES) tally.expiringCounters.add(partition, bytes);
  }

  /** How many keys with a value the eviction of the node must leave alone. */
  sparedKeys(includesSerial: boolean): number {
    let keys = 0;
    for (const { isSpared, plainKeys, serialKeys } of this.tallies)
      if (isSpared) keys += plainKeys.total + (includesSerial ? serialKeys.total : 0);
    return keys;
  }

  /** The keys and counters of an application in a partition that have a value. A counter is named for each of its records. */
  namesIn(tally: ApplicationTally, partition: number, wallMs: number): StoredName[] {
    const names: StoredName[] = [];
    this.#eachRecord(partition, (segment, offset) => {
      const { bytes, view } = segment;
      if (this.ownerOfRecord(view, offset) !== tally) return;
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

  /** Hot path. */
  ownerOfRecord(view: DataView, offset: number): ApplicationTally | undefined {
    if (this.tallies.length === 0) return undefined;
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

/** The record, and the pages of a collection. The elements that lie in its root are a part of both figures, and count once. */
function leaderlessBytes(view: DataView, offset: number): number {
  const recordBytes = paddedRecordBytes(lengthOf(recordKindLength(view, offset)));
  const root = collectionRootOffset(view, offset);
  if (root === 0) return recordBytes;
  const rootBytes = recordEnd(view, offset) - root;
  return recordBytes + Math.max(0, collectionBytes(view, offset) - rootBytes) + pagedReplyBytes(view, offset);
}

/** A hash of what stands before the first colon, as far as a name can reach. It is a small integer. Hot path. */
function hashOfName(view: DataView, start: number, length: number): number {
  let hash = 0;
  for (let at = start, end = start + Math.min(length, APPLICATION_NAME_BYTES_MAX); at < end; at++) {
    const byte = view.getUint8(at);
    if (byte === COLON) break;
    hash = (Math.imul(hash, 131) + byte) & 0x3fffffff;
  }
  return hash;
}
