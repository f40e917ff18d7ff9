import {
  compareStamps,
  copyBytes,
  DATABASE_PREFIX_BYTES,
  databaseKeyPrefix,
  keyHash,
  OutgoingBuffer,
  PARTITIONED_DATABASES,
  positionAfter,
  restOfInterval,
  STORED_KEY_BYTES_MAX,
  viewOf,
} from '@memdb/protocol';
import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import { NAME } from '../../model/ordered-names/leaf-entries.js';
import { folderLengthOf } from '../../model/ordered-names/range-parts.js';
import { latin1Of } from '../../model/page.js';
import { RecordKind } from '../../model/record.js';
import type { Turn } from '../../ports/turn.js';
import type { Segment } from '../../storage/log/segment.js';
import type { Store } from '../../storage/store.js';
import type { OwnVersions } from '../own-versions.js';
import {
  appendEntry,
  beginListing,
  CARRIED_VALUE_BYTES_MAX,
  ENTRY_FIXED_BYTES,
  type EntryFacts,
  finishListing,
  ListingStatus,
} from './listing.js';
import type { Hint, ListingRequest } from './messages.js';

/** A listing ends after this many bytes, counting the values that it could carry, or this many names without a live value. */
const [LISTING_BYTES_MAX, OTHER_NAMES_MAX] = [256 * 1024, 1024];
/** The bytes of a record that is only verified count for this share. */
const VERIFIED_BYTE_SHARE = 1 / 16;
/** A value is unlisted only so long after its expiry, since a clock that steps back over that makes the node fill its trees again. */
const CLOCK_STEP_MS = 5000;

const DATABASE_PREFIXES: readonly Uint8Array[] = Array.from({ length: PARTITIONED_DATABASES }, (_, number) =>
  databaseKeyPrefix(number),
);
const NAME_VIEW: DataView = viewOf(NAME);
const KEY: Uint8Array = new Uint8Array(DATABASE_PREFIX_BYTES + STORED_KEY_BYTES_MAX);
const KEY_VIEW: DataView = viewOf(KEY);

export interface RangeReplicaOptions {
  readonly store: Store;
  readonly sets: ReplicaSets;
  readonly turn: Turn;
  readonly hashSeed: number;
  readonly replica: { readonly ownVersions: OwnVersions };
}

