import { compareStamps, keyHash, Namespace, SerialContent, serialContent, serialStamp } from '@memdb/protocol';
import {
  isConsensus,
  kindOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordCounter,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../model/record.js';
import { serialBodyAt } from '../model/serial-record.js';
import { encodeFloor, type Floor, floorMetaName, isRecordPurgedBy, type KeptFloor } from './index/floors.js';
import type { KeyDirectory } from './index/key-directory.js';
import { AUDIT_TABLE_WORDS, bucketOfHash, toggle } from './index/partition-digests.js';
import { FLOOR_RECORD_BYTES, planPurge } from './index/purge.js';
import type { Room } from './log/options.js';
import type { Segment } from './log/segment.js';
import { damagedMemory, verifyRecord } from './log/verify-record.js';

/** How replicas name a newest version to each other. For a counter entry, `hash` covers its whole key. */
export interface ListedVersion {
  readonly hash: number;
  readonly counter: number;
  readonly node: number;
  readonly kind: number;
}

/** Receives a requested record, `segment.bytes[offset, offset + bytes)`. Returns false to stop. */
export type OnRecord = (segment: Segment, offset: number, bytes: number) => boolean;

/** The part of the store that floors are written through. */
export interface MetaKeeper {
  room(bytes: number, kind: number): Room;
  putMeta(name: string, value: Uint8Array): number;
}

/**
 * What replicas use to find their differences: digest tables, the versions of a bucket, records. Answers reflect the
 * current index, durable or not, so the caller must wait for the log before it sends them.
 *
 * `list` walks one partition at 2 ns a slot: 10 µs with a million keys, 200 µs with 20 million. `tableOf` walks it, at
 * 30 ns a key, only while two floors differ and the partition has tombstones.
 */
export class VersionAudit {
  readonly #directory: KeyDirectory;
  readonly #metas: MetaKeeper;
  /** Set by `tableOf`: equal tables prove that the peer has this log's versions up to this LSN. */
  comparableLsn: number = Number.POSITIVE_INFINITY;
  /** Nothing above this LSN may be purged yet, because watchers may not have seen it. */
  purgeableLsn: number = Number.POSITIVE_INFINITY;

  constructor(directory: KeyDirectory, metas: MetaKeeper) {
    this.#directory = directory;
    this.#metas = metas;
  }

  /** No purge has erased a record above this LSN. */
  get purgedLsn(): number {
    return this.#directory.floors.highestLsn;
  }

  floorOf(partition: number): Floor {
    return this.#directory.floors.of(partition);
  }

  /** Removes a key's tombstone from the index; in the log it still hides older versions. False if there is none. */
  erase(hash: number, view: DataView, keyStart: number, keyLength: number): boolean {
    const { index, segments } = this.#directory;
    const location = index.find(hash, view, keyStart, keyLength, Namespace.key);
    if (location === 0) return false;
    if (segments.segmentAt(location).kindAt(segments.offsetAt(location)) !== RecordKind.tombstone) return false;
    this.#directory.erase(hash, location);
    return true;
  }

  /** Number of tombstones and expiring values in the partition: the versions that may be purged one day. */
  mortalOf(partition: number): number {
    return this.#directory.versions.mortal[partition];
  }

  /** Whether the partition has a serial key or a register. */
  hasSerial(partition: number): boolean {
    const { serial, registers } = this.#directory.versions;
    return serial[partition] + registers[partition] !== 0;
  }

  /** Number of keys in the partition, deleted ones included. */
  keysOf(partition: number): number {
    return this.#directory.index.countOf(partition);
  }

  /** Whether this node holds nothing of any partition, not even a deletion. */
  get isEmpty(): boolean {
    return this.#directory.index.isEmpty;
  }

  /** The XOR of all buckets of the partition. Equal tables have equal roots. */
  rootOf(partition: number): { readonly first: number; readonly second: number } {
    const { words } = this.#directory.versions;
    const base = partition * AUDIT_TABLE_WORDS;
    let first = 0;
    let second = 0;
    for (let at = base; at < base + AUDIT_TABLE_WORDS; at += 2) {
      first ^= words[at];
      second ^= words[at + 1];
    }
    return { first, second };
  }

  /**
   * A copy of the partition's table, without the versions that this replica's floor or the peer's (`other`) purges.
   * Sets `comparableLsn`.
   */
  tableOf(partition: number, other: Floor): Int32Array {
    const { versions, index, segments, floors } = this.#directory;
    const base = partition * AUDIT_TABLE_WORDS;
    const table = versions.words.slice(base, base + AUDIT_TABLE_WORDS);
    const own = floors.of(partition);
    this.comparableLsn = Number.POSITIVE_INFINITY;
    const rises = compareStamps(other.counter, other.node, own.counter, own.node) > 0 || other.cutoffMs > own.cutoffMs;
    if (versions.mortal[partition] === 0 || !(rises || versions.late[partition] === 1)) return table;
    index.each(partition, (hash, location) => {
      const segment = segments.segmentAt(location);
      const { view } = segment;
      const offset = segments.offsetAt(location);
      const released = isRecordPurgedBy(other, view, offset);
      if (released || isRecordPurgedBy(own, view, offset)) {
        // It arrived below this replica's floor. The peer may lack it, and would then accept older versions.
        if (!released) this.comparableLsn = Math.min(this.comparableLsn, segment.lsnAt(offset) - 1);
        toggle(table, 0, hash, segment.kindAt(offset), view, offset);
      }
    });
    return table;
  }

  /** Every newest version of a bucket, tombstones at or below a floor included; at most `limit`. */
  list(partition: number, bucket: number, limit: number): ListedVersion[] {
    const { index, segments, versions } = this.#directory;
    const listed: ListedVersion[] = [];
    const table = new Int32Array(AUDIT_TABLE_WORDS);
    let last: { readonly segment: Segment; readonly offset: number } | undefined;
    index.each(partition, (hash, location) => {
      if (bucketOfHash(hash) !== bucket) return;
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      const kind = segment.kindAt(offset);
      toggle(table, 0, hash, kind, segment.view, offset);
      // The digest covers neither the plain version under a bare promise nor the id of a counter entry.
      const isBare = isConsensus(kind) && recordCounter(segment.view, offset) === 0;
      if (isBare || kind === RecordKind.counterEntry) verifyRecord(segment, offset);
      if (listed.length < limit) listed.push(this.#listed(hash, segment, offset));
      last = { segment, offset };
    });
    const at = bucket * 2;
    const base = partition * AUDIT_TABLE_WORDS + at;
    const isAsCounted = table[at] === versions.words[base] && table[at + 1] === versions.words[base + 1];
    // A bit flipped in a stamp, current or since replaced. The table would differ from all others for good.
    if (!isAsCounted) throw damagedMemory(last?.segment ?? segments.ordered[0], last?.offset ?? 0);
    return listed;
  }

  /** This replica's versions of the same keys and counter entries. */
  likeThose(partition: number, versions: readonly ListedVersion[]): ListedVersion[] {
    const { index, segments } = this.#directory;
    const listed: ListedVersion[] = [];
    for (const hash of new Set(versions.map((version) => version.hash))) {
      index.eachOfHash(hash, (location) => {
        const version = this.#listed(hash, segments.segmentAt(location), segments.offsetAt(location));
        if (version.kind !== RecordKind.counterEntry) listed.push(version);
      });
    }
    const entries = new Set(versions.filter(isEntry).map(({ hash }) => hash));
    if (entries.size === 0) return listed;
    this.#eachEntry(partition, (version) => {
      if (entries.has(version.hash)) listed.push(version);
    });
    return listed;
  }

  /** Every entry of a counter in the partition: a walk over its index, 5 ns a slot. */
  #eachEntry(partition: number, visit: (version: ListedVersion, segment: Segment, offset: number) => void): void {
    const { index, segments, versions } = this.#directory;
    if (versions.entries[partition] === 0) return;
    index.each(partition, (hash, location) => {
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      if (segment.kindAt(offset) !== RecordKind.counterEntry) return;
      visit(this.#listed(hash, segment, offset), segment, offset);
    });
  }

  #listed(hash: number, { bytes, view }: Segment, offset: number): ListedVersion {
    return listedVersion(bytes, view, offset, hash, this.#directory.hashSeed);
  }

  /**
   * Purges a partition's tombstones and expired values, and raises its floor. All other owners are known to hold this
   * log up to `evidenceLsn`, with their clocks at `clock` or above. Deadlines up to `cutoffMs` (wall clock) count as
   * passed. Returns the number of versions erased; 0 if there are none, or no room for the floor's record.
   */
  purge(partition: number, evidenceLsn: number, cutoffMs: number, clock: number): number {
    if (this.#metas.room(FLOOR_RECORD_BYTES, RecordKind.tombstone) !== 'ok') return 0;
    const plan = planPurge(this.#directory, partition, Math.min(evidenceLsn, this.purgeableLsn), cutoffMs);
    if (plan === undefined) return 0;
    // A node's clock is past every version that it holds. A later write there must not be stamped below the floor.
    if (plan.floor.counter > clock) throw new Error(`floor ${plan.floor.counter} is above an owner's clock, ${clock}`);
    // The record of the floor also logs the erasure: recovery erases the same versions again.
    const erased = this.#raiseFloor(partition, plan.floor);
    if (erased !== plan.versions) {
      throw new Error(`partition ${partition}: a purge of ${plan.versions} versions on evidence erased ${erased}`);
    }
    return plan.versions;
  }

  /**
   * Adopts another owner's floor if this replica has none. Erases nothing: versions at or below the floor go with the
   * first purge. False when there is no room for its record.
   *
   * Call it only after taking everything that the owner held when it already had that floor. Only then does this node
   * know the outcome of every write at or below it (docs/design/owners.md#moving-partitions). Adopting the floor with
   * less loses acknowledged writes.
   */
  adoptFloor(partition: number, floor: Floor): boolean {
    const own = this.floorOf(partition);
    if (own.counter !== 0 || own.cutoffMs !== 0 || (floor.counter === 0 && floor.cutoffMs === 0)) return true;
    if (this.#metas.room(FLOOR_RECORD_BYTES, RecordKind.tombstone) !== 'ok') return false;
    this.#raiseFloor(partition, { ...floor, lsn: 0 });
    return true;
  }

  /** Appends the floor to the log and erases what it covers. Returns the number of versions erased. */
  #raiseFloor(partition: number, floor: KeptFloor): number {
    this.#metas.putMeta(floorMetaName(partition), encodeFloor(floor));
    return this.#directory.purge(partition, floor);
  }

  /** Passes the records of these versions to `onRecord`, as far as the index still holds them. */
  find(partition: number, wanted: readonly ListedVersion[], onRecord: OnRecord): void {
    const { index, segments } = this.#directory;
    const found: { readonly segment: Segment; readonly offset: number }[] = [];
    for (const version of wanted) {
      if (isEntry(version)) continue;
      index.eachOfHash(version.hash, (location) => {
        const segment = segments.segmentAt(location);
        const offset = segments.offsetAt(location);
        const held = this.#listed(version.hash, segment, offset);
        if (held.counter !== version.counter || held.node !== version.node) return;
        if (held.kind !== RecordKind.counterEntry) found.push({ segment, offset });
      });
    }
    const entries = new Set(wanted.filter(isEntry).map(nameOf));
    if (entries.size > 0) {
      this.#eachEntry(partition, (version, segment, offset) => {
        if (entries.has(nameOf(version))) found.push({ segment, offset });
      });
    }
    for (const { segment, offset } of found) {
      verifyRecord(segment, offset);
      if (!onRecord(segment, offset, segment.sizeAt(offset))) return;
    }
  }
}

