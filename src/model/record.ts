import {
  counterHash,
  EXPIRES_AT_MS_MAX,
  isRegisterShape,
  isSerialState,
  keyHash,
  Namespace,
  viewOf,
} from '@memdb/protocol';
import { isWellFormedPageBody, PAGE_KEY_BYTES } from './page.js';

/**
 * The record: the unit of the log in memory, on disk and on the wire (docs/design/log-format.md). Little-endian, 4-byte
 * aligned:
 *
 *      0 u32 lsnLow       low half of the record's LSN
 *      4 u32 checksum     contentHash of bytes 8 to the padded end, plus salt, modulo 2^32
 *      8 u32 kindLength   kind in the top 4 bits, bytes of header, key and value in the low 28; 0 ends the chain
 *     12 u16 keyLength
 *     14 u16 node         node number of the stamp
 *     16 u32 counterLow
 *     20 u32 counterHigh  low 21 bits; the upper 11 are flags
 *     24 key, u64 expiry if the record expires, value, zero bytes up to a multiple of 4
 *
 * Accessors take a view and the record's offset; they are hot.
 */
export const RECORD_HEADER_BYTES = 24;
/** The largest possible record, since the length field has 28 bits. */
export const RECORD_BYTES_MAX: number = 2 ** 28 - 4;

/** Kinds of records. Numbers are part of the format and are never reused. */
export const RecordKind = {
  batchHeader: 1,
  value: 2,
  tombstone: 3,
  /** A record of the node's own metadata, named by the record's key. Never sent to a peer. */
  meta: 4,
  /** A Paxos acceptor's state of a key. The record's timestamp is the accepted ballot (`serial-record.ts`). */
  serial: 5,
  /** One node's totals of additions to and subtractions from a counter (`counter-entry.ts`). */
  counterEntry: 6,
  /**
   * A Paxos acceptor's state of a counter's register (the sum of its adds made through Paxos), keyed by the counter's
   * name.
   */
  register: 7,
  /** A B+tree page of a collection (`page.ts`). It has no timestamp, and is indexed separately from keys. */
  page: 8,
  /** A counter entry as a deletion saw it. It ends the entry's states up to its stamp, and is subtracted from later ones. */
  counterRemoval: 9,
} as const;
export type RecordKind = (typeof RecordKind)[keyof typeof RecordKind];

/**
 * The index namespace for the per-node entries of counters. It extends the protocol's `Namespace`, which has values
 * only for keys and for the Paxos-managed part of counters.
 */
export const COUNTER_ENTRY_NAMESPACE = 2;
const COUNTER_REMOVAL_NAMESPACE = 3;

/** Whether a record of this kind is an entry of a counter, or the removal of one. Hot path. */
export function isEntryKind(kind: number): boolean {
  return kind === RecordKind.counterEntry || kind === RecordKind.counterRemoval;
}

/**
 * The namespace of a record's key: a `Namespace`, or that of entries or of removals. Records in different namespaces are
 * unrelated, even with equal keys and hashes. Hot path.
 */
export function namespaceOf(kind: number): number {
  if (kind < RecordKind.counterEntry) return Namespace.key;
  if (kind === RecordKind.counterRemoval) return COUNTER_REMOVAL_NAMESPACE;
  return kind === RecordKind.register ? Namespace.counter : COUNTER_ENTRY_NAMESPACE;
}

/** The hash of a key, or of the name of a counter, depending on the `Namespace`. */
export function nameHash(namespace: number, key: Uint8Array, seed: number): number {
  const hash = namespace === Namespace.counter ? counterHash : keyHash;
  return hash(key, viewOf(key), 0, key.length, seed);
}

/** Whether a record of this kind holds a Paxos acceptor's state, for a key or for a counter. Hot path. */
export function isPaxosRecordKind(kind: number): boolean {
  return kind === RecordKind.serial || kind === RecordKind.register;
}

/** The record kind that stores a Paxos acceptor's state for a key or for a counter, depending on `namespace`. */
export function paxosRecordKindOf(namespace: number): RecordKind {
  return namespace === Namespace.counter ? RecordKind.register : RecordKind.serial;
}

/** Whether a record of this kind is a value, a tombstone, or the Paxos state of a key or counter. Hot path. */
export function isVersion(kind: number): boolean {
  return kind === RecordKind.value || kind === RecordKind.tombstone || isPaxosRecordKind(kind);
}

/**
 * Whether records of this kind are indexed, and exchanged with peers: versions of keys and registers, and entries of
 * counters. Pages have their own index, and all other kinds are local to a node. Hot path.
 */
