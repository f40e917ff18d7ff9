import type { KeyValue } from '../model/key-value.js';
import { RECORD_HEADER_BYTES, recordKeyLength } from '../model/record.js';
import { sameBytes } from '../model/same-bytes.js';
import type { ReplyTarget } from '../requests/replies.js';
import { Request } from '../requests/request.js';
import type { Appended } from '../storage/log/options.js';
import type { Segment } from '../storage/log/segment.js';
import { WriteLoad } from './write-load.js';

const INITIAL_CAPACITY = 256;

/** Its connection has since made a write to the key that needs fewer replicas. */
const FOLLOWED_BY_WEAKER = 1;
const PATIENT = 2;

/**
 * Writes waiting for their replicas, in LSN order: a ring buffer of parallel arrays, with no object per write. All
 * entries of one queue need the same number of acknowledgements from the same replicas, so that one commit point
 * releases all writes before it. Hot path.
 */
export class PendingWrites {
  #ringIndexMask = INITIAL_CAPACITY - 1;
  #head = 0;
  #size = 0;
  #lsn: Float64Array = new Float64Array(INITIAL_CAPACITY);
  #lamportCounter: Float64Array = new Float64Array(INITIAL_CAPACITY);
  #deadlineMs: Float64Array = new Float64Array(INITIAL_CAPACITY);
  #bound: Float64Array = new Float64Array(INITIAL_CAPACITY);
  #since: Float64Array = new Float64Array(INITIAL_CAPACITY);
  #correlation: Uint32Array = new Uint32Array(INITIAL_CAPACITY);
  #opcode: Uint8Array = new Uint8Array(INITIAL_CAPACITY);
  #flags: Uint8Array = new Uint8Array(INITIAL_CAPACITY);
  /** For each write, the log segment of its record, which is read again if the write needs a newer Lamport stamp. */
  #recordSegment: (Segment | undefined)[] = new Array(INITIAL_CAPACITY).fill(undefined);
  #recordOffset: Uint32Array = new Uint32Array(INITIAL_CAPACITY);
  #recordBytes: Uint32Array = new Uint32Array(INITIAL_CAPACITY);
  #keyHash: Uint32Array = new Uint32Array(INITIAL_CAPACITY);
  #replyTarget: (ReplyTarget | undefined)[] = new Array(INITIAL_CAPACITY).fill(undefined);
  readonly #admissionControl: WriteLoad;

  constructor(load: WriteLoad = new WriteLoad()) {
    this.#admissionControl = load;
  }

  get size(): number {
    return this.#size;
  }

