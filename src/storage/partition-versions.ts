import { keyHash, Namespace, SerialContent } from '@memdb/protocol';
import { NO_BASE } from '@memdb/protocol/internal';
import { recordKindOfContent } from '../model/acceptor-rules.js';
import { isRecordPurgedBy } from '../model/purge-rules.js';
import {
  isEntryKind,
  isPaxosRecordKind,
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../model/record.js';
import { readPaxosHeaderIntoScratch } from '../model/serial-record.js';
import type { KeyDirectory } from './index/key-directory.js';
import { ANTI_ENTROPY_TABLE_WORDS, bucketOfHash, xorVersionIntoDigest } from './index/partition-digests.js';
import {
  type IndexedKeyCallback,
  type LocalPurgeLimits,
  PartitionPurgeSurvey,
  type PurgeSurveyRequest,
  type Survey,
  WATERMARK_RECORD_BYTES,
} from './index/purge.js';
import {
  encodeWatermark,
  higherWatermark,
  isWatermarkHigherInAnyField,
  NO_WATERMARK,
  SERIAL_PURGES_META,
  type StoredWatermark,
  type Watermark,
  watermarkMetaName,
} from './index/watermarks.js';
import type { Admission } from './log/options.js';
import type { Segment } from './log/segment.js';
import { damagedMemoryError, verifyRecord } from './log/verify-record.js';
import type { RecordRun } from './peer-record-appender.js';

/**
 * Identifies a key's newest version in the lists that replicas exchange to find differences. For a counter entry (one
 * node's share of a counter), `hash` covers the entry's id as well as the counter's name.
 */
export interface VersionListEntry {
  readonly hash: number;
  readonly counter: number;
  readonly node: number;
  readonly kind: number;
}

/** Receives a requested record, `segment.bytes[offset, offset + bytes)`. Returns false to stop. */
export type OnRecord = (segment: Segment, offset: number, bytes: number) => boolean;

/** The methods of `Store` needed to log a purge watermark (the stamp up to which tombstones are erased). */
export interface MetaWriter {
  admission(bytes: number, kind: number): Admission;
  putMeta(name: string, value: Uint8Array): number;
}

/**
 * What replicas use to find their differences: digest tables, the versions of a bucket, records. Answers reflect the
 * current index, durable or not, so the caller must wait for the log before it sends them.
 *
 * `listBucketVersions` walks one partition at 2 ns a slot: 10 µs with a million keys, 200 µs with 20 million.
 * `digestTableOf` walks it, at 30 ns a key, only while two watermarks differ and the partition has tombstones.
 */
export class PartitionVersions {
  readonly #directory: KeyDirectory;
  readonly #metas: MetaWriter;
  readonly #onBarePromise: IndexedKeyCallback;
  /** Highest LSN that may be purged. Newer deletions are kept because change-feed watchers may not have seen them. */
  purgeableLsn: number = Number.POSITIVE_INFINITY;
  /** How long an expired value is kept before it is purged, so that change-feed watchers can still see it. */
  expiredKeptMs = 0;
  /** The keys whose expiry must leave a tombstone, since watchers learn only of records. */
  watchedKeys: { matches(bytes: Uint8Array, start: number, length: number): boolean } | undefined;
  /** The LSN of the last purge that has erased an expired value of those keys. Their watch began after its survey. */
  missedExpiryLsn = 0;

  /** `listBucketVersions` and `surveyForPurge` call `onBarePromise` for keys that have a Paxos promise but no accepted proposal. */
  constructor(directory: KeyDirectory, metas: MetaWriter, onBarePromise: IndexedKeyCallback) {
    this.#onBarePromise = (hash, segment, offset) => {
      verifyRecord(segment, offset);
      onBarePromise(hash, segment, offset);
    };
    this.#directory = directory;
    this.#metas = metas;
  }

  /** Upper bound on the LSNs of all records that purging (tombstone garbage collection) has erased. */
  get purgedLsn(): number {
    return this.#directory.watermarks.highestLsn;
  }

  watermarkOf(partition: number): Watermark {
    const { lsn: _, ...floor } = this.#directory.watermarks.of(partition);
    return floor;
  }

  /** Removes a key's tombstone from the index; in the log it still hides older versions. False if there is none. */
  eraseTombstone(hash: number, view: DataView, keyStart: number, keyLength: number): boolean {
    const { index, segments } = this.#directory;
    const location = index.find(hash, view, keyStart, keyLength, Namespace.key);
    if (location === 0) return false;
    if (segments.segmentAt(location).kindAt(segments.offsetAt(location)) !== RecordKind.tombstone) return false;
    this.#directory.erase(hash, location);
    return true;
  }

  /** Whether the partition may have keys that are deleted, or expired at `wallMs`. */
  mayHaveDeletedOrExpired(partition: number, wallMs: number): boolean {
    const { purgeableKeys, firstGoneMs } = this.#directory.versions;
    return purgeableKeys[partition] !== 0 && firstGoneMs[partition] <= wallMs;
  }

  /** Number of deleted and expiring keys in the partition: those that may eventually be purged. */
  purgeableKeyCountOf(partition: number): number {
    return this.#directory.versions.purgeableKeys[partition];
  }

  /** Whether the partition holds any Paxos state: a serial key, or the register of a counter. */
  hasSerial(partition: number): boolean {
    const { serial, registers } = this.#directory.versions;
    return serial[partition] + registers[partition] !== 0;
  }

  /** Number of keys in the partition, deleted ones included. */
  keyCountOf(partition: number): number {
    return this.#directory.index.countOf(partition);
  }

  /** Whether this node holds nothing of any partition, not even a deletion. */
  get isEmpty(): boolean {
    return this.#directory.index.isEmpty;
  }

  /**
   * Returns one 64-bit digest of a whole partition, the XOR of its bucket digests, for a quick check between replicas.
   */
  rootDigestOf(partition: number): { readonly first: number; readonly second: number } {
    const { words } = this.#directory.versions;
    const base = partition * ANTI_ENTROPY_TABLE_WORDS;
    let first = 0;
    let second = 0;
    for (let at = base; at < base + ANTI_ENTROPY_TABLE_WORDS; at += 2) {
      first ^= words[at];
      second ^= words[at + 1];
    }
    return { first, second };
  }

  /**
   * Returns a copy of the partition's anti-entropy digests, omitting versions that this replica or the peer may have
   * purged. `other` is the peer's purge watermark.
   */
  digestTableOf(partition: number, other: Watermark): Int32Array {
    const { versions, index, segments, watermarks } = this.#directory;
    const base = partition * ANTI_ENTROPY_TABLE_WORDS;
    const table = versions.words.slice(base, base + ANTI_ENTROPY_TABLE_WORDS);
    const own = watermarks.of(partition);
    if (
      versions.purgeableKeys[partition] === 0 ||
      !(isWatermarkHigherInAnyField(other, own) || versions.hasLateArrival[partition] === 1)
    )
      return table;
    index.each(partition, (hash, location) => {
      const segment = segments.segmentAt(location);
      const { view } = segment;
      const offset = segments.offsetAt(location);
      // A new replica must get every removal, since another source may still have the entry.
      const isWanted = other.counter === 0 && segment.kindAt(offset) === RecordKind.counterRemoval;
      const isCovered = isRecordPurgedBy(other, view, offset) || isRecordPurgedBy(own, view, offset);
      if (isCovered && !isWanted && !this.#directory.removals.isNeeded(hash, view, offset)) {
        xorVersionIntoDigest(table, 0, hash, segment.kindAt(offset), view, offset);
      }
    });
    return table;
  }

  /** The buckets in which equal digests prove nothing, since they do not cover the plain version under a bare promise. */
  bucketsWithBarePromise(partition: number): Set<number> {
    const { index, segments, versions } = this.#directory;
    const buckets = new Set<number>();
    if (versions.serial[partition] === 0) return buckets;
    index.each(partition, (hash, location) => {
      const [segment, offset] = [segments.segmentAt(location), segments.offsetAt(location)];
      if (segment.kindAt(offset) === RecordKind.serial && recordCounter(segment.view, offset) === 0)
        buckets.add(bucketOfHash(hash));
    });
    return buckets;
  }

  /**
   * Lists the newest version of up to `limit` keys in one hash bucket, for anti-entropy. Omits Paxos states that the
   * local purge watermark or the peer's (`other`) covers, but includes plain tombstones that they cover.
   */
  listBucketVersions(
    partition: number,
    bucket: number,
    limit: number,
    other: Watermark = NO_WATERMARK,
  ): VersionListEntry[] {
    const { index, segments, versions, watermarks } = this.#directory;
    const watermark = higherWatermark(watermarks.of(partition), other);
    const listed: VersionListEntry[] = [];
    const table = new Int32Array(ANTI_ENTROPY_TABLE_WORDS);
    let last: { readonly segment: Segment; readonly offset: number } | undefined;
    index.each(partition, (hash, location) => {
      if (bucketOfHash(hash) !== bucket) return;
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      const kind = segment.kindAt(offset);
      xorVersionIntoDigest(table, 0, hash, kind, segment.view, offset);
      // The digest covers neither the plain version under a bare promise nor the id of a counter entry.
      const isBare = isPaxosRecordKind(kind) && recordCounter(segment.view, offset) === 0;
      if (isBare) this.#onBarePromise(hash, segment, offset);
      else if (isEntryKind(kind)) verifyRecord(segment, offset);
      const isListed = listed.length < limit && !isPurgedPaxosState(watermark, segment, offset);
      if (isListed) listed.push(this.#toVersionListEntry(hash, segment, offset));
      last = { segment, offset };
    });
    const at = bucket * 2;
    const base = partition * ANTI_ENTROPY_TABLE_WORDS + at;
    const isAsCounted = table[at] === versions.words[base] && table[at + 1] === versions.words[base + 1];
    // A bit flipped in a stamp, current or since replaced. The table would differ from all others for good.
    if (!isAsCounted) throw damagedMemoryError(last?.segment ?? segments.ordered[0], last?.offset ?? 0);
    return listed;
  }

  /**
   * Returns this replica's versions of the keys and counter entries in `versions`, in the form that a partition
   * transfer lists them.
   */
  localVersionsOfKeys(partition: number, versions: readonly VersionListEntry[]): VersionListEntry[] {
    const { index, segments, watermarks } = this.#directory;
    const listed: VersionListEntry[] = [];
    for (const hash of new Set(versions.map((version) => version.hash))) {
      index.forEachKeyWithHash(hash, (location) => {
        const [segment, offset] = [segments.segmentAt(location), segments.offsetAt(location)];
        if (isEntryKind(segment.kindAt(offset))) return;
        if (!isPurgedPaxosState(watermarks.of(partition), segment, offset))
          listed.push(this.#toVersionListEntry(hash, segment, offset, true));
      });
    }
    const entries = new Set(versions.filter(isCounterEntry).map(({ hash }) => hash));
    if (entries.size === 0) return listed;
    this.#forEachCounterEntry(partition, (version) => {
      if (entries.has(version.hash)) listed.push(version);
    });
    return listed;
  }

  /** Visits every counter entry in the partition by walking its index, at 5 ns a slot. */
  #forEachCounterEntry(
    partition: number,
    visit: (version: VersionListEntry, segment: Segment, offset: number) => void,
  ): void {
    const { index, segments, versions } = this.#directory;
    if (versions.entries[partition] === 0) return;
    index.each(partition, (hash, location) => {
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      if (!isEntryKind(segment.kindAt(offset))) return;
      visit(this.#toVersionListEntry(hash, segment, offset), segment, offset);
    });
  }

  #toVersionListEntry(hash: number, segment: Segment, offset: number, isTransfer = false): VersionListEntry {
    return versionListEntryOf(segment, offset, hash, this.#directory.hashSeed, isTransfer);
  }

  /**
   * Prepares a purge of tombstones: computes the partition's digests, and how far this replica allows the purge
   * watermark to rise.
   */
  surveyForPurge(request: PurgeSurveyRequest, bounds: LocalPurgeLimits): Survey {
    return new PartitionPurgeSurvey(this.#directory, request, bounds, this.isWatched, this.#onBarePromise);
  }

  /**
   * Garbage-collects tombstones: raises a partition's purge watermark to the one that all replicas `agreed` on, and
   * erases the records that it covers, up to `lsn`. Returns their number; undefined if the log has no space for the
   * new watermark. Only the watermark is logged, and recovery repeats the erasure from it.
   */
  purge(partition: number, agreed: Watermark, lsn: number): number | undefined {
    const own = this.#directory.watermarks.of(partition);
    const watermark = { ...higherWatermark(own, agreed), lsn: Math.max(own.lsn, Math.min(lsn, this.purgeableLsn)) };
    if (!this.#appendWatermarkToLog(partition, watermark)) return undefined;
    return this.#directory.purge(partition, watermark, (segment, offset) => {
      if (this.isWatched(segment, offset))
        this.missedExpiryLsn = this.#directory.metas.lsnOf(watermarkMetaName(partition));
    });
  }

  /** Whether a watch may have reported the value in this record. */
  readonly isWatched = (segment: Segment, offset: number): boolean =>
    segment.kindAt(offset) <= RecordKind.serial &&
    this.watchedKeys?.matches(segment.bytes, offset + RECORD_HEADER_BYTES, recordKeyLength(segment.view, offset)) ===
      true;

  /**
   * Adopts the part of another replica's purge watermark that applies to serial (Paxos-managed) keys, which is safe on
   * any replica. Erases nothing. Returns false if the log has no space to record the new watermark.
   */
  adoptPaxosPurgeWatermark(partition: number, { serial, cutoffMs }: Watermark): boolean {
    return serial === undefined || this.#raiseWatermarkTo(partition, { ...NO_WATERMARK, serial, cutoffMs });
  }

  /**
   * Adopts another replica's purge watermark, unless this replica has one already. False if the log has no space.
   *
   * Call it only after receiving all data that the other replica held when it already had that watermark. Only
   * then does this node know the outcome of every write at or below it (docs/design/membership.md#moving-partitions).
   * Adopting it any earlier loses acknowledged writes.
   */
  adoptWatermark(partition: number, watermark: Watermark): boolean {
    return this.watermarkOf(partition).counter !== 0 || this.#raiseWatermarkTo(partition, watermark);
  }

  #raiseWatermarkTo(partition: number, other: Watermark): boolean {
    const { watermarks, versions } = this.#directory;
    const own = watermarks.of(partition);
    if (!isWatermarkHigherInAnyField(other, own)) return true;
    const watermark = { ...higherWatermark(own, other), lsn: own.lsn };
    if (!this.#appendWatermarkToLog(partition, watermark)) return false;
    watermarks.raise(partition, watermark);
    versions.hasLateArrival[partition] = 1;
    return true;
  }

  #appendWatermarkToLog(partition: number, watermark: StoredWatermark): boolean {
    const metas = this.#metas;
    if (metas.admission(WATERMARK_RECORD_BYTES, RecordKind.tombstone) !== 'ok') return false;
    const isFirst = watermark.serial !== undefined && this.#directory.metas.lsnOf(SERIAL_PURGES_META) === 0;
    if (isFirst) metas.putMeta(SERIAL_PURGES_META, Uint8Array.of(1));
    metas.putMeta(watermarkMetaName(partition), encodeWatermark(watermark));
    return true;
  }

  /** Calls `onRecord` with the log record of each `wanted` version that is still in the index. */
  forEachRecordOfVersions(partition: number, wanted: readonly VersionListEntry[], onRecord: OnRecord): void {
    const { index, segments } = this.#directory;
    const found: { readonly segment: Segment; readonly offset: number }[] = [];
    for (const version of wanted) {
      if (isCounterEntry(version)) continue;
      index.forEachKeyWithHash(version.hash, (location) => {
        const segment = segments.segmentAt(location);
        const offset = segments.offsetAt(location);
        const isWanted = (isTransfer: boolean): boolean => {
          const held = this.#toVersionListEntry(version.hash, segment, offset, isTransfer);
          return held.counter === version.counter && held.node === version.node && !isCounterEntry(held);
        };
        if (isWanted(false) || isWanted(true)) found.push({ segment, offset });
      });
    }
    const entries = new Set(wanted.filter(isCounterEntry).map(versionIdOf));
    if (entries.size > 0) {
      this.#forEachCounterEntry(partition, (version, segment, offset) => {
        if (entries.has(versionIdOf(version))) found.push({ segment, offset });
      });
    }
    for (const { segment, offset } of found) {
      verifyRecord(segment, offset);
      if (!onRecord(segment, offset, segment.recordSizeAt(offset))) return;
    }
  }
}

