import { readCounter, writeCounter } from './frame.js';
import { APPLIED_OPERATION_BYTES, SerialVerdict } from './operation-ids.js';
import { BALLOT_BYTES, STAMP_BYTES, writeStamp } from './stamp.js';

/**
 * One acceptor's state of one key, as logged and as sent between nodes (PROTOCOL.md, "Serial state"). The counter and
 * node of the accepted ballot precede it: in the header of the record, or as a stamp in the frame.
 *
 *    0 u8 flags · 1 u8 content and more flags · 2 u16 operations · 4 u32 restart count of the accepted ballot
 *    8 promised ballot, flag 2 · stamp of the content, flag 4 · u64 forgotten, flag 8 · u64 forgotten retries, flag 128
 *      base, flag 64: u64 counter, u16 node, u16 content · u64 expiry, flag 16
 *      replies, flag 0x8000: u32 length, bytes
 *      operations of 28 bytes: id 16, stamp of the result 10, u8 verdict, u8 reason of a failure · value
 */
export const SERIAL_FIXED_BYTES = 8;
/** The most operations that a key's Paxos state remembers to deduplicate retries: 28 KiB, plus 8 KiB for a counter. */
export const SERIAL_OPERATIONS_MAX = 1023;
/** When a key's Paxos state drops old operation ids, it keeps at least this many of clients' operations. */
export const SERIAL_OPERATIONS_MIN = 8;

/**
 * What a key's Paxos state holds: nothing ever written, a value or a tombstone. Before the first accept, it describes
 * the ordinary (non-Paxos) version that the key had when the acceptor promised.
 */
export const SerialContent = { never: 0, value: 1, tombstone: 2 } as const;

/** Flag of an encoded Paxos state: the accepted proposal counts as a vote. All flags are in the state's first u16. */
const IS_VOTE_FLAG = 1;
const HAS_PROMISE_FLAG = 2;
const HAS_STAMP_FLAG = 4;
const HAS_DROPPED_ID_BOUND_FLAG = 8;
const HAS_EXPIRY_FLAG = 16;
const DROPPED_ID_BOUND_EQUALS_BALLOT_FLAG = 32;
const HAS_BASE_VERSION_FLAG = 64;
const HAS_DROPPED_RETRY_BOUND_FLAG = 128;
const CONTENT_KIND_MASK = 0x300;
/** Flag of an encoded Paxos state: only plain writes have made its value. */
const IS_PLAIN_VALUE_FLAG = 0x400;
const UNUSED_FLAGS = 0x800;
/**
 * Flag of an encoded Paxos state: it uses cluster format 2, which allows the flags for base, retries and next ballot.
 */
const FORMAT_2_FLAG = 0x1000;
const PROMISES_NEXT_BALLOT_FLAG = 0x2000;
/** Flag of an encoded Paxos state: its value is the root of a collection's tree. It needs cluster format 3. */
const HAS_COLLECTION_ROOT_FLAG = 0x4000;
/** Flag of an encoded Paxos state: it has a string, and the replies kept for retries. It needs cluster format 4. */
const HAS_REPLIES_FLAG = 0x8000;
const REPLIES_LENGTH_BYTES = 4;
const NO_REPLIES = new Uint8Array(0);
/**
 * Sizes in a collection's encoded tree root: each child page's name, and the fixed part (child count, type and size).
 */
const [PAGE_NAME_BYTES, COLLECTION_ROOT_FIXED_BYTES] = [12, 9];

const LAMPORT_COUNTER_BYTES = 8;

/**
 * Value of `SerialHead.baseContent` when the state has no base version. Only a key's first Paxos proposal, made without
 * Prepare, has one: the ordinary version that it builds on.
 */
export const NO_BASE = -1;

/**
 * The header fields of one key's Paxos acceptor state, with their encoding; `SerialState` explains each field. The
 * object is reused, so that reading and writing a state allocates nothing. Hot path.
 */
