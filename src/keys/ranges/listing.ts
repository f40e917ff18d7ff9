import {
  BodyReader,
  boundBytes,
  copyBytes,
  type OutgoingBuffer,
  readBound,
  readCounter,
  STAMP_BYTES,
  viewOf,
  writeBound,
  writeCounter,
  writeStamp,
} from '@memdb/protocol';
import { contentsOffset, readSummary } from '../../model/page.js';
import { RecordKind } from '../../model/record.js';
import { isFirm } from '../../model/serial-record.js';
import type { FoundRecord } from '../../storage/index/found-record.js';

/** A **listing** is one replica's part of a page: its records in the order of the range (PROTOCOL.md, "Ranges between nodes"). Hot path. */

export const ListingStatus = { listed: 0, building: 1, 'no-room': 2 } as const;

/** What the version of an entry is. `unsure` agrees with nothing: a promise, a state that is no vote or is not synced, or a write that its coordinator may withdraw. */
export const Standing = { plain: 0, firm: 1, opening: 2, unsure: 3 } as const;

/** `live`: by the clock of the replica, which has thus skipped the rest of the name's folder. `carried`: the payload is the value. */
const EntryFlag = { value: 1, live: 2, collection: 4, carried: 8 } as const;

/** A longer value is left to a `get`. */
export const CARRIED_VALUE_BYTES_MAX = 1024;

/** The offsets of an entry's fields. The name follows them, and then the payload. */
const [STANDING, FLAGS, NAME_LENGTH, HASH, VALUE_LENGTH, VERSION, EXPIRY] = [0, 1, 2, 4, 8, 12, 28];
export const ENTRY_FIXED_BYTES = 36;
/** The status, whether any entry is an opening, and the bytes of the entries. */
const LISTING_FIXED_BYTES = 6;

/** Empties `out` first. */
export function beginListing(out: OutgoingBuffer, status: number): void {
  out.clearAndShrink();
  out.reserve(LISTING_FIXED_BYTES);
  out.view.setUint16(0, status, true);
  out.view.setUint32(2, 0, true);
}

/** The listing has all records from the start of its request up to the position `reach`. */
export function finishListing(out: OutgoingBuffer, reach: string): void {
  out.view.setUint32(2, out.end - LISTING_FIXED_BYTES, true);
  const at = out.reserve(boundBytes(reach));
  writeBound(out.view, at, reach);
}

/** What a replica knows of a record beside what it has found. */
export interface EntryFacts {
  hash: number;
  nameLength: number;
  isLive: boolean;
  isSynced: boolean;
  isUnconfirmed: boolean;
  carriesValue: boolean;
}

export function appendEntry(out: OutgoingBuffer, found: FoundRecord, facts: EntryFacts): void {
  const { serial, head } = found;
  const { nameLength, isLive } = facts;
  const hasValue = found.kind === RecordKind.value;
  const isCollection = serial && head.isCollection;
  const isCarried = facts.carriesValue && isLive && !isCollection && found.valueLength <= CARRIED_VALUE_BYTES_MAX;
  const flags =
    (hasValue ? EntryFlag.value : 0) |
    (isLive ? EntryFlag.live : 0) |
    (isCollection ? EntryFlag.collection : 0) |
    (isCarried ? EntryFlag.carried : 0);
  const isVote = head.isVote && head.acceptedCounter !== 0 && facts.isSynced;
  const isSure = serial ? isVote : !facts.isUnconfirmed;
  const standing = !isSure
    ? Standing.unsure
    : !serial
      ? Standing.plain
      : isFirm(head)
        ? Standing.firm
        : Standing.opening;
  const valueLength = hasValue && !isCollection ? found.valueLength : 0;
  const at = out.reserve(ENTRY_FIXED_BYTES + nameLength + payloadBytes(flags, valueLength));
  const { bytes, view } = out;
  if (standing === Standing.opening) bytes[1] = 1;
  view.setUint32(at + STANDING, standing | (flags << 8) | (nameLength << 16), true);
  view.setInt32(at + HASH, facts.hash, true);
  view.setUint32(at + VALUE_LENGTH, valueLength, true);
  writeCounter(view, at + VERSION, serial ? head.acceptedCounter : found.counter);
  view.setUint32(at + VERSION + 8, serial ? head.acceptedNode : found.node, true);
  view.setUint32(at + VERSION + 12, serial ? head.acceptedGeneration : 0, true);
  writeCounter(view, at + EXPIRY, hasValue ? found.expiresAtMs : 0);
  const nameStart = found.keyStart + found.keyLength - nameLength;
  copyBytes(bytes, view, at + ENTRY_FIXED_BYTES, found.bytes, found.view, nameStart, nameLength);
  const payload = at + ENTRY_FIXED_BYTES + nameLength;
  if (isCarried) copyBytes(bytes, view, payload, found.bytes, found.view, found.valueStart, valueLength);
  else if (isCollection) bytes[payload] = readSummary(found.view, contentsOffset(found.view, found.valueStart)).type;
  else if (!hasValue) writeStamp(view, payload, found.counter, found.node);
}