function isCounterEntry({ kind }: VersionListEntry): boolean {
  return isEntryKind(kind);
}

/** The `versions` without the counter entries and removals among a peer's verified records. The store has those, or knows them to have ended. */
export function withoutEntriesIn<V extends VersionListEntry>(
  versions: readonly V[],
  records: Pick<RecordRun, 'bytes' | 'view' | 'start' | 'end'>,
  hashSeed: number,
): V[] {
  const { view, start, end } = records;
  const sent = new Set<string>();
  for (let at = start; at < end; at += paddedRecordBytes(lengthOf(recordKindLength(view, at))))
    if (isEntryKind(kindOf(recordKindLength(view, at))))
      sent.add(versionIdOf(versionListEntryOf(records, at, 0, hashSeed, true)));
  return versions.filter((version) => !isCounterEntry(version) || !sent.has(versionIdOf(version)));
}

function versionIdOf({ hash, counter, node }: VersionListEntry): string {
  return `${hash} ${counter} ${node}`;
}

/**
 * Whether the record is an accepted Paxos state that the purge watermark covers. Such a state counts as absent, so
 * version lists omit it.
 */
export function isPurgedPaxosState(watermark: Watermark, segment: Segment, offset: number): boolean {
  const { view } = segment;
  const isAccepted = isPaxosRecordKind(segment.kindAt(offset)) && recordCounter(view, offset) !== 0;
  return isAccepted && isRecordPurgedBy(watermark, view, offset);
}