export class SerialHead {
  acceptedCounter = 0;
  acceptedNode = 0;
  acceptedGeneration = 0;
  promisedCounter = 0;
  promisedNode = 0;
  promisedGeneration = 0;
  isVote = false;
  content: number = SerialContent.never;
  hasRoot = false;
  isPlainValue = false;
  stampCounter = 0;
  stampNode = 0;
  expiresAtMs = 0;
  forgotten = 0;
  /** Whether the state uses the encoding of cluster format 2. Format 1 has no `forgottenRetries` field. */
  isCompact = false;
  forgottenRetries = 0;
  baseContent: number = NO_BASE;
  baseCounter = 0;
  baseNode = 0;
  /** How many recent operations the state remembers in order to deduplicate retries. */
  operations = 0;
  /** The encoded replies of those operations, if the value is a string. After `read` they lie in the buffer read. */
  replies: Uint8Array = NO_REPLIES;

  /**
   * Loads this header from the encoded Paxos state at `start`, and returns the offset of its list of operations.
   * `counter` and `node` are those of the accepted ballot, which is stored separately. Corrupt flags give a wrong
   * result, but no read beyond `limit`.
   */
  read(view: DataView, start: number, counter: number, node: number, limit: number = view.byteLength): number {
    const word = view.getInt32(start, true);
    const flags = start + headerBytesForFlags(word) > limit ? word & CONTENT_KIND_MASK : word;
    const generation = view.getUint32(start + 4, true);
    this.acceptedCounter = counter;
    this.acceptedNode = node;
    this.acceptedGeneration = generation;
    this.isVote = (flags & IS_VOTE_FLAG) !== 0;
    this.isCompact = (flags & FORMAT_2_FLAG) !== 0;
    this.content = (flags & CONTENT_KIND_MASK) >> 8;
    this.hasRoot = (flags & HAS_COLLECTION_ROOT_FLAG) !== 0;
    this.isPlainValue = (flags & IS_PLAIN_VALUE_FLAG) !== 0;
    this.operations = word >>> 16;
    let at = start + SERIAL_FIXED_BYTES + ((flags & HAS_PROMISE_FLAG) === 0 ? 0 : BALLOT_BYTES);
    const hasStamp = (flags & HAS_STAMP_FLAG) !== 0;
    this.stampCounter = hasStamp ? readCounter(view, at) : counter;
    this.stampNode = hasStamp ? view.getUint16(at + 8, true) : node;
    if (hasStamp) at += STAMP_BYTES;
    if ((flags & HAS_PROMISE_FLAG) === 0) {
      this.promisedCounter = (flags & PROMISES_NEXT_BALLOT_FLAG) === 0 ? counter : this.nextCounter;
      this.promisedNode = node;
      this.promisedGeneration = generation;
    } else {
      this.promisedCounter = readCounter(view, start + SERIAL_FIXED_BYTES);
      this.promisedNode = view.getUint16(start + SERIAL_FIXED_BYTES + 8, true);
      this.promisedGeneration = view.getUint32(start + SERIAL_FIXED_BYTES + 12, true);
    }
    this.forgotten = (flags & DROPPED_ID_BOUND_EQUALS_BALLOT_FLAG) === 0 ? 0 : counter;
    if ((flags & HAS_DROPPED_ID_BOUND_FLAG) !== 0) {
      this.forgotten = readCounter(view, at);
      at += LAMPORT_COUNTER_BYTES;
    }
    this.forgottenRetries = this.forgotten;
    if ((flags & HAS_DROPPED_RETRY_BOUND_FLAG) !== 0) {
      this.forgottenRetries = readCounter(view, at);
      at += LAMPORT_COUNTER_BYTES;
    }
    this.baseContent = NO_BASE;
    if ((flags & HAS_BASE_VERSION_FLAG) !== 0) {
      this.baseCounter = readCounter(view, at);
      this.baseNode = view.getUint16(at + 8, true);
      this.baseContent = view.getUint16(at + 10, true);
      at += STAMP_BYTES;
    }
    this.expiresAtMs = (flags & HAS_EXPIRY_FLAG) === 0 ? 0 : readCounter(view, at);
    if ((flags & HAS_EXPIRY_FLAG) !== 0) at += LAMPORT_COUNTER_BYTES;
    this.replies = NO_REPLIES;
    return (flags & HAS_REPLIES_FLAG) === 0 ? at : this.#readReplies(view, at);
  }

