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

/** One newest version, as replicas name it to each other: an entry of a counter by the hash of its whole key. */
export interface ListedVersion {
  readonly hash: number;
  readonly counter: number;
  readonly node: number;
  readonly kind: number;
}

/** Takes a record that was asked for: it lies at `segment.bytes[offset, offset + bytes)`. False when no more are wanted. */
export type OnRecord = (segment: Segment, offset: number, bytes: number) => boolean;

/** Where floors are kept: the store. */
export interface MetaKeeper {
  room(bytes: number, kind: number): Room;
  putMeta(name: string, value: Uint8Array): number;
}

/**
 * The questions that replicas ask to find where they differ: tables, lists of a bucket, records. All of it speaks of the
 * index as it is now, durable or not: who answers waits for the log.
 *
 * A list walks over one partition's index, 2 ns a slot, so 10 µs at a million keys and 200 µs at 20 million; a table
 * does so, at 30 ns a key, while two floors differ and the partition has tombstones.
 */
export class VersionAudit {
  readonly #directory: KeyDirectory;
  readonly #metas: MetaKeeper;
  /** Of the last `tableOf`: tables that are equal speak of what has an LSN up to here. */
  comparableLsn: number = Number.POSITIVE_INFINITY;
  /** Nothing above this LSN is purged for now: watchers may not have heard of it. */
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

  /** Forgets the tombstone of a key: purged, it goes on hiding older versions in the log. False for any other key. */
  erase(hash: number, view: DataView, keyStart: number, keyLength: number): boolean {
    const { index, segments } = this.#directory;
    const location = index.find(hash, view, keyStart, keyLength, Namespace.key);
    if (location === 0) return false;
    if (segments.segmentAt(location).kindAt(segments.offsetAt(location)) !== RecordKind.tombstone) return false;
    this.#directory.erase(hash, location);
    return true;
  }

  /** Tombstones and values that expire: what the partition may be rid of one day. */
  mortalOf(partition: number): number {
    return this.#directory.versions.mortal[partition];
  }

  /** Keys of the partition, deleted ones included: what a walk over it costs. */
  keysOf(partition: number): number {
    return this.#directory.index.countOf(partition);
  }

  /** Whether this node holds nothing of any partition, not even a deletion. */
  get isEmpty(): boolean {
    return this.#directory.index.isEmpty;
  }

  /** All buckets of the partition combined: two words that are equal where the tables are. */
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
   * The partition's table, a copy, without what its own floor or `other`, that of another replica, lets go of.
   * `comparableLsn` says afterwards up to where equal tables speak of what this replica holds.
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
        // It came in below the own floor: the other may lack it, and take in what is older.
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
      // The table says neither which plain version lies under a bare promise, nor which entry of a counter it is.
      const isBare = isConsensus(kind) && recordCounter(segment.view, offset) === 0;
      if (isBare || kind === RecordKind.counterEntry) verifyRecord(segment, offset);
      if (listed.length < limit) listed.push(this.#listed(hash, segment, offset));
      last = { segment, offset };
    });
    const at = bucket * 2;
    const base = partition * AUDIT_TABLE_WORDS + at;
    const isAsCounted = table[at] === versions.words[base] && table[at + 1] === versions.words[base + 1];
    // A bit has flipped in a stamp here, or in one that was replaced since: this table would differ from all others for good.
    if (!isAsCounted) throw damagedMemory(last?.segment ?? segments.ordered[0], last?.offset ?? 0);
    return listed;
  }

  /** What is held here of the keys, and entries, of these versions. */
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
   * Erases tombstones and expired values of a partition, and raises its floor: what all other owners are known to hold
   * up to `evidenceLsn` of this log, while their clocks stood at `clock` or above. Deadlines up to `cutoffMs` on the
   * wall clock count as passed. Returns how many versions went; 0 when there is nothing, or no room for the floor.
   */
  purge(partition: number, evidenceLsn: number, cutoffMs: number, clock: number): number {
    if (this.#metas.room(FLOOR_RECORD_BYTES, RecordKind.tombstone) !== 'ok') return 0;
    const plan = planPurge(this.#directory, partition, Math.min(evidenceLsn, this.purgeableLsn), cutoffMs);
    if (plan === undefined) return 0;
    // A node that holds a version has moved its clock past it; a later write there must not be stamped below the floor.
    if (plan.floor.counter > clock) throw new Error(`floor ${plan.floor.counter} is above an owner's clock, ${clock}`);
    // One record is floor and erasure at once: a start that finds it erases the same versions again.
    const erased = this.#raiseFloor(partition, plan.floor);
    if (erased !== plan.versions) {
      throw new Error(`partition ${partition}: a purge of ${plan.versions} versions on evidence erased ${erased}`);
    }
    return plan.versions;
  }

  /**
   * Takes over the floor of an owner all of whose state is held here, where there is none yet. Nothing is erased: what was
   * taken and lies at or below it goes with the first purge. False when there is no room for it.
   *
   * Only for who has just taken all that this owner holds, after it had that floor: it then knows what the owner knows,
   * the outcome of everything at or below (docs/design/owners.md#moving-partitions). Taking it over with less loses
   * acknowledged writes.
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

  /**
   * Hands out the records of these versions, as far as the index still holds them. `onRecord` says whether there is room for more.
   */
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

/** The record at `offset`, of what hashes to `hash`, as it is listed. */
export function listedVersion(
  bytes: Uint8Array,
  view: DataView,
  offset: number,
  hash: number,
  hashSeed: number,
): ListedVersion {
  const kind = kindOf(recordKindLength(view, offset));
  if (isConsensus(kind) && recordCounter(view, offset) === 0) {
    // A bare promise is this acceptor's own affair: what others may lack is the plain version under it.
    const body = serialBodyAt(view, offset);
    const plain = serialContent(view, body) === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
    return { hash, ...serialStamp(view, body, 0, 0), kind: plain };
  }
  const isOfCounter = kind === RecordKind.counterEntry;
  const keyStart = offset + RECORD_HEADER_BYTES;
  return {
    // Entries of one counter all hash to the same: what names each is its id.
    hash: isOfCounter ? keyHash(bytes, view, keyStart, recordKeyLength(view, offset), hashSeed) : hash,
    counter: recordCounter(view, offset),
    node: recordNode(view, offset),
    kind,
  };
}