/** The replica's side of ranges: lists its records in order, and unlists the names that are known to be dead. */
export class RangeReplica {
  /** The last listing, the highest LSN among its records, and how many names it has looked at. */
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  lsn = 0;
  visited = 0;
  readonly #options: RangeReplicaOptions;
  readonly #facts: EntryFacts = {
    hash: 0,
    nameLength: 0,
    isLive: false,
    isSynced: false,
    isUnconfirmed: false,
    carriesValue: false,
  };
  #request!: ListingRequest;
  #liveNames = 0;
  #bytes = 0;
  /** Why the last walk has stopped: before this name, or behind this folder. */
  #stop = '';
  #isAtFolder = false;

  constructor(options: RangeReplicaOptions) {
    this.#options = options;
  }

  /** Writes the listing into `out`. It must not leave this node before `lsn` is durable. Hot path. */
  list(request: ListingRequest): void {
    const { out } = this;
    const { isReverse } = request;
    const { store, turn } = this.#options;
    store.orderedNames.onTime(turn.wallMs);
    const tree = store.orderedNames.use(request.database, request.stem);
    this.lsn = this.visited = 0;
    if (tree?.isComplete !== true) {
      beginListing(out, tree === undefined ? ListingStatus['no-room'] : ListingStatus.building);
      return;
    }
    beginListing(out, ListingStatus.listed);
    this.#request = request;
    this.#liveNames = this.#bytes = 0;
    this.#facts.carriesValue = request.wantsValues;
    let { from, to } = request;
    while (!tree.walk(from, to, isReverse, this.#visit)) {
      if (!this.#isAtFolder) {
        finishListing(out, positionAfter(this.#stop, false, !isReverse));
        return;
      }
      ({ from, to } = restOfInterval(request, positionAfter(this.#stop, true, isReverse), isReverse));
    }
    finishListing(out, isReverse ? request.from : request.to);
  }

  readonly #visit = (name: Uint8Array, length: number): boolean => {
    const { store, sets } = this.#options;
    const { database, limit, prefixLength, delimiter } = this.#request;
    const isFull = this.#liveNames >= limit || this.visited - this.#liveNames >= OTHER_NAMES_MAX;
    if (isFull || this.#bytes >= LISTING_BYTES_MAX) return this.#stopAt(length, false);
    this.visited++;
    const facts = this.#facts;
    // A former replica still holds the partition.
    if (!this.#lookUp(database, name, NAME_VIEW, length) || sets.ofHash(facts.hash).selfIndex === -1) return true;
    const { found } = store;
    const isLive = this.#isLiveAt(this.#options.turn.wallMs);
    const isLong = found.valueLength > CARRIED_VALUE_BYTES_MAX;
    // Nothing of a long value leaves here. A tombstone may be a value with a flipped bit.
    const isVerified = !isLive || !isLong || (found.serial && found.head.isCollection);
    if (isVerified) found.verify();
    this.#bytes +=
      ENTRY_FIXED_BYTES + length + (isLong ? Number(isVerified) * VERIFIED_BYTE_SHARE : 1) * found.valueLength;
    this.lsn = Math.max(this.lsn, found.lsn);
    facts.nameLength = length;
    facts.isLive = isLive;
    facts.isSynced = store.durability === 'sync' || found.lsn <= store.syncedLsn;
    facts.isUnconfirmed =
      !found.serial && this.#options.replica.ownVersions.isUnconfirmed(found.counter, found.node, facts.hash);
    appendEntry(this.out, found, facts);
    if (!isLive) return true;
    this.#liveNames++;
    const folderLength = folderLengthOf(name, 0, length, prefixLength, delimiter);
    return folderLength === 0 || this.#stopAt(folderLength, true);
  };

  #stopAt(length: number, isFolder: boolean): false {
    this.#stop = latin1Of(NAME, 0, length);
    this.#isAtFolder = isFolder;
    return false;
  }

  /** Leaves the hash in `#facts`. */
  #lookUp(database: number, name: Uint8Array, view: DataView, length: number): boolean {
    const { store, hashSeed } = this.#options;
    const prefix = DATABASE_PREFIXES[database];
    for (let at = 0; at < prefix.length; at++) KEY[at] = prefix[at];
    copyBytes(KEY, KEY_VIEW, prefix.length, name, view, 0, length);
    this.#facts.hash = keyHash(KEY, KEY_VIEW, 0, prefix.length + length, hashSeed);
    return store.lookup(this.#facts.hash, KEY_VIEW, 0, prefix.length + length);
  }

  /** Of the record that was looked up last. */
  #isLiveAt(wallMs: number): boolean {
    const { kind, expiresAtMs } = this.#options.store.found;
    return kind === RecordKind.value && (expiresAtMs === 0 || expiresAtMs > wallMs);
  }

  /** Unlists each name whose record is dead, and no newer than its hint. A serial value is dead only once a round has removed it. */
  onHints(database: number, hints: readonly Hint[]): void {
    const { store, turn } = this.#options;
    const { found } = store;
    for (const { name, counter, node } of hints) {
      if (!this.#lookUp(database, name, viewOf(name), name.length)) continue;
      const isDead = found.serial ? found.kind === RecordKind.tombstone : !this.#isLiveAt(turn.wallMs - CLOCK_STEP_MS);
      if (!isDead || compareStamps(found.counter, found.node, counter, node) > 0) continue;
      found.verify();
      store.orderedNames.unlist(found.segment as Segment, found.offset);
    }
  }
}