  #readReplies(view: DataView, at: number): number {
    const end = Math.min(endOfReplies(view, at), view.byteLength);
    const first = at + REPLIES_LENGTH_BYTES;
    if (end > first) this.replies = new Uint8Array(view.buffer, view.byteOffset + first, end - first);
    return end;
  }

  dropReplies(): void {
    this.replies = NO_REPLIES;
  }

  /** The counter of the proposer's next ballot. In format 2, accepting a proposal implicitly promises this ballot. */
  get nextCounter(): number {
    return Math.max(this.acceptedCounter, this.stampCounter) + 1;
  }

  /**
   * Whether the key holds a collection. `hasRoot` alone does not say so: a deleted key may keep a root to store replies
   * for retries.
   */
  get isCollection(): boolean {
    return this.hasRoot && this.content === SerialContent.value;
  }

  /** Whether the promised and the accepted ballot come from the same node, with no restart in between. */
  get promisesProposer(): boolean {
    return this.promisedNode === this.acceptedNode && this.promisedGeneration === this.acceptedGeneration;
  }

  /** Whether the promised ballot is exactly the proposer's next one, which format 2 encodes as a single flag. */
  get promisesNext(): boolean {
    return (
      this.isCompact && this.acceptedCounter !== 0 && this.promisesProposer && this.promisedCounter === this.nextCounter
    );
  }

  /** The encoded size of this header in bytes. */
  get bytes(): number {
    const { length } = this.replies;
    return headerBytesForFlags(this.#flags) + (length === 0 ? 0 : REPLIES_LENGTH_BYTES + length);
  }

  /**
   * Encodes this header at `start` and returns the offset after it. The caller stores the accepted ballot's counter and
   * node separately.
   */
  write(view: DataView, start: number): number {
    const flags = this.#flags;
    view.setUint32(start, flags | (this.content << 8) | (this.operations << 16), true);
    view.setUint32(start + 4, this.acceptedGeneration, true);
    let at = start + SERIAL_FIXED_BYTES;
    if ((flags & HAS_PROMISE_FLAG) !== 0) {
      writeStamp(view, at, this.promisedCounter, this.promisedNode);
      view.setUint32(at + STAMP_BYTES, this.promisedGeneration, true);
      at += BALLOT_BYTES;
    }
    if ((flags & HAS_STAMP_FLAG) !== 0) {
      writeStamp(view, at, this.stampCounter, this.stampNode);
      at += STAMP_BYTES;
    }
    if ((flags & HAS_DROPPED_ID_BOUND_FLAG) !== 0) {
      writeCounter(view, at, this.forgotten);
      at += LAMPORT_COUNTER_BYTES;
    }
    if ((flags & HAS_DROPPED_RETRY_BOUND_FLAG) !== 0) {
      writeCounter(view, at, this.forgottenRetries);
      at += LAMPORT_COUNTER_BYTES;
    }
    if ((flags & HAS_BASE_VERSION_FLAG) !== 0) {
      writeStamp(view, at, this.baseCounter, this.baseNode | (this.baseContent << 16));
      at += STAMP_BYTES;
    }
    if ((flags & HAS_EXPIRY_FLAG) !== 0) {
      writeCounter(view, at, this.expiresAtMs);
      at += LAMPORT_COUNTER_BYTES;
    }
    if ((flags & HAS_REPLIES_FLAG) === 0) return at;
    const { replies } = this;
    view.setUint32(at, replies.length, true);
    at += REPLIES_LENGTH_BYTES;
    for (let index = 0; index < replies.length; index++) view.setUint8(at + index, replies[index]);
    return at + replies.length;
  }

  get #flags(): number {
    const { acceptedCounter, forgotten } = this;
    let flags = (this.isVote ? IS_VOTE_FLAG : 0) | (this.hasRoot ? HAS_COLLECTION_ROOT_FLAG : 0);
    if (this.promisesNext) flags |= PROMISES_NEXT_BALLOT_FLAG;
    else if (this.promisedCounter !== acceptedCounter || !this.promisesProposer) flags |= HAS_PROMISE_FLAG;
    if (this.stampCounter !== acceptedCounter || this.stampNode !== this.acceptedNode) flags |= HAS_STAMP_FLAG;
    if (forgotten !== 0)
      flags |= forgotten === acceptedCounter ? DROPPED_ID_BOUND_EQUALS_BALLOT_FLAG : HAS_DROPPED_ID_BOUND_FLAG;
    if (this.expiresAtMs !== 0) flags |= HAS_EXPIRY_FLAG;
    if (this.replies.length !== 0) flags |= HAS_REPLIES_FLAG;
    if (!this.isCompact) return flags;
    if (this.isPlainValue && this.content === SerialContent.value) flags |= IS_PLAIN_VALUE_FLAG;
    if (this.forgottenRetries !== forgotten) flags |= HAS_DROPPED_RETRY_BOUND_FLAG;
    return flags | FORMAT_2_FLAG | (this.baseContent === NO_BASE ? 0 : HAS_BASE_VERSION_FLAG);
  }
}