export function isReplicatedKind(kind: number): boolean {
  return (
    kind >= RecordKind.value &&
    kind !== RecordKind.meta &&
    (kind <= RecordKind.register || kind === RecordKind.counterRemoval)
  );
}

/** Flags of records. A reader refuses a flag that it does not know, and one on a kind that cannot carry it. */
export const RecordFlag = {
  /** Flag: the value is preceded by its expiry time (u64 Unix milliseconds), after which the key counts as absent. */
  expires: 1,
} as const;

/** Bytes of the expiry in front of the value of a record that expires. */
export const EXPIRY_BYTES = 8;

const LENGTH_MASK = 0x0fffffff;
const TWO_POW_32 = 4294967296;
const LAMPORT_COUNTER_HIGH_WORD_BITS = 21;
const LAMPORT_COUNTER_HIGH_WORD_MASK: number = 2 ** LAMPORT_COUNTER_HIGH_WORD_BITS - 1;

/** Bytes that a record takes in a segment, from its unpadded length. */
export function paddedRecordBytes(bytes: number): number {
  return (bytes + 3) & ~3;
}

/** Bytes that a record of such a key and value takes in a segment; an expiry counts as part of the value. */
export function recordBytes(keyLength: number, valueLength: number): number {
  return (RECORD_HEADER_BYTES + keyLength + valueLength + 3) & ~3;
}

/** Bytes needed to store this expiry in front of a value: 8, or none if `expiresAtMs` is 0 (never expires). */
export function expiryBytes(expiresAtMs: number): number {
  return expiresAtMs === 0 ? 0 : EXPIRY_BYTES;
}

export function recordLsnLow(view: DataView, offset: number): number {
  return view.getUint32(offset, true);
}
export function recordChecksum(view: DataView, offset: number): number {
  return view.getUint32(offset + 4, true);
}
/** Reads the header word that packs a record's kind and length. It is 0 after the last record. */
export function recordKindLength(view: DataView, offset: number): number {
  return view.getUint32(offset + 8, true);
}
export function kindOf(kindLength: number): number {
  return kindLength >>> 28;
}
/** Extracts a record's unpadded length (header, key and value) from its packed kind-and-length word. */
export function lengthOf(kindLength: number): number {
  return kindLength & LENGTH_MASK;
}
export function recordKeyLength(view: DataView, offset: number): number {
  return view.getUint16(offset + 12, true);
}
export function recordNode(view: DataView, offset: number): number {
  return view.getUint16(offset + 14, true);
}
export function recordCounter(view: DataView, offset: number): number {
  return (
    view.getUint32(offset + 16, true) +
    (view.getUint32(offset + 20, true) & LAMPORT_COUNTER_HIGH_WORD_MASK) * TWO_POW_32
  );
}
/** Reads a record's `RecordFlag` bits, which share a header word with the upper part of its Lamport counter. */
export function recordFlags(view: DataView, offset: number): number {
  return view.getUint32(offset + 20, true) >>> LAMPORT_COUNTER_HIGH_WORD_BITS;
}

/**
 * Size of the id (node number and generation) that follows the counter's name in the key of a counter entry
 * (`counter-entry.ts`).
 */
export const ENTRY_ID_BYTES = 10;
export const COUNTER_ENTRY_VALUE_BYTES = 16;

/**
 * Whether a record is a well-formed counter entry: its key and value have valid lengths, and the node number in its key
 * equals `node`, the record's writer.
 */
export function isWellFormedCounterEntry(
  view: DataView,
  keyStart: number,
  keyLength: number,
  node: number,
  valueLength: number,
): boolean {
  if (keyLength <= ENTRY_ID_BYTES || valueLength !== COUNTER_ENTRY_VALUE_BYTES) return false;
  // Only the node that an entry belongs to writes it.
  return view.getUint16(keyStart + keyLength - ENTRY_ID_BYTES, true) === node;
}

