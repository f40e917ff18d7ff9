import {
  fitsRangePage,
  positionAfter,
  RANGE_PAGE_BYTES,
  RowKind,
  stampCounter,
  stampNode,
  type WireStamp,
} from '@memdb/protocol';
import { hasMajority } from '../../cluster/epochs/quorum.js';
import type { ReplicaSet, ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import { hasJustExpired } from '../../model/fresh-expiry.js';
import { folderLengthOf } from '../../model/ordered-names/range-parts.js';
import { latin1Of } from '../../model/page.js';
import { type Listing, Standing } from './listing.js';
import type { Hint, ListingRequest } from './messages.js';

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);

export interface MemberListing {
  readonly member: number;
  readonly listing: Listing;
}

/** A hint for the replicas in a set. */
export interface SetHint extends Hint {
  readonly set: ReplicaSet;
}

/** A name that is a row, or that a `get` has yet to find present or absent. Its bytes lie in a listing. */
export class Row {
  state: 'present' | 'absent' | 'unread' = 'unread';
  kind: number = RowKind.string;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly nameStart: number;
  readonly nameLength: number;
  readonly set: ReplicaSet;
  /** If not 0, the row stands for the folder with this many bytes of its name. */
  readonly folderLength: number;
  /** Whether the rest of its folder was skipped because this name seemed present. */
  hasSkipped = false;
  /** Of an unread row: the length of its value in the listings, and its stamp if that is an opening which all replicas have. */
  listedLength = 0;
  decided: WireStamp | undefined = undefined;
  valueBytes: Uint8Array = NO_BYTES;
  valueView: DataView = NO_VIEW;
  valueStart = 0;
  valueLength = 0;

  constructor({ bytes, view, nameStart, nameLength }: Listing, set: ReplicaSet, folderLength: number) {
    this.bytes = bytes;
    this.view = view;
    this.nameStart = nameStart;
    this.nameLength = nameLength;
    this.set = set;
    this.folderLength = folderLength;
  }

  get name(): Uint8Array {
    return this.bytes.subarray(this.nameStart, this.nameStart + this.nameLength);
  }

  get shownLength(): number {
    return this.folderLength || this.nameLength;
  }

  /** The position after its key, or after its folder. */
  positionAfter(isOfFolder: boolean, isReverse: boolean): string {
    const length = isOfFolder ? this.shownLength : this.nameLength;
    const name = latin1Of(this.bytes, this.nameStart, this.nameStart + length);
    return positionAfter(name, isOfFolder && this.folderLength !== 0, isReverse);
  }

  /** Whether a name lies in its folder. */
  hasInFolder(other: Pick<Listing, 'bytes' | 'nameStart' | 'nameLength'>): boolean {
    const { folderLength } = this;
    if (folderLength === 0 || other.nameLength < folderLength) return false;
    for (let at = folderLength - 1; at >= 0; at--)
      if (other.bytes[other.nameStart + at] !== this.bytes[this.nameStart + at]) return false;
    return true;
  }
}

export interface Merged {
  readonly rows: Row[];
  readonly hints: SetHint[];
  /** The position up to which `rows` has all names that may be present. */
  readonly reach: string;
  /** The bytes of the row that would come next, if the merge has ended before one. */
  readonly nextBytes?: number;
}

/**
 * Merges the listings of a quorum of each replica set (docs/design/ranges.md#a-page). It goes only as far as all of them reach, the
 * **horizon**, and ends after `request.limit` likely rows, after `doubtsMax`, or before a row that does not fit a page with `pageBytes`.
 * A **doubt** is a name on which no quorum agrees. It is left `unread`, as is a long value. Hot path.
 */
export function mergeListings(
  listings: readonly MemberListing[],
  request: ListingRequest,
  sets: Pick<ReplicaSets, 'ofHash'>,
  wallMs: number,
  pageBytes: number,
  doubtsMax: number,
): Merged {
  const { isReverse, prefixLength, delimiter, wantsValues } = request;
  let horizon = isReverse ? request.from : request.to;
  for (const { listing } of listings) if (listing.reach < horizon !== isReverse) horizon = listing.reach;
  const rows: Row[] = [];
  const hints: SetHint[] = [];
  const holders: MemberListing[] = [];
  let rowsLeft = request.limit;
  let doubtsLeft = doubtsMax;
  let [shownBytes, unreadBytes] = [pageBytes, 0];
  for (
    let count = findNextName(listings, holders, isReverse);
    count !== 0;
    count = findNextName(listings, holders, isReverse)
  ) {
    const first = holders[0].listing;
    if (isBelow(first, horizon) === isReverse) break;
    if (rowsLeft <= 0 || doubtsLeft <= 0 || unreadBytes >= RANGE_PAGE_BYTES)
      return { rows, hints, reach: positionBefore(first, isReverse) };
    const set = sets.ofHash(first.hash);
    const agreed = agreedEntry(holders, count, set, wallMs);
    const folderLength = folderLengthOf(first.bytes, first.nameStart, first.nameLength, prefixLength, delimiter);
    const row = new Row(first, set, folderLength);
    let seemsPresent = false;
    let valueLength = 0;
    for (let at = 0; at < count; at++) {
      seemsPresent ||= holders[at].listing.isLive;
      valueLength = Math.max(valueLength, holders[at].listing.valueLength);
    }
    row.listedLength = agreed?.valueLength ?? valueLength;
    if (agreed !== undefined) takeAgreedEntry(row, agreed, wantsValues, wallMs);
    if (agreed !== undefined && row.state === 'absent') {
      const { view, stampStart } = agreed;
      hints.push({ set, name: row.name, counter: stampCounter(view, stampStart), node: stampNode(view, stampStart) });
      if (seemsPresent && folderLength !== 0) return { rows, hints, reach: row.positionAfter(false, isReverse) };
    } else {
      const nextBytes = row.shownLength + (wantsValues && folderLength === 0 ? row.listedLength : 0);
      if (!fitsRangePage(shownBytes, nextBytes))
        return { rows, hints, reach: positionBefore(first, isReverse), nextBytes };
      seemsPresent ||= row.state === 'present';
      rows.push(row);
      row.hasSkipped = seemsPresent && folderLength !== 0;
      if (seemsPresent) rowsLeft--;
      if (agreed === undefined) doubtsLeft--;
      shownBytes += nextBytes;
      if (row.state === 'unread') unreadBytes += row.listedLength;
    }
    for (let at = 0; at < count; at++) holders[at].listing.advance();
    if (row.hasSkipped)
      for (const { listing } of listings) while (!listing.isAtEnd && row.hasInFolder(listing)) listing.advance();
  }
  return { rows, hints, reach: horizon };
}