/**
 * Returns the hash, stamp and kind under which the record at `offset` appears in a version list sent to a peer.
 * In a partition transfer, a key's first Paxos proposal made without Prepare is listed as the plain version that it
 * is based on, because it ranks by that version. The proposal itself is sent along with the promises.
 */
export function versionListEntryOf(
  { bytes, view }: Pick<Segment, 'bytes' | 'view'>,
  offset: number,
  hash: number,
  hashSeed: number,
  isTransfer: boolean,
): VersionListEntry {
  const kind = kindOf(recordKindLength(view, offset));
  const head = isPaxosRecordKind(kind) ? readPaxosHeaderIntoScratch(view, offset) : undefined;
  // A bare promise is local to this acceptor. Other replicas may lack only the plain version under it.
  if (head?.acceptedCounter === 0) {
    return { hash, counter: head.stampCounter, node: head.stampNode, kind: recordKindOfContent(head.content) };
  }
  if (isTransfer && head !== undefined && head.baseContent !== NO_BASE) {
    const isVersion = head.baseContent !== SerialContent.never;
    const [counter, node] = isVersion ? [head.baseCounter, head.baseNode] : [0, 0];
    return { hash, counter, node, kind: recordKindOfContent(head.baseContent) };
  }
  const isOfCounter = isEntryKind(kind);
  const keyStart = offset + RECORD_HEADER_BYTES;
  const seed = kind === RecordKind.counterRemoval ? ~hashSeed >>> 0 : hashSeed;
  return {
    // All entries of a counter share one hash, so the hash of the whole key, with the id, distinguishes them.
    hash: isOfCounter ? keyHash(bytes, view, keyStart, recordKeyLength(view, offset), seed) : hash,
    counter: recordCounter(view, offset),
    node: recordNode(view, offset),
    kind,
  };
}