/** Where the replies end whose length is at `at`. A corrupt length gives a wrong result, but no read outside `view`. */
function endOfReplies(view: DataView, at: number): number {
  const first = at + REPLIES_LENGTH_BYTES;
  return first > view.byteLength ? first : first + view.getUint32(at, true);
}

/** By the low byte of the flags. */
const HEADER_BYTES: Uint8Array = Uint8Array.from({ length: 256 }, (_, flags) => {
  return (
    SERIAL_FIXED_BYTES +
    ((flags & HAS_PROMISE_FLAG) === 0 ? 0 : BALLOT_BYTES) +
    ((flags & HAS_STAMP_FLAG) === 0 ? 0 : STAMP_BYTES) +
    ((flags & HAS_DROPPED_ID_BOUND_FLAG) === 0 ? 0 : LAMPORT_COUNTER_BYTES) +
    ((flags & HAS_DROPPED_RETRY_BOUND_FLAG) === 0 ? 0 : LAMPORT_COUNTER_BYTES) +
    ((flags & HAS_BASE_VERSION_FLAG) === 0 ? 0 : STAMP_BYTES) +
    ((flags & HAS_EXPIRY_FLAG) === 0 ? 0 : LAMPORT_COUNTER_BYTES)
  );
});

/** Without the replies. */
function headerBytesForFlags(flags: number): number {
  return HEADER_BYTES[flags & 0xff];
}

/** Flags of the optional header fields of a Paxos state, in their encoded order. Each field begins with a u64. */
const OPTIONAL_FIELD_FLAGS: readonly number[] = [
  HAS_PROMISE_FLAG,
  HAS_STAMP_FLAG,
  HAS_DROPPED_ID_BOUND_FLAG,
  HAS_DROPPED_RETRY_BOUND_FLAG,
  HAS_BASE_VERSION_FLAG,
  HAS_EXPIRY_FLAG,
];

/**
 * Whether `[start, end)` is a well-formed encoded Paxos state of a key. `counter` is the counter of its accepted
 * ballot, which is stored separately. Hot path.
 */
export function isSerialState(view: DataView, start: number, end: number, counter: number): boolean {
  if (end - start < SERIAL_FIXED_BYTES) return false;
  const flags = view.getUint16(start, true);
  const operations = serialOperations(view, start);
  if (!areValidFlags(flags, counter) || operations > SERIAL_OPERATIONS_MAX) return false;
  if (counter === 0 && view.getUint32(start + 4, true) !== 0) return false;
  const valueAt = start + serialValueOffset(view, start);
  const isValue = serialContent(view, start) === SerialContent.value;
  if (valueAt > end || (!isValue && (flags & (HAS_EXPIRY_FLAG | IS_PLAIN_VALUE_FLAG)) !== 0)) return false;
  if (
    (flags & HAS_COLLECTION_ROOT_FLAG) === 0
      ? !isValue && valueAt !== end
      : !isWellFormedCollectionRoot(view, valueAt, end)
  )
    return false;
  // The counter in every field must be below 2^53.
  let at = start + SERIAL_FIXED_BYTES;
  for (let index = 0; index < OPTIONAL_FIELD_FLAGS.length; index++) {
    const field = flags & OPTIONAL_FIELD_FLAGS[index];
    if (field === 0) continue;
    if (view.getUint32(at + 4, true) >>> 21 !== 0) return false;
    if (field === HAS_BASE_VERSION_FLAG && view.getUint16(at + 10, true) > SerialContent.tombstone) return false;
    at += headerBytesForFlags(field) - SERIAL_FIXED_BYTES;
  }
  if ((flags & HAS_REPLIES_FLAG) !== 0 && view.getUint32(at, true) === 0) return false;
  for (at = valueAt - operations * APPLIED_OPERATION_BYTES; at < valueAt; at += APPLIED_OPERATION_BYTES) {
    if (view.getUint32(at + 4, true) >>> 21 !== 0 || view.getUint32(at + 20, true) >>> 21 !== 0) return false;
    const verdictAndReason = view.getUint16(at + APPLIED_OPERATION_BYTES - 2, true);
    if (verdictAndReason > 255 && (verdictAndReason & 255) !== SerialVerdict.failed) return false;
  }
  return true;
}