  /**
   * Queues the write of `request`, which was appended to the log as `record` with Lamport counter `counter`. Hot path.
   */
  push(request: Request, lsn: number, counter: number, record: Appended): void {
    if (this.#size > this.#ringIndexMask) this.#grow();
    const slot = (this.#head + this.#size) & this.#ringIndexMask;
    this.#lsn[slot] = lsn;
    this.#lamportCounter[slot] = counter;
    this.#deadlineMs[slot] = request.deadlineMs;
    this.#bound[slot] = request.terms.bound;
    this.#since[slot] = request.terms.since;
    this.#correlation[slot] = request.correlation;
    this.#opcode[slot] = request.opcode;
    this.#flags[slot] = request.isPatient ? PATIENT : 0;
    this.#recordSegment[slot] = record.segment;
    this.#recordOffset[slot] = record.offset;
    this.#recordBytes[slot] = record.bytes;
    this.#keyHash[slot] = request.keyValue.hash;
    this.#replyTarget[slot] = request.target;
    this.#size++;
    this.#admissionControl.add(record.bytes);
  }

  /** Ring-buffer slot of the oldest pending write; valid only while the queue is not empty. */
  get headSlot(): number {
    return this.#head;
  }
  /** Ring-buffer slot of the write that is `index` places after the oldest. */
  slotAt(index: number): number {
    return (this.#head + index) & this.#ringIndexMask;
  }
  lsn(slot: number): number {
    return this.#lsn[slot];
  }
  counter(slot: number): number {
    return this.#lamportCounter[slot];
  }
  deadlineMs(slot: number): number {
    return this.#deadlineMs[slot];
  }
  /** The clock has passed the floor already. */
  copyTermsTo({ terms }: Request, slot: number): void {
    terms.bound = this.#bound[slot];
    terms.since = this.#since[slot];
  }
  isPatient(slot: number): boolean {
    return (this.#flags[slot] & PATIENT) !== 0;
  }
  correlation(slot: number): number {
    return this.#correlation[slot];
  }
  opcode(slot: number): number {
    return this.#opcode[slot];
  }
  /** Where the reply to the write in this slot goes; undefined if the write was answered already. */
  target(slot: number): ReplyTarget | undefined {
    return this.#replyTarget[slot];
  }
  segment(slot: number): Segment | undefined {
    return this.#recordSegment[slot];
  }
  offset(slot: number): number {
    return this.#recordOffset[slot];
  }
  hash(slot: number): number {
    return this.#keyHash[slot];
  }
  isFollowedByWeaker(slot: number): boolean {
    return (this.#flags[slot] & FOLLOWED_BY_WEAKER) !== 0;
  }
  /** Flags the writes of a connection to a key. None is above `counter`, that of the key's version or of its purge watermark. */
  markFollowedByWeaker(session: object, key: KeyValue, counter: number): void {
    for (let index = 0; index < this.#size; index++) {
      const slot = this.slotAt(index);
      if (this.#lamportCounter[slot] > counter) return;
      if (this.isWriteTo(key, slot) && this.#replyTarget[slot]?.session === session)
        this.#flags[slot] |= FOLLOWED_BY_WEAKER;
    }
  }
  /** The slots of the writes that are not answered, in order. Not hot. */
  unansweredSlots(): number[] {
    return Array.from({ length: this.#size }, (_, index) => this.slotAt(index)).filter(
      (slot) => this.#replyTarget[slot] !== undefined,
    );
  }

  /** Copies a pending write from a queue of the previous topology epoch. */
  copyWriteFrom(queue: PendingWrites, slot: number): void {
    const target = queue.target(slot);
    const segment = queue.segment(slot);
    if (target === undefined || segment === undefined) return;
    const request = new Request();
    request.target = target;
    request.opcode = queue.opcode(slot);
    request.correlation = queue.correlation(slot);
    request.deadlineMs = queue.deadlineMs(slot);
    queue.copyTermsTo(request, slot);
    request.keyValue.hash = queue.hash(slot);
    const record = { segment, offset: queue.offset(slot), bytes: queue.#recordBytes[slot] };
    this.push(request, queue.lsn(slot), queue.counter(slot), record);
    this.#flags[this.slotAt(this.#size - 1)] = queue.#flags[slot];
  }

  /** Marks the write in this slot as answered, and stops counting it for admission control. */
  markAnswered(slot: number): void {
    if (this.#replyTarget[slot] === undefined) return;
    this.#replyTarget[slot] = undefined;
    this.#admissionControl.remove(this.#recordBytes[slot]);
  }
  pop(): void {
    this.markAnswered(this.#head);
    this.#recordSegment[this.#head] = undefined;
    this.#head = (this.#head + 1) & this.#ringIndexMask;
    this.#size--;
  }

  /** The slot of the entry with this LSN, -1 when there is none. */
  slotOfLsn(lsn: number): number {
    return this.#search(this.#lsn, lsn);
  }

  /** The slot of the entry with this Lamport counter, -1 when there is none. */
  slotOfCounter(counter: number): number {
    return this.#search(this.#lamportCounter, counter);
  }

  /** Binary search: LSNs and counters ascend from the head. */
  #search(numbers: Float64Array, wanted: number): number {
    let low = 0;
    let high = this.#size - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const slot = this.slotAt(middle);
      if (numbers[slot] === wanted) return slot;
      if (numbers[slot] < wanted) low = middle + 1;
      else high = middle - 1;
    }
    return -1;
  }

  /** Whether a write of `session` to a key with this hash is not answered yet. */
  isInFlight(session: object, hash: number): boolean {
    for (let index = 0; index < this.#size; index++) {
      const slot = this.slotAt(index);
      if (this.#keyHash[slot] === hash && this.#replyTarget[slot]?.session === session) return true;
    }
    return false;
  }

  /** Whether the pending write in `slot` is a write to the given key. */
  isWriteTo({ hash, view, keyStart, keyLength }: KeyValue, slot: number): boolean {
    const segment = this.#recordSegment[slot];
    if (this.#keyHash[slot] !== hash || segment === undefined) return false;
    const offset = this.#recordOffset[slot];
    if (recordKeyLength(segment.view, offset) !== keyLength) return false;
    return sameBytes(segment.view, offset + RECORD_HEADER_BYTES, view, keyStart, keyLength);
  }

  #grow(): void {
    const size = this.#size;
    const capacity = (this.#ringIndexMask + 1) * 2;
    const slots = Array.from({ length: size }, (_, index) => this.slotAt(index));
    const moved = <T extends Float64Array | Uint32Array | Uint8Array>(from: T, to: T): T => {
      for (let index = 0; index < size; index++) to[index] = from[slots[index]];
      return to;
    };
    this.#lsn = moved(this.#lsn, new Float64Array(capacity));
    this.#lamportCounter = moved(this.#lamportCounter, new Float64Array(capacity));
    this.#deadlineMs = moved(this.#deadlineMs, new Float64Array(capacity));
    this.#bound = moved(this.#bound, new Float64Array(capacity));
    this.#since = moved(this.#since, new Float64Array(capacity));
    this.#correlation = moved(this.#correlation, new Uint32Array(capacity));
    this.#opcode = moved(this.#opcode, new Uint8Array(capacity));
    this.#keyHash = moved(this.#keyHash, new Uint32Array(capacity));
    this.#recordOffset = moved(this.#recordOffset, new Uint32Array(capacity));
    this.#recordBytes = moved(this.#recordBytes, new Uint32Array(capacity));
    this.#flags = moved(this.#flags, new Uint8Array(capacity));
    const targets: (ReplyTarget | undefined)[] = new Array(capacity).fill(undefined);
    const segments: (Segment | undefined)[] = new Array(capacity).fill(undefined);
    for (let index = 0; index < size; index++) {
      targets[index] = this.#replyTarget[slots[index]];
      segments[index] = this.#recordSegment[slots[index]];
    }
    this.#replyTarget = targets;
    this.#recordSegment = segments;
    this.#head = 0;
    this.#ringIndexMask = capacity - 1;
  }
}