function isEntry({ kind }: ListedVersion): boolean {
  return kind === RecordKind.counterEntry;
}

function nameOf({ hash, counter, node }: ListedVersion): string {
  return `${hash} ${counter} ${node}`;
}

/** Describes the record at `offset`, whose key has `hash`, for a list. */
export function listedVersion(
  bytes: Uint8Array,
  view: DataView,
  offset: number,
  hash: number,
  hashSeed: number,
): ListedVersion {
  const kind = kindOf(recordKindLength(view, offset));
  if (isConsensus(kind) && recordCounter(view, offset) === 0) {
    // A bare promise is local to this acceptor. Other replicas may lack only the plain version under it.
    const body = serialBodyAt(view, offset);
    const plain = serialContent(view, body) === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
    return { hash, ...serialStamp(view, body, 0, 0), kind: plain };
  }
  const isOfCounter = kind === RecordKind.counterEntry;
  const keyStart = offset + RECORD_HEADER_BYTES;
  return {
    // All entries of a counter share one hash, so the hash of the whole key, with the id, tells them apart.
    hash: isOfCounter ? keyHash(bytes, view, keyStart, recordKeyLength(view, offset), hashSeed) : hash,
    counter: recordCounter(view, offset),
    node: recordNode(view, offset),
    kind,
  };
}