function isWellFormedCollectionRoot(view: DataView, start: number, end: number): boolean {
  const left = end - start - COLLECTION_ROOT_FIXED_BYTES;
  return left >= 0 && left >= view.getUint16(start, true) * PAGE_NAME_BYTES;
}

function areValidFlags(flags: number, counter: number): boolean {
  if ((flags & CONTENT_KIND_MASK) >> 8 > SerialContent.tombstone || (flags & UNUSED_FLAGS) !== 0) return false;
  if ((flags & HAS_DROPPED_ID_BOUND_FLAG) !== 0 && (flags & DROPPED_ID_BOUND_EQUALS_BALLOT_FLAG) !== 0) return false;
  if ((flags & HAS_PROMISE_FLAG) !== 0 && (flags & PROMISES_NEXT_BALLOT_FLAG) !== 0) return false;
  const compactOnly =
    HAS_BASE_VERSION_FLAG |
    HAS_DROPPED_RETRY_BOUND_FLAG |
    PROMISES_NEXT_BALLOT_FLAG |
    HAS_COLLECTION_ROOT_FLAG |
    IS_PLAIN_VALUE_FLAG |
    HAS_REPLIES_FLAG;
  if ((flags & FORMAT_2_FLAG) === 0 && (flags & compactOnly) !== 0) return false;
  return counter !== 0 || (flags & (IS_VOTE_FLAG | FORMAT_2_FLAG)) === 0;
}

/**
 * Offset of the value within the encoded Paxos state at `start`. Corrupt flags give a wrong result, but no read outside
 * `view`. Hot path.
 */
export function serialValueOffset(view: DataView, start: number): number {
  const flags = view.getUint16(start, true);
  const fixed = headerBytesForFlags(flags);
  const operationsAt = (flags & HAS_REPLIES_FLAG) === 0 ? fixed : endOfReplies(view, start + fixed) - start;
  return operationsAt + serialOperations(view, start) * APPLIED_OPERATION_BYTES;
}
/** The bytes of the replies that the encoded Paxos state at `start` keeps beside a string. Hot path. */
export function serialRepliesBytes(view: DataView, start: number): number {
  const flags = view.getUint16(start, true);
  if ((flags & HAS_REPLIES_FLAG) === 0) return 0;
  const at = start + headerBytesForFlags(flags);
  return endOfReplies(view, at) - at;
}
/** Whether the encoded Paxos state at `start` holds a value, a tombstone or nothing, as a `SerialContent`. Hot path. */
export function serialContent(view: DataView, start: number): number {
  return view.getUint8(start + 1) & (CONTENT_KIND_MASK >> 8);
}
/** How many recent operations the encoded Paxos state at `start` remembers to deduplicate retries. Hot path. */
export function serialOperations(view: DataView, start: number): number {
  return view.getUint16(start + 2, true);
}
/** Expiry (Unix ms) of the value in the encoded Paxos state at `start`; 0 if it never expires. Hot path. */
export function serialExpiresAtMs(view: DataView, start: number, limit: number = view.byteLength): number {
  const flags = view.getUint8(start);
  const end = start + headerBytesForFlags(flags);
  return (flags & HAS_EXPIRY_FLAG) === 0 || end > limit ? 0 : readCounter(view, end - LAMPORT_COUNTER_BYTES);
}
/** Whether the proposal in the encoded Paxos state at `start` counts as this acceptor's vote. Hot path. */
export function serialIsVote(view: DataView, start: number): boolean {
  return (view.getUint8(start) & IS_VOTE_FLAG) !== 0;
}
/** Whether only plain writes have made the value of the encoded Paxos state at `start`. Hot path. */
export function serialIsPlainValue(view: DataView, start: number): boolean {
  return (view.getUint16(start, true) & IS_PLAIN_VALUE_FLAG) !== 0;
}
/** Whether the value of the encoded Paxos state at `start` is the root of a collection's tree. Hot path. */
export function serialHasRoot(view: DataView, start: number): boolean {
  return (view.getUint16(start, true) & HAS_COLLECTION_ROOT_FLAG) !== 0;
}