/** The value, or the type of a collection, or the stamp of a deletion. */
function payloadBytes(flags: number, valueLength: number): number {
  if ((flags & EntryFlag.carried) !== 0) return valueLength;
  if ((flags & EntryFlag.collection) !== 0) return 1;
  return (flags & EntryFlag.value) === 0 ? STAMP_BYTES : 0;
}

/** Reads a listing where it lies, entry by entry. */
export class Listing {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly status: number;
  readonly hasOpenings: boolean;
  readonly reach: string = '';
  /** The offset of the current entry. */
  #at: number = LISTING_FIXED_BYTES;
  readonly #end: number;

  /** It keeps `bytes`. Throws ProtocolError. */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.view = viewOf(bytes);
    const body = new BodyReader('listing', bytes, this.view, 0, bytes.length);
    this.status = body.u8('status');
    if (this.status > ListingStatus['no-room']) body.fail(`status ${this.status}`);
    this.hasOpenings = body.flag('openings');
    body.skip(body.u32('length of the entries'), 'entries');
    this.#end = body.at;
    if (this.status === ListingStatus.listed) this.reach = readBound(body, bytes, 'reach', true);
    body.finish();
    while (this.#at + ENTRY_FIXED_BYTES <= this.#end) this.advance();
    if (this.#at !== this.#end) body.fail('an entry is cut');
    this.#at = LISTING_FIXED_BYTES;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#end;
  }

  advance(): void {
    this.#at = this.payloadStart + payloadBytes(this.#flags, this.valueLength);
  }

  get #flags(): number {
    return this.bytes[this.#at + FLAGS];
  }

  get standing(): number {
    return this.bytes[this.#at + STANDING];
  }

  get hasValue(): boolean {
    return (this.#flags & EntryFlag.value) !== 0;
  }

  get isLive(): boolean {
    return (this.#flags & EntryFlag.live) !== 0;
  }

  get isCollection(): boolean {
    return (this.#flags & EntryFlag.collection) !== 0;
  }

  get carriesValue(): boolean {
    return (this.#flags & EntryFlag.carried) !== 0;
  }

  get hash(): number {
    return this.view.getUint32(this.#at + HASH, true);
  }

  get expiresAtMs(): number {
    return readCounter(this.view, this.#at + EXPIRY);
  }

  get nameStart(): number {
    return this.#at + ENTRY_FIXED_BYTES;
  }

  get nameLength(): number {
    return this.view.getUint16(this.#at + NAME_LENGTH, true);
  }

  get payloadStart(): number {
    return this.nameStart + this.nameLength;
  }

  get valueLength(): number {
    return this.view.getUint32(this.#at + VALUE_LENGTH, true);
  }

  /** Where the stamp of a deletion or of a plain value is. */
  get stampStart(): number {
    return this.hasValue ? this.#at + VERSION : this.payloadStart;
  }

  /** An eviction has the stamp of the value that it evicts, so the kinds count too. */
  hasVersionOf(other: Listing): boolean {
    if (this.standing !== other.standing || this.hasValue !== other.hasValue) return false;
    for (let field = VERSION; field < EXPIRY; field += 4)
      if (this.view.getInt32(this.#at + field, true) !== other.view.getInt32(other.#at + field, true)) return false;
    return true;
  }
}
