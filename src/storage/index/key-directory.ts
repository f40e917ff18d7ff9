import { compareStamps, partitionOfHash } from '@memdb/protocol';
import { recordHash } from '../../model/counter-entry.js';
import { isRecordErasableBy, isRecordPurgedBy } from '../../model/purge-rules.js';
import {
  isEntryKind,
  isPaxosRecordKind,
  isReplicatedKind,
  kindOf,
  lengthOf,
  namespaceOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../../model/record.js';
import {
  collectionRootOffset,
  deletedOrExpiredAtMs,
  expiryOfString,
  hasPlainValue,
  NEVER_EXPIRES,
  NO_STRING,
  readPaxosHeaderIntoScratch,
  recordHasValue,
} from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import type { SegmentTable } from '../log/segment-table.js';
import { headerIsPlausible, verifyRecord } from '../log/verify-record.js';
import { ApplicationBytes } from './application-bytes.js';
import { ChangedLocks } from './changed-locks.js';
import { CounterRemovals } from './counter-removals.js';
import { ForgettableStates } from './forgettable-states.js';
import { KeyIndex } from './hash-table.js';
import { DatabaseKeyCounts } from './key-census.js';
import { MetaRecords } from './meta-records.js';
import { Pages } from './pages.js';
import { PartitionDigests } from './partition-digests.js';
import type { Placement } from './placement.js';
import { SERIAL_PURGES_META, type StoredWatermark, Watermarks } from './watermarks.js';

/** How a record compares with the version that the index holds. */
export const VersionVerdict = { newest: 0, duplicate: 1, superseded: 2 } as const;

/**
 * What compaction does with a record. `drop`: it is superseded. `move`: it is live, and is copied. `carry`: it is a
 * purged deletion, copied only because it must still hide older versions in the log
 * (docs/design/replication.md#purged-tombstones-stay-in-the-log).
 */
export const CompactionFate = { drop: 0, move: 1, carry: 2 } as const;

/** Hears of the records that enter and leave the index. It must not look a key up. Hot path. */
export interface KeyListener {
  /** The key had no record. */
  onAdded(segment: Segment, offset: number): void;
  onReplaced(segment: Segment, offset: number, held: Segment, heldOffset: number): void;
  onErased(segment: Segment, offset: number, hash: number): void;
  /** The index has been emptied. */
  clear(): void;
}

/**
 * Tracks the newest record of each key and meta name, and counts the live bytes of each segment, for compaction. Among
 * plain versions the stamp decides, in whatever order they were appended. An acceptor's state replaces what came
 * before.
 */
export class KeyDirectory {
  readonly segments: SegmentTable;
  readonly index: KeyIndex;
  readonly pages: Pages;
  readonly metas: MetaRecords = new MetaRecords();
  /** Digests of the index, for anti-entropy. */
  readonly versions: PartitionDigests = new PartitionDigests();
  readonly watermarks: Watermarks = new Watermarks();
  readonly census: DatabaseKeyCounts = new DatabaseKeyCounts(this);
  readonly removals: CounterRemovals = new CounterRemovals(this);
  readonly applications: ApplicationBytes = new ApplicationBytes(this);
  readonly forgettable: ForgettableStates;
  readonly changedLocks: ChangedLocks = new ChangedLocks();
  /** For each partition, the LSN up to which its records were discarded by dropping it; 0 if it was never dropped. */
  dropped: Float64Array = new Float64Array(0);
  /** Hears of a value with an expiry, past or not, that is purged or gives way to a record without that expiry. Hot path. */
  onExpiringValueGone: (partition: number, expiresAtMs: number, view: DataView, offset: number) => void = () => {};
  /** Undefined until a range has asked for names in order. */
  listener: KeyListener | undefined = undefined;
  /** The memory of the trees of those names, also in atomic databases. */
  nameTreeBytes = 0;
  hashSeed: number;
  keys = 0;
  tombstones = 0;
  /** Number of serial (Paxos-managed) keys in the index, including the deleted ones that `serialTombstones` counts. */
  serialKeys = 0;
  serialTombstones = 0;
  /** Number of serial keys whose value only plain writes have made. */
  serialPlainValues = 0;
  /** Number of counter entries and removals, and of counter registers (the Paxos state of a counter). */
  entries = 0;
  registers = 0;
  /** The highest Lamport counter of any stamp or ballot that was indexed. */
  highestLamportCounter = 0;
  longestRecordBytes = 0;
  /**
   * Lamport counter of the local version, after `compareWithIndexedVersion` has found an incoming record not to be
   * newer. `heldNode` completes the stamp, and `heldSerial` says whether the key is managed by Paxos.
   */
  heldCounter = 0;
  heldNode = 0;
  heldSerial = false;
  /**
   * Log location of the local record that `compareWithIndexedVersion` last compared against; 0 if the key had none and
   * the purge watermark rejected the incoming record.
   */
  #comparedLocation = 0;
  /**
   * Location of the local record whose checksum was last verified, so that one batch from a peer does not verify it
   * repeatedly.
   */
  #verified = 0;

  constructor(segments: SegmentTable, placement: Placement) {
    this.segments = segments;
    this.index = new KeyIndex(segments, placement.partitions);
    this.pages = new Pages(segments);
    this.forgettable = new ForgettableStates(this);
    this.hashSeed = placement.hashSeed;
    this.#resetPartitionState(placement.partitions);
  }

  /** Whether the index is empty. */
  get isEmpty(): boolean {
    return this.keys + this.tombstones + this.entries + this.registers === 0;
  }

  usesPlacement(placement: Placement): boolean {
    return this.index.partitions === placement.partitions && this.hashSeed === placement.hashSeed;
  }

  /** Sets the partition count and hash seed, and clears the index. If it had keys, the caller must rebuild it. */
  resetForPlacement(placement: Placement): void {
    // An empty index with the same number of partitions can stay, which saves 40 ms at start-up.
    if (!this.isEmpty || this.index.partitions !== placement.partitions) this.index.reset(placement.partitions);
    this.hashSeed = placement.hashSeed;
    this.#resetPartitionState(placement.partitions);
  }

  #resetPartitionState(partitions: number): void {
    this.versions.reset(partitions);
    this.watermarks.reset(partitions);
    this.census.reset();
    this.listener?.clear();
    this.forgettable.reset(partitions);
    this.dropped = new Float64Array(partitions);
    this.keys = 0;
    this.tombstones = 0;
    this.serialKeys = 0;
    this.serialTombstones = 0;
    this.serialPlainValues = 0;
    this.entries = 0;
    this.registers = 0;
  }

  /**
   * Enters the version or counter entry at `offset` into the index if it is the newest. Returns a `VersionVerdict`. Hot
   * path.
   */
  indexIfNewest(segment: Segment, offset: number, hash: number): number {
    const { view } = segment;
    let verdict = this.compareWithIndexedVersion(view, offset, hash);
    if (isPaxosRecordKind(kindOf(recordKindLength(view, offset)))) verdict = VersionVerdict.newest;
    else if (verdict !== VersionVerdict.newest && this.heldSerial && this.metas.lsnOf(SERIAL_PURGES_META) !== 0) {
      verdict = VersionVerdict.newest;
    }
    if (verdict === VersionVerdict.newest) this.indexAtFoundSlot(segment, offset, hash);
    else this.#noteSupersededOnArrival(segment, offset);
    return verdict;
  }

  /**
   * Indexes the record at `offset` without comparing stamps, replacing its key's current record if there is one. The
   * key must be the one last looked up. Hot path.
   */
  indexAtFoundSlot(segment: Segment, offset: number, hash: number): void {
    const { view } = segment;
    const kindLength = recordKindLength(view, offset);
    const kind = kindOf(kindLength);
    // After a restart the node's clock must be above every ballot that it promised.
    const promised = isPaxosRecordKind(kind) ? readPaxosHeaderIntoScratch(view, offset).promisedCounter : 0;
    const counter = Math.max(promised, recordCounter(view, offset));
    this.indexNewerVersionOfFoundKey(segment, offset, paddedRecordBytes(lengthOf(kindLength)), kind, counter, hash);
    if (kind === RecordKind.counterRemoval) this.removals.onIndexed(hash, view, offset);
  }

  /** Like `indexAtFoundSlot`, for a caller that knows the record's size, kind and highest counter. Hot path. */
  indexNewerVersionOfFoundKey(
    segment: Segment,
    offset: number,
    bytes: number,
    kind: number,
    counter: number,
    hash: number,
  ): void {
    const { index, versions, segments } = this;
    const { view } = segment;
    if (counter > this.highestLamportCounter) this.highestLamportCounter = counter;
    if (bytes > this.longestRecordBytes) this.longestRecordBytes = bytes;
    const partition = index.foundPartition;
    const held = index.lastFoundLocation(hash);
    if (held === 0) {
      index.insertAtFoundSlot(segments.locationOf(segment, offset));
      this.#accountAddedRecord(partition, hash, kind, view, offset, view, 0);
      this.listener?.onAdded(segment, offset);
    } else {
      const heldSegment = segments.segmentAt(held);
      const heldOffset = segments.offsetAt(held);
      const heldView = heldSegment.view;
      const heldKindLength = recordKindLength(heldView, heldOffset);
      index.replaceAtFoundSlot(segments.locationOf(segment, offset));
      index.markRecentlyWritten(kind !== RecordKind.tombstone);
      this.listener?.onReplaced(segment, offset, heldSegment, heldOffset);
      const expiresAtMs = kindOf(heldKindLength) === kind ? expiryOfString(kind, view, offset) : NO_STRING;
      const heldMs = expiresAtMs === NO_STRING ? NO_STRING : expiryOfString(kind, heldView, heldOffset);
      if (heldMs !== NO_STRING && (heldMs === 0) === (expiresAtMs === 0)) {
        const heldBytes = paddedRecordBytes(lengthOf(heldKindLength));
        versions.replace(partition, hash, kind, heldView, heldOffset, view, offset, expiresAtMs);
        this.applications.count(partition, heldView, heldOffset, -1);
        this.applications.count(partition, view, offset, 1);
        this.forgettable.note(partition, kind, heldView, heldOffset, -1);
        this.forgettable.note(partition, kind, view, offset, 1);
        if (heldMs !== 0) heldSegment.expiringBytes += heldBytes;
        if (heldMs !== expiresAtMs) this.onExpiringValueGone(partition, heldMs, heldView, heldOffset);
        heldSegment.markDead(heldOffset, heldBytes);
      } else {
        const goneMs = deletedOrExpiredAtMs(kindOf(heldKindLength), heldView, heldOffset);
        if (goneMs > 0 && kind <= RecordKind.serial && goneMs !== deletedOrExpiredAtMs(kind, view, offset))
          this.onExpiringValueGone(partition, goneMs, heldView, heldOffset);
        const heldRoot = this.#accountRemovedRecord(heldSegment, heldOffset, partition, hash);
        this.#accountAddedRecord(partition, hash, kind, view, offset, heldView, heldRoot);
      }
      if (counter <= this.watermarks.highestLamportCounter && this.#isBelowPurgeWatermark(partition, view, offset)) {
        versions.hasLateArrival[partition] = 1;
      }
    }
    segment.markLive(offset, bytes);
    this.changedLocks.note(kind, segment, offset);
  }

  /**
   * Returns the log location of a key's record, or 0. Unlike `KeyIndex.find`, a miss verifies the checksums of records
   * with the same hash, so that a key damaged in memory is never reported as absent to a client or peer.
   */
  locate(hash: number, view: DataView, keyStart: number, keyLength: number, namespace: number): number {
    const location = this.index.find(hash, view, keyStart, keyLength, namespace);
    if (location === 0 && this.index.collision !== 0) this.#verifyRecordsWithHash(hash);
    return location;
  }

  /**
   * Looks up the key of the record at `view[offset]`, and returns a `VersionVerdict`: whether the record is newer than,
   * equal to or older than the indexed version. Hot path.
   */
  compareWithIndexedVersion(view: DataView, offset: number, hash: number): number {
    const kind = kindOf(recordKindLength(view, offset));
    const keyStart = offset + RECORD_HEADER_BYTES;
    const held = this.index.find(hash, view, keyStart, recordKeyLength(view, offset), namespaceOf(kind));
    const partition = this.index.foundPartition;
    if (held === 0 && isEntryKind(kind)) return this.#judgeAbsentEntry(kind, view, offset, hash);
    if (held === 0)
      return this.#isBelowPurgeWatermark(partition, view, offset)
        ? this.#rejectAsBelowPurgeWatermark(partition)
        : VersionVerdict.newest;
    this.#comparedLocation = held;
    return this.#compareVersions(this.segments.segmentAt(held).view, this.segments.offsetAt(held), view, offset);
  }

  #judgeAbsentEntry(kind: number, view: DataView, offset: number, hash: number): number {
    const [keyStart, keyLength] = [offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset)];
    const [counter, expiresAtMs] = [recordCounter(view, offset), recordExpiresAtMs(view, offset)];
    if (this.removals.hasEnded(kind, hash, view, keyStart, keyLength, counter, expiresAtMs))
      return this.#rejectAsBelowPurgeWatermark(partitionOfHash(hash, this.index.partitions));
    // The caller inserts at the slot of the last lookup.
    this.index.find(hash, view, keyStart, keyLength, namespaceOf(kind));
    return VersionVerdict.newest;
  }

  /**
   * Forgets which local record was last verified, since it may have been damaged or moved. Call before each batch of
   * records from a peer.
   */
  forgetLastVerifiedRecord(): void {
    this.#verified = 0;
  }

  /**
   * Verifies the checksum of the local record that made `compareWithIndexedVersion` reject a peer's record, before its
   * stamp is sent back. Skips repeats, because one batch may bring thousands of older versions of one long value.
   */
  verifyComparedRecord(): void {
    const held = this.#comparedLocation;
    if (held === 0 || held === this.#verified) return;
    verifyRecord(this.segments.segmentAt(held), this.segments.offsetAt(held));
    this.#verified = held;
  }

  /**
   * Decides whether compaction drops or copies the record at `offset`. Returns a `CompactionFate`. Hot path: once per
   * record.
   */
  compactionFateOf(segment: Segment, offset: number): number {
    const { view } = segment;
    const kind = kindOf(recordKindLength(view, offset));
    if (kind === RecordKind.meta)
      return this.metas.isLiveRecord(segment, offset) ? CompactionFate.move : CompactionFate.drop;
    if (kind === RecordKind.page) return this.pages.isLive(segment, offset) ? CompactionFate.move : CompactionFate.drop;
    if (!isReplicatedKind(kind)) return CompactionFate.drop;
    const hash = this.keyHashOfRecordAt(segment, offset);
    if (this.index.findSlotPointingTo(hash, this.segments.locationOf(segment, offset))) return CompactionFate.move;
    // The common case, decided without reading the newer version.
    if (deletedOrExpiredAtMs(kind, view, offset) === NEVER_EXPIRES) return CompactionFate.drop;
    const keyStart = offset + RECORD_HEADER_BYTES;
    if (this.index.find(hash, view, keyStart, recordKeyLength(view, offset), namespaceOf(kind)) !== 0)
      return CompactionFate.drop;
    // Recovery discards a dropped partition's records anyway, with all older versions.
    if (segment.lsnAt(offset) <= this.dropped[this.index.foundPartition]) return CompactionFate.drop;
    if (kind === RecordKind.tombstone || kind === RecordKind.counterRemoval) return CompactionFate.carry;
    // A purged expired value or serial state hides older versions too. One that the watermark does not cover is
    // dropped, or recovery would bring it back.
    return isRecordPurgedBy(this.watermarks.of(this.index.foundPartition), view, offset)
      ? CompactionFate.carry
      : CompactionFate.drop;
  }

  /**
   * The exact offset of the live record that begins in the 16-byte block at `unit`; 0 if memory is damaged. An offset
   * counts only if the index points to it, so bytes of a value are never taken for a record. Hot path.
   */
  liveRecordOffsetInBlock(segment: Segment, unit: number): number {
    for (let offset = unit; offset < unit + 16; offset += 4) {
      if (headerIsPlausible(segment, offset) && this.compactionFateOf(segment, offset) === CompactionFate.move)
        return offset;
    }
    return 0;
  }

  /** Points the index, or the meta table, to a record's new location. False if neither pointed to the old one. */
  relocate(from: Segment, fromOffset: number, to: Segment, toOffset: number): boolean {
    const kindLength = recordKindLength(from.view, fromOffset);
    if (kindOf(kindLength) === RecordKind.meta) {
      if (!this.metas.isLiveRecord(from, fromOffset)) return false;
      this.metas.relocate(from, fromOffset, to, toOffset);
    } else if (kindOf(kindLength) === RecordKind.page) {
      if (!this.pages.relocate(from, fromOffset, to, toOffset)) return false;
    } else {
      const location = this.segments.locationOf(from, fromOffset);
      if (!this.index.findSlotPointingTo(this.keyHashOfRecordAt(from, fromOffset), location)) return false;
      this.index.replaceAtFoundSlot(this.segments.locationOf(to, toOffset));
    }
    const bytes = paddedRecordBytes(lengthOf(kindLength));
    from.markDead(fromOffset, bytes);
    to.markLive(toOffset, bytes);
    return true;
  }

  /**
   * Points the index to the compacted copy of a record, whose slot `KeyIndex.findSlotPointingTo` has just found. Hot
   * path.
   */
  relocateFoundRecord(from: Segment, fromOffset: number, to: Segment, toOffset: number, bytes: number): void {
    const { segments } = this;
    this.index.relocateFoundSlot(segments.locationOf(from, fromOffset), segments.locationOf(to, toOffset));
    from.markDead(fromOffset, bytes);
    to.markLive(toOffset, bytes);
  }

  /** Removes the version at `location` from the index. Its record stays in the log until compaction may drop it. */
  erase(hash: number, location: number): void {
    if (!this.index.findSlotPointingTo(hash, location)) return;
    this.index.eraseFoundKey();
    const { segments } = this;
    const [segment, offset] = [segments.segmentAt(location), segments.offsetAt(location)];
    this.listener?.onErased(segment, offset, hash);
    const root = this.#accountRemovedRecord(segment, offset, this.index.foundPartition, hash);
    if (root !== 0) this.pages.removeReferencesOfRoot(segment.view, root);
  }

  /**
   * Raises a partition's purge watermark and erases the versions that it covers, up to the watermark's LSN. Returns
   * their number. The caller writes the watermark's meta record.
   */
  purge(partition: number, watermark: StoredWatermark, onExpired?: (segment: Segment, offset: number) => void): number {
    this.watermarks.raise(partition, watermark);
    this.versions.hasLateArrival[partition] = 0;
    if (this.versions.purgeableKeys[partition] === 0) return 0;
    const { segments } = this;
    const hashes: number[] = [];
    const locations: number[] = [];
    let firstGoneMs = Number.POSITIVE_INFINITY;
    this.index.eachRecord(partition, (hash, location) => {
      const segment = segments.segmentAt(location);
      const { view } = segment;
      const offset = segments.offsetAt(location);
      const goneMs = deletedOrExpiredAtMs(segment.kindAt(offset), view, offset);
      if (goneMs === NEVER_EXPIRES) return;
      if (
        segment.lsnAt(offset) <= watermark.lsn &&
        isRecordErasableBy(watermark, view, offset) &&
        !this.removals.isNeeded(hash, view, offset)
      ) {
        // A flipped bit may make a value look expired.
        verifyRecord(segment, offset);
        if (goneMs !== 0 && segment.kindAt(offset) <= RecordKind.serial)
          this.onExpiringValueGone(partition, goneMs, view, offset);
        if (goneMs !== 0) onExpired?.(segment, offset);
        hashes.push(hash | 0);
        locations.push(location);
        return;
      }
      if (goneMs < firstGoneMs) firstGoneMs = goneMs;
      if (isRecordPurgedBy(watermark, view, offset)) this.versions.hasLateArrival[partition] = 1;
    });
    for (let at = 0; at < hashes.length; at++) this.erase(hashes[at] >>> 0, locations[at]);
    this.versions.firstGoneMs[partition] = firstGoneMs;
    this.index.shrink(partition);
    return hashes.length;
  }

  /**
   * Accounts for a record that was copied into `segment` but is not in the index. If it is a tombstone or expiring
   * value, its size counts as bytes that compaction may have to keep to hide older versions.
   */
  countUnindexedTombstone(segment: Segment, offset: number): void {
    this.#adjustTombstoneBytes(segment, offset, 1);
  }

  /**
   * Subtracts an unindexed tombstone or expiring value from its segment's byte counts when recovery truncates it away.
   * Otherwise the segment's `deadBytes` would be too low.
   */
  uncountUnindexedTombstone(segment: Segment, offset: number): void {
    this.#adjustTombstoneBytes(segment, offset, -1);
  }

  /** Hash of the key, or of the counter, of the record at `offset`. Hot path. */
  keyHashOfRecordAt({ bytes, view }: Pick<Segment, 'bytes' | 'view'>, offset: number): number {
    const keyStart = offset + RECORD_HEADER_BYTES;
    const kind = kindOf(recordKindLength(view, offset));
    return recordHash(kind, bytes, view, keyStart, recordKeyLength(view, offset), this.hashSeed);
  }

  /**
   * Verifies the checksum of every record with this hash, after a lookup matched the hash but not the key. Nearly
   * always that is a hash collision, not damage.
   */
  #verifyRecordsWithHash(hash: number): void {
    const { segments } = this;
    this.index.forEachKeyWithHash(hash, (location) => {
      verifyRecord(segments.segmentAt(location), segments.offsetAt(location));
    });
  }

  #compareVersions(heldView: DataView, heldOffset: number, view: DataView, offset: number): number {
    const kind = kindOf(recordKindLength(view, offset));
    const heldCounter = recordCounter(heldView, heldOffset);
    const heldNode = recordNode(heldView, heldOffset);
    const heldKind = kindOf(recordKindLength(heldView, heldOffset));
    this.heldSerial = isPaxosRecordKind(heldKind);
    if (kind !== heldKind) {
      if (isPaxosRecordKind(kind)) return VersionVerdict.newest;
      if (isPaxosRecordKind(heldKind)) {
        this.heldCounter = heldCounter;
        this.heldNode = heldNode;
        return VersionVerdict.superseded;
      }
    }
    const order = compareStamps(recordCounter(view, offset), recordNode(view, offset), heldCounter, heldNode);
    if (order > 0) return VersionVerdict.newest;
    // An eviction of exactly the value that is held (model/version-order.ts).
    if (order === 0 && kind === RecordKind.tombstone && heldKind === RecordKind.value) return VersionVerdict.newest;
    this.heldCounter = heldCounter;
    this.heldNode = heldNode;
    return order === 0 ? VersionVerdict.duplicate : VersionVerdict.superseded;
  }

  /**
   * Returns `VersionVerdict.superseded` for an incoming version at or below the purge watermark, whose key is absent
   * here. Such a key counts as deleted at the watermark.
   */
  #rejectAsBelowPurgeWatermark(partition: number): number {
    this.heldCounter = this.watermarks.counters[partition];
    this.heldNode = this.watermarks.nodes[partition];
    this.heldSerial = false;
    this.#comparedLocation = 0;
    return VersionVerdict.superseded;
  }

  /** Notes for compaction that the record was already superseded when it was appended. */
  #noteSupersededOnArrival(segment: Segment, offset: number): void {
    this.highestLamportCounter = Math.max(this.highestLamportCounter, recordCounter(segment.view, offset));
    if (segment.kindAt(offset) !== RecordKind.tombstone) segment.hasLateVersion = true;
    this.#adjustTombstoneBytes(segment, offset, 1);
  }

  /**
   * Adds (+1) or subtracts (-1) an unindexed tombstone or expiring value in its segment's byte counts. Compaction may
   * have to keep such records to hide older versions.
   */
  #adjustTombstoneBytes(segment: Segment, offset: number, delta: number): void {
    const { view } = segment;
    const kindLength = recordKindLength(view, offset);
    const kind = kindOf(kindLength);
    if (kind === RecordKind.meta) return;
    const bytes = delta * paddedRecordBytes(lengthOf(kindLength));
    if (kind === RecordKind.tombstone) segment.tombstoneBytes += bytes;
    else if (deletedOrExpiredAtMs(kind, view, offset) !== NEVER_EXPIRES) segment.expiringBytes += bytes;
  }

  /** Updates the digests and key counts for a record that was added to the index. Unless it is 0, `heldRoot` loses its pages. */
  #accountAddedRecord(
    partition: number,
    hash: number,
    kind: number,
    view: DataView,
    offset: number,
    heldView: DataView,
    heldRoot: number,
  ): void {
    this.versions.add(partition, hash, kind, view, offset);
    this.#adjustKeyCounts(kind, view, offset, 1);
    this.applications.count(partition, view, offset, 1);
    this.forgettable.note(partition, kind, view, offset, 1);
    const root = kind === RecordKind.serial ? collectionRootOffset(view, offset) : 0;
    const { pages } = this;
    if (root === 0) {
      if (heldRoot !== 0) pages.removeReferencesOfRoot(heldView, heldRoot);
      return;
    }
    this.census.queues.count(partition, view, offset, root, 1);
    if (heldRoot !== 0) pages.replaceReferencesOfRoot(hash, heldView, heldRoot, view, root);
    else if (pages.isCountingReferences) pages.addReferencesOfRoot(hash, view, root);
  }

  /**
   * Updates the digests and key counts for a record that was removed from the index, and marks the record dead. Returns the offset of its
   * root if that has references to pages, which the caller must remove; otherwise 0.
   */
  #accountRemovedRecord(segment: Segment, offset: number, partition: number, hash: number): number {
    const { view } = segment;
    const kind = segment.kindAt(offset);
    this.versions.remove(partition, hash, kind, view, offset);
    this.#adjustKeyCounts(kind, view, offset, -1);
    this.applications.count(partition, view, offset, -1);
    this.forgettable.note(partition, kind, view, offset, -1);
    this.changedLocks.note(kind, segment, offset);
    const root = kind === RecordKind.serial ? collectionRootOffset(view, offset) : 0;
    if (root !== 0) this.census.queues.count(partition, view, offset, root, -1);
    const hasReferences = root !== 0 && this.pages.isCountingReferences;
    // A flipped bit in the name of a page would free another one.
    if (hasReferences) verifyRecord(segment, offset);
    this.#adjustTombstoneBytes(segment, offset, 1);
    segment.markDead(offset, paddedRecordBytes(lengthOf(recordKindLength(view, offset))));
    return hasReferences ? root : 0;
  }

  /**
   * Whether the record's stamp is at or below the partition's purge watermark. Always false for Paxos states, which
   * the acceptor checks, and for entries of counters, which `removals` does.
   */
  #isBelowPurgeWatermark(partition: number, view: DataView, offset: number): boolean {
    if (kindOf(recordKindLength(view, offset)) >= RecordKind.serial) return false;
    return this.watermarks.covers(partition, recordCounter(view, offset), recordNode(view, offset));
  }

  /** Adjusts the counts of keys, tombstones and counters for a record that entered the index (+1) or left it (-1). */
  #adjustKeyCounts(kind: number, view: DataView, offset: number, delta: number): void {
    if (isEntryKind(kind)) {
      this.entries += delta;
      return;
    }
    if (kind === RecordKind.register) {
      this.registers += delta;
      return;
    }
    const isSerial = kind === RecordKind.serial;
    const isDeleted = isSerial ? !recordHasValue(view, offset) : kind === RecordKind.tombstone;
    if (isSerial) {
      this.serialKeys += delta;
      if (isDeleted) this.serialTombstones += delta;
      else if (hasPlainValue(kind, view, offset)) this.serialPlainValues += delta;
    }
    if (isDeleted) this.tombstones += delta;
    else {
      this.keys += delta;
      this.census.count(isSerial, view, offset, delta);
    }
  }
}