/** Whether this release understands a record's flags and layout. The caller has validated its lengths. Hot path. */
export function isSupportedRecord(view: DataView, offset: number): boolean {
  const flags = recordFlags(view, offset);
  const kindLength = recordKindLength(view, offset);
  const kind = kindOf(kindLength);
  if (flags === 0 && kind < RecordKind.serial) return true;
  const keyLength = recordKeyLength(view, offset);
  if (isPaxosRecordKind(kind)) {
    const end = offset + lengthOf(kindLength);
    const body = offset + RECORD_HEADER_BYTES + keyLength;
    if (flags !== 0 || !isSerialState(view, body, end, recordCounter(view, offset))) return false;
    return kind === RecordKind.serial || isRegisterShape(view, body, end);
  }
  if (kind === RecordKind.page) {
    const body = offset + RECORD_HEADER_BYTES + PAGE_KEY_BYTES;
    return (
      flags === 0 && keyLength === PAGE_KEY_BYTES && isWellFormedPageBody(view, body, offset + lengthOf(kindLength))
    );
  }
  if (isEntryKind(kind)) {
    const keyStart = offset + RECORD_HEADER_BYTES;
    const valueLength = lengthOf(kindLength) - RECORD_HEADER_BYTES - keyLength - (flags === 0 ? 0 : EXPIRY_BYTES);
    if (!isWellFormedCounterEntry(view, keyStart, keyLength, recordNode(view, offset), valueLength)) return false;
    if (flags === 0) return true;
  } else if (kind !== RecordKind.value) return false;
  if (flags !== RecordFlag.expires) return false;
  return (
    lengthOf(kindLength) >= RECORD_HEADER_BYTES + keyLength + EXPIRY_BYTES &&
    isValidExpiry(readExpiry(view, offset + RECORD_HEADER_BYTES + keyLength))
  );
}

/**
 * The expiry of the version at `offset`, Unix milliseconds; 0 when it never expires. The expiry is replicated with the
 * version. A flipped bit in the key's length may lead anywhere, so the offset is checked against the record's
 * end. Hot path.
 */
export function recordExpiresAtMs(view: DataView, offset: number): number {
  if (recordFlags(view, offset) === 0) return 0;
  const at = offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset);
  return at + EXPIRY_BYTES > recordEnd(view, offset) ? 0 : readExpiry(view, at);
}

/** Without the padding. As a bound it is cheaper than `view.byteLength`, which V8 does not inline. Hot path. */
export function recordEnd(view: DataView, offset: number): number {
  return offset + lengthOf(recordKindLength(view, offset));
}

/** Whether the version at `offset` is a value that has expired at wall-clock time `nowMs`. */
export function isExpired(view: DataView, offset: number, nowMs: number): boolean {
  const expiresAtMs = recordExpiresAtMs(view, offset);
  return expiresAtMs !== 0 && expiresAtMs <= nowMs;
}

/** Whether this is a valid expiry: not 0, which means none, and at most `EXPIRES_AT_MS_MAX`. */
export function isValidExpiry(expiresAtMs: number): boolean {
  return expiresAtMs > 0 && expiresAtMs <= EXPIRES_AT_MS_MAX;
}
/** The expiry of a value that is written at wall-clock time `nowMs` with a time to live of `ttlMs`. */
export function expiryAfter(nowMs: number, ttlMs: number): number {
  // Clamped, because the wall clock may be far off.
  return Math.min(EXPIRES_AT_MS_MAX, Math.max(1, Math.ceil(nowMs + ttlMs)));
}
export function readExpiry(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * TWO_POW_32;
}
export function writeExpiry(view: DataView, at: number, expiresAtMs: number): void {
  const high = Math.floor(expiresAtMs / TWO_POW_32);
  view.setUint32(at, expiresAtMs - high * TWO_POW_32, true);
  view.setUint32(at + 4, high, true);
}

/**
 * Writes a record's header, except for the LSN and checksum in its first 8 bytes. `bytes` is the unpadded record
 * length.
 */
export function writeRecordHeader(
  view: DataView,
  offset: number,
  kind: number,
  bytes: number,
  keyLength: number,
  counter: number,
  node: number,
  flags: number,
): void {
  const high = Math.floor(counter / TWO_POW_32);
  view.setUint32(offset + 8, (kind << 28) | bytes, true);
  view.setUint32(offset + 12, keyLength | (node << 16), true);
  view.setUint32(offset + 16, counter - high * TWO_POW_32, true);
  view.setUint32(offset + 20, (high | (flags << LAMPORT_COUNTER_HIGH_WORD_BITS)) >>> 0, true);
}

/**
 * The salt that is added to a record's content hash to form its checksum. It makes a record valid only at its offset,
 * in its segment's generation and under its LSN, since recycled memory and files hold old, valid records. It is linear,
 * so moved records get the difference of two salts and are not hashed again. The multipliers are odd, so one flipped
 * bit always shows.
 */
export function recordSalt(generation: number, offset: number, lsnLow: number): number {
  return (Math.imul(generation, 0x9e3779b1) + Math.imul(offset, 0x85ebca77) + Math.imul(lsnLow, 0xc2b2ae3d)) | 0;
}