/** Puts the listings that have the next name first into `holders`, and returns their number. */
function findNextName(listings: readonly MemberListing[], holders: MemberListing[], isReverse: boolean): number {
  let count = 0;
  for (const one of listings) {
    if (one.listing.isAtEnd) continue;
    const order = count === 0 ? 0 : compareNames(one.listing, holders[0].listing);
    if (order === 0) holders[count++] = one;
    else if (order < 0 !== isReverse) {
      holders[0] = one;
      count = 1;
    }
  }
  return count;
}

function compareNames(one: Listing, other: Listing): number {
  const { view, nameStart, nameLength } = one;
  const otherStart = other.nameStart;
  const most = Math.min(nameLength, other.nameLength);
  let at = 0;
  while (at + 4 <= most && view.getInt32(nameStart + at, true) === other.view.getInt32(otherStart + at, true)) at += 4;
  while (at < most && one.bytes[nameStart + at] === other.bytes[otherStart + at]) at++;
  return at < most ? one.bytes[nameStart + at] - other.bytes[otherStart + at] : nameLength - other.nameLength;
}

function isBelow({ bytes, nameStart, nameLength }: Listing, bound: string): boolean {
  const most = Math.min(nameLength, bound.length);
  let at = 0;
  while (at < most && bytes[nameStart + at] === bound.charCodeAt(at)) at++;
  return at < most ? bytes[nameStart + at] < bound.charCodeAt(at) : nameLength < bound.length;
}

function positionBefore({ bytes, nameStart, nameLength }: Listing, isReverse: boolean): string {
  return positionAfter(latin1Of(bytes, nameStart, nameStart + nameLength), false, !isReverse);
}

/**
 * The version that a quorum `get` would return without a repair or a round, if the first `count` holders show one. An entry with the
 * value is preferred.
 */
function agreedEntry(
  holders: readonly MemberListing[],
  count: number,
  set: ReplicaSet,
  wallMs: number,
): Listing | undefined {
  for (let at = 0; at < count; at++) {
    let entry = holders[at].listing;
    const { standing, expiresAtMs } = entry;
    // A serial value expires only through a round, and a plain one at first through a repair.
    if (standing === Standing.unsure || (standing !== Standing.plain && expiresAtMs !== 0 && expiresAtMs <= wallMs))
      continue;
    if (hasJustExpired(expiresAtMs, wallMs)) continue;
    let agreeing = 0;
    for (let other = at; other < count; other++) {
      const { member, listing } = holders[other];
      const index = set.members.indexOf(member);
      if (index === -1 || (other !== at && !listing.hasVersionOf(entry))) continue;
      agreeing |= 1 << index;
      if (listing.carriesValue) entry = listing;
    }
    // An opening is decided only if all replicas have taken it.
    const areAll = agreeing === (1 << set.members.length) - 1;
    if (standing === Standing.opening ? areAll : hasMajority(set, agreeing)) return entry;
  }
  return undefined;
}

function takeAgreedEntry(row: Row, entry: Listing, wantsValues: boolean, wallMs: number): void {
  const { expiresAtMs } = entry;
  if (!entry.hasValue || (expiresAtMs !== 0 && expiresAtMs <= wallMs)) row.state = 'absent';
  else if (entry.isCollection || row.folderLength !== 0 || !wantsValues) {
    row.state = 'present';
    if (entry.isCollection) row.kind = entry.bytes[entry.payloadStart];
  } else if (entry.carriesValue) {
    row.state = 'present';
    row.valueBytes = entry.bytes;
    row.valueView = entry.view;
    row.valueStart = entry.payloadStart;
    row.valueLength = entry.valueLength;
  } else if (entry.standing === Standing.opening) {
    // The ballot of an opening is the stamp of what it writes.
    row.decided = {
      counter: stampCounter(entry.view, entry.stampStart),
      node: stampNode(entry.view, entry.stampStart),
    };
  }
}
