import {
  appendScanKey,
  counterSeed,
  encodeScanReply,
  encodeValuePage,
  Namespace,
  OutgoingBuffer,
  type ReplicaPage,
  SCAN_ENTRY_FIXED_BYTES,
  type ScanEntry,
  type ScanPlace,
  scannedNamespace,
} from '@memdb/protocol';
import { nameHash } from '../model/record.js';
import type { ReplyContext } from '../requests/request.js';
import { PARTITION_END_POSITION } from '../storage/index/hash-table.js';
import { SCAN_PAGE_BYTES } from './limits.js';
import { mergePages } from './merge-pages.js';
import { mayShow } from './readable-names.js';
import type { ScanValues } from './scan-values.js';

/** About so many stored versions are examined for one reply, and so many in its first wave. */
const [VERSIONS_PER_REPLY, VERSIONS_OF_FIRST_WAVE] = [8192, 512];
/** A wave covers at most this many times what the waves before it have, from which its size is guessed. */
const WAVE_GROWTH_MAX = 32;
/** The requests of a wave, and the pages that it expects, stay within this size for each replica. */
const WAVE_BYTES: number = 256 * 1024;
const REQUEST_BYTES = 256;
const NO_BYTES = new Uint8Array(0);

export interface ScanTerms {
  readonly prefix: Uint8Array;
  /** Whether to also list keys that have a value on one replica and a newer deletion on another. */
  readonly includesUncertain: boolean;
  readonly showsDatabaseKeys: boolean;
  readonly hashSeed: number;
  /** The reply covers no partition from here on. */
  readonly endPartition: number;
  readonly partitions: number;
  /** Set for a `valueScan`. */
  readonly values: ScanValues | undefined;
  /** An estimate of the versions in a partition, above 0. */
  readonly versionsEach: number;
  /** From then on the client gets what there is, while that can still reach it in time. */
  readonly dueMs: number;
}

/** The reply to one request of a scan while it is put together, partition by partition (docs/design/quorum.md#scans). */
export class Scan {
  readonly replyTo: ReplyContext;
  readonly terms: ScanTerms;
  readonly namespace: number;
  /** Where the keys so far end; undefined after the last partition. */
  next: ScanPlace | undefined;
  readonly #first: ScanPlace;
  readonly #keys: OutgoingBuffer = new OutgoingBuffer();
  #count = 0;
  #lastKey: Uint8Array = NO_BYTES;
  /** How many partitions have been merged, with fractions, and what one replica has sent for them. */
  #covered = 0;
  #entries = 0;
  #entryBytes = 0;

  constructor(
    { target, opcode, correlation, deadlineMs, isPatient }: ReplyContext,
    first: ScanPlace,
    terms: ScanTerms,
  ) {
    this.replyTo = { target, opcode, correlation, deadlineMs, isPatient };
    this.terms = terms;
    this.namespace = scannedNamespace(opcode);
    this.next = this.#first = first;
  }

  /** Whether a reply would bring the client to another partition. */
  get hasAdvanced(): boolean {
    return this.next?.partition !== this.#first.partition;
  }

  /** A partition has at least about this many versions, to judge by the pages so far. */
  get versionsSeenEach(): number {
    return this.#entries / Math.max(1, this.#covered);
  }

  /** The places to read together next, at most `most`. There are none if the reply is long enough. */
  nextWave(): ScanPlace[] {
    const { next } = this;
    const { endPartition, versionsEach, prefix, values } = this.terms;
    if (next === undefined || this.#keys.end >= SCAN_PAGE_BYTES / 2 || values?.isHalfFull) return [];
    const end = Math.min(endPartition, this.#first.partition + VERSIONS_PER_REPLY / versionsEach);
    const width = Math.min(end - next.partition, WAVE_BYTES / (REQUEST_BYTES + prefix.length), this.#usefulWidth());
    return Array.from({ length: Math.ceil(width) }, (_, at) => (at === 0 ? next : startOf(next.partition + at)));
  }

  /** How many further partitions the reply is likely to take. Pages beyond its end are read in vain. */
  #usefulWidth(): number {
    const covered = this.#covered;
    if (!this.hasAdvanced) return VERSIONS_OF_FIRST_WAVE / this.terms.versionsEach;
    if (this.#entryBytes > covered * SCAN_PAGE_BYTES) return 1;
    return covered * Math.min(WAVE_GROWTH_MAX, SCAN_PAGE_BYTES / this.#keys.end - 1, WAVE_BYTES / this.#entryBytes);
  }

  /** Adds the pages that a majority has sent for `place`, which is `next`. Returns whether the reply must end here. */
  add(place: ScanPlace, pages: readonly ReplicaPage[]): boolean {
    const { hashSeed, includesUncertain, partitions } = this.terms;
    const { partition } = place;
    const seed = this.namespace === Namespace.counter ? counterSeed(hashSeed) : hashSeed;
    const reach = mergePages(pages, seed, (key, agreed) => this.#addKey(key, agreed), includesUncertain);
    const { entries } = pages.reduce((most, page) => (page.entries.length > most.entries.length ? page : most));
    this.#entries += entries.length;
    for (const { key, records } of entries)
      this.#entryBytes += SCAN_ENTRY_FIXED_BYTES + key.length + (records?.length ?? 0);
    this.#covered += 1 - place.position / PARTITION_END_POSITION;
    if (reach.kind === 'place') return this.#endWithin({ partition, position: reach.position, after: reach.after });
    this.next = partition + 1 === partitions ? undefined : startOf(partition + 1);
    return this.#keys.end >= SCAN_PAGE_BYTES || this.terms.values?.isHalfFull === true;
  }

  encode(): Uint8Array {
    const { values } = this.terms;
    const reply = encodeScanReply(this.next, this.#count, this.#keys.bytes.subarray(0, this.#keys.end));
    return values === undefined ? reply : encodeValuePage(reply, values.bytes);
  }

  #addKey(key: Uint8Array, agreed: ScanEntry | undefined): void {
    if (!mayShow(this.replyTo.target, this.namespace, key, this.terms.showsDatabaseKeys)) return;
    appendScanKey(this.#keys, key);
    this.terms.values?.add(agreed);
    this.#lastKey = key;
    this.#count++;
  }

  /**
   * Ends the reply inside a partition. The cursor must not name a key that the client may not read, and then goes back to the
   * last listed key of that position, or to the position's beginning. Returns false if that would not move it.
   */
  #endWithin(place: ScanPlace): boolean {
    const { partition, position, after } = place;
    const hashOf = (key: Uint8Array): number => nameHash(this.namespace, key, this.terms.hashSeed);
    this.next = place;
    if (after.length === 0 || mayShow(this.replyTo.target, this.namespace, after)) return true;
    const isListed = this.#lastKey.length !== 0 && hashOf(this.#lastKey) === hashOf(after);
    if (!isListed && partition === this.#first.partition && position === this.#first.position) return false;
    this.next = { partition, position, after: isListed ? this.#lastKey : NO_BYTES };
    return true;
  }
}

function startOf(partition: number): ScanPlace {
  return { partition, position: 0, after: NO_BYTES };
}
