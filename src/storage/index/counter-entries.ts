import type { Ballot, CounterParts, WireStamp } from '@memdb/protocol';
import {
  type CounterEntryList,
  NO_BALLOT,
  partitionOfHash,
  readCounter,
  SerialContent,
  serialContent,
  serialValueOffset,
  viewOf,
  writeCounter,
} from '@memdb/protocol';
import { entryGeneration, writeCounterEntryId } from '../../model/counter-entry.js';
import { addRegisterAt, type Int64Sum, partsOfRegisterAt, RegisterMarks } from '../../model/counter-register.js';
import { KeyValue } from '../../model/key-value.js';
import {
  COUNTER_ENTRY_VALUE_BYTES,
  ENTRY_ID_BYTES,
  EXPIRY_BYTES,
  expiryBytes,
  isEntryKind,
  kindOf,
  lengthOf,
  namespaceOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../../model/record.js';
import { sameBytes } from '../../model/same-bytes.js';
import { isFirm, readPaxosHeaderIntoScratch, serialStateOffset } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { AppendVersion } from './append-version.js';
import type { KeyDirectory } from './key-directory.js';

const SCRATCH_MARKS = new RegisterMarks();

const GENERATION_META_PREFIX = 'counters/';
/**
 * How many times between restarts a node may start a new generation (a fresh set) of its counter entries. Generations
 * are numbered `starts * GENERATIONS_PER_RESTART_MAX + opened`.
 */
const GENERATIONS_PER_RESTART_MAX: number = 2 ** 20;

/** The methods of `Store` that `CounterEntries` needs to append records to the log. */
export interface CounterEntryAppender {
  putMeta(name: string, value: Uint8Array): number;
  readonly append: AppendVersion;
}

/**
 * Stores counter entries: each is one node's sums of additions to and subtractions from a counter, tagged with a
 * generation number. Also tracks which entries this node may add to (docs/design/counters.md).
 *
 * Invariants: this node adds to an entry only in a generation for which its log holds every state that it ever sent.
 * It opens a new generation when a partition is dropped, or when a peer sends a state of its own entry that it lacks,
 * and logs the generation before anything that follows. A newer state of an entry with the same expiry never has a smaller sum.
 */
export class CounterEntries {
  readonly #directory: KeyDirectory;
  readonly #appender: CounterEntryAppender;
  /** Number of this node; 0 before it belongs to a cluster. */
  #self = 0;
  #restartCount = 0;
  #generationsSinceRestart = 0;
  /** For each partition, the lowest generation of the counter entries that this node may add to; initially 0. */
  #generations: Float64Array = new Float64Array(0);
  /** For each partition, the highest Lamport counter of a purge's survey in this run. */
  #surveyed: Float64Array = new Float64Array(0);
  /** An upper bound of the generations that this node has taken from its Lamport clock. */
  #lastStampedGeneration: () => number = () => 0;
  /** The key, the expiry and the value of the next record to append. */
  readonly #scratch: KeyValue = new KeyValue();
  #register: Segment | undefined;
  #registerOffset = 0;
  /** Buffer with the name of the counter that the running `collectEntries` call looks for. */
  #name: DataView = this.#scratch.view;
  #nameStart = 0;
  #nameLength = 0;
  #into: CounterEntryList | undefined;
  #readsRegister = true;
  /** Highest LSN among the records that the last `collectEntries` call found. */
  lastLsn = 0;
  /**
   * Whether the last `collectEntries` call found an accepted value in the counter's Paxos register. If so,
   * `registerHigh` and `registerLow` hold the part of it that never expires.
   */
  hasRegister = false;
  registerHigh = 0;
  registerLow = 0;

  constructor(directory: KeyDirectory, appender: CounterEntryAppender) {
    this.#directory = directory;
    this.#appender = appender;
  }

  /**
   * Loads each partition's current generation from the log. Call once the node has its cluster member number, `self`,
   * and the partition count is known. `starts` is the node's restart count.
   */
  loadGenerations(self: number, starts: number, lastStampedGeneration: () => number = () => 0): void {
    this.#lastStampedGeneration = lastStampedGeneration;
    // The surveys of earlier runs are unknown, but none has passed the clock.
    this.#surveyed = new Float64Array(this.#directory.index.partitions).fill(lastStampedGeneration());
    this.#self = self;
    this.#restartCount = starts;
    this.#generations = new Float64Array(this.#directory.index.partitions);
    for (const name of this.#directory.metas.names) {
      if (!name.startsWith(GENERATION_META_PREFIX)) continue;
      const partition = Number(name.slice(GENERATION_META_PREFIX.length));
      const value = this.#directory.metas.value(name);
      if (value?.length !== 8) throw new Error(`generation of ${value?.length} bytes in ${name} is not understood`);
      this.#generations[partition] = readCounter(viewOf(value), 0);
    }
  }

  /** Number of this node; 0 before it belongs to a cluster. */
  get self(): number {
    return this.#self;
  }

  /** Returns the lowest generation of the counter entries that this node may currently add to in a partition. */
  generationOf(partition: number): number {
    return this.#generations[partition];
  }

  onSurvey(partition: number, counter: number): void {
    this.#surveyed[partition] = Math.max(this.#surveyed[partition], counter);
  }

  /** A purge may erase the removals below this Lamport counter, so no entry may go on from their sums. */
  surveyedCounterOf(partition: number): number {
    return this.#surveyed[partition];
  }

  /** Makes this node's future adds in a partition go to fresh counter entries, with a new generation number. */
  startNewGeneration(partition: number): void {
    // A node outside a cluster has no entries.
    if (this.#self === 0) return;
    if (++this.#generationsSinceRestart >= GENERATIONS_PER_RESTART_MAX)
      throw new Error('too many generations of counters were opened in one run');
    const generation = Math.max(
      this.#restartCount * GENERATIONS_PER_RESTART_MAX + this.#generationsSinceRestart,
      this.#generations[partition] + 1,
      this.#lastStampedGeneration() + 1,
    );
    this.#generations[partition] = generation;
    const value = new Uint8Array(8);
    writeCounter(viewOf(value), 0, generation);
    this.#appender.putMeta(`${GENERATION_META_PREFIX}${partition}`, value);
  }

  /**
   * Adds every entry and removal of the counter `view[nameStart, +nameLength)` to the list, durable or not, and reads its register.
   * The log must be durable up to `lastLsn` before the result is sent. A proposer, which has the register at hand, skips that.
   */
  collectEntries(
    hash: number,
    view: DataView,
    nameStart: number,
    nameLength: number,
    into: CounterEntryList,
    readsRegister = true,
  ): void {
    this.#readsRegister = readsRegister;
    this.#name = view;
    this.#nameStart = nameStart;
    this.#nameLength = nameLength;
    this.#into = into;
    this.lastLsn = 0;
    this.hasRegister = false;
    this.#register = undefined;
    this.registerHigh = 0;
    this.registerLow = 0;
    this.#directory.index.forEachKeyWithHash(hash, this.#collectCounterRecord);
  }

  readonly #collectCounterRecord = (location: number): void => {
    const { segments } = this.#directory;
    const segment = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    const { view } = segment;
    const kind = segment.kindAt(offset);
    const isRegister = kind === RecordKind.register;
    if (isRegister && !this.#readsRegister) return;
    verifyRecord(segment, offset);
    if (kind < RecordKind.counterEntry) return;
    const keyLength = recordKeyLength(view, offset);
    const keyStart = offset + RECORD_HEADER_BYTES;
    if (keyLength !== this.#nameLength + (isRegister ? 0 : ENTRY_ID_BYTES)) return;
    if (!sameBytes(view, keyStart, this.#name, this.#nameStart, this.#nameLength)) return;
    if (isRegister) {
      this.#readRegisterValue(segment, offset);
      return;
    }
    const expiresAtMs = recordExpiresAtMs(view, offset);
    const sums = keyStart + keyLength + expiryBytes(expiresAtMs);
    this.#into?.push(
      recordNode(view, offset),
      entryGeneration(view, keyStart + keyLength - ENTRY_ID_BYTES),
      recordCounter(view, offset),
      view.getUint32(sums + 4, true),
      view.getUint32(sums, true),
      view.getUint32(sums + 12, true),
      view.getUint32(sums + 8, true),
    );
    this.#into?.mark(this.#into.count - 1, kind === RecordKind.counterRemoval, expiresAtMs);
    this.lastLsn = Math.max(this.lastLsn, segment.lsnAt(offset));
  };

  /**
   * Reads the value of a counter's Paxos register into `registerHigh` and `registerLow`, if it has an accepted value.
   */
  #readRegisterValue(segment: Segment, offset: number): void {
    const { view } = segment;
    const body = serialStateOffset(view, offset);
    if (recordCounter(view, offset) === 0 || serialContent(view, body) !== SerialContent.value) return;
    const value = body + serialValueOffset(view, body);
    this.hasRegister = true;
    this.#register = segment;
    this.#registerOffset = offset;
    this.registerLow = view.getUint32(value, true);
    this.registerHigh = view.getInt32(value + 4, true);
    this.lastLsn = Math.max(this.lastLsn, segment.lsnAt(offset));
  }

  /** The register that `collectEntries` has just found, if any. */
  get register(): { readonly ballot: WireStamp; readonly parts: CounterParts } | undefined {
    const [view, offset] = [this.#register?.view, this.#registerOffset];
    return (
      view && {
        ballot: { counter: recordCounter(view, offset), node: recordNode(view, offset) },
        parts: partsOfRegisterAt(view, offset),
      }
    );
  }

  /** The ballot of that register if it counts as a vote, and otherwise `NO_BALLOT`. Undefined without a register. */
  get vote(): Ballot | undefined {
    if (this.#register === undefined) return undefined;
    const head = readPaxosHeaderIntoScratch(this.#register.view, this.#registerOffset);
    const { acceptedCounter: counter, acceptedNode: node, acceptedGeneration: generation } = head;
    return head.isVote && isFirm(head) ? { counter, node, generation } : NO_BALLOT;
  }

  /** The marks of that register. They are valid until the next call. Hot path. */
  marksAt(wallMs: number): RegisterMarks {
    return SCRATCH_MARKS.read(this.#register?.view, this.#registerOffset, wallMs);
  }

  /** Adds to `sum` what that register counts at `wallMs`. Hot path. */
  addRegisterTo(sum: Int64Sum, wallMs: number): void {
    if (this.#register !== undefined) addRegisterAt(this.#register.view, this.#registerOffset, wallMs, sum);
  }

  /** Log space that one counter entry needs, to check with `Store.admission` before appending it. */
  entryRecordBytes(nameLength: number): number {
    return recordBytes(nameLength + ENTRY_ID_BYTES, EXPIRY_BYTES + COUNTER_ENTRY_VALUE_BYTES);
  }

  /**
   * Appends this node's own updated entry or seal, at `index` of the list, for the counter `bytes[nameStart, +nameLength)`.
   * Returns its LSN. Call `Store.admission` first.
   */
  append(
    hash: number,
    bytes: Uint8Array,
    nameStart: number,
    nameLength: number,
    list: CounterEntryList,
    index: number,
  ): number {
    const record = this.#encodeEntry(bytes, nameStart, nameLength, list, index);
    const kind = list.isRemoval(index) ? RecordKind.counterRemoval : RecordKind.counterEntry;
    return this.#appendRecord(kind, hash, record, list.counter(index), list.node(index));
  }

  /**
   * Stores another node's entry or removal, at `index` of the list, if it is newer than the held one; returns whether
   * it was. Call `Store.admission` first. Throws when the two states contradict each other.
   */
  merge(
    hash: number,
    bytes: Uint8Array,
    nameStart: number,
    nameLength: number,
    list: CounterEntryList,
    index: number,
  ): boolean {
    const kind = list.isRemoval(index) ? RecordKind.counterRemoval : RecordKind.counterEntry;
    const record = this.#encodeEntry(bytes, nameStart, nameLength, list, index);
    return this.mergeEntryRecord(kind, hash, record, list.counter(index), list.node(index));
  }

  /** Like `merge`, for the key, expiry and value of a record, which follow each other. */
  mergeEntryRecord(kind: number, hash: number, record: KeyValue, counter: number, node: number): boolean {
    const { view, keyStart, keyLength, expiresAtMs } = record;
    if (!this.#checkIfPeerEntryIsNewer(kind, hash, view, keyStart, keyLength, expiresAtMs, counter, node)) return false;
    this.#appendRecord(kind, hash, record, counter, node);
    return true;
  }

  #appendRecord(kind: number, hash: number, record: KeyValue, counter: number, node: number): number {
    const { bytes, keyStart, keyLength, valueStart, expiresAtMs } = record;
    return this.#appender.append(
      kind,
      counter,
      node,
      hash,
      bytes,
      keyStart,
      keyLength,
      bytes,
      valueStart,
      COUNTER_ENTRY_VALUE_BYTES,
      expiresAtMs,
    );
  }

  #encodeEntry(
    bytes: Uint8Array,
    nameStart: number,
    nameLength: number,
    list: CounterEntryList,
    index: number,
  ): KeyValue {
    const record = this.#scratch;
    record.keyLength = nameLength + ENTRY_ID_BYTES;
    record.expiresAtMs = list.expiresAtMs(index);
    record.valueStart = record.keyLength + expiryBytes(record.expiresAtMs);
    if (record.valueStart + COUNTER_ENTRY_VALUE_BYTES > record.bytes.length) {
      record.bytes = new Uint8Array(2 * (record.valueStart + COUNTER_ENTRY_VALUE_BYTES));
      record.view = viewOf(record.bytes);
    }
    const { view, valueStart } = record;
    record.bytes.set(bytes.subarray(nameStart, nameStart + nameLength));
    writeCounterEntryId(view, nameLength, list.node(index), list.generation(index));
    view.setUint32(valueStart, list.addedLow(index), true);
    view.setUint32(valueStart + 4, list.addedHigh(index), true);
    view.setUint32(valueStart + 8, list.subtractedLow(index), true);
    view.setUint32(valueStart + 12, list.subtractedHigh(index), true);
    return record;
  }

  /**
   * Throws if a counter entry among a peer's records contradicts the local one. Call before any of the records is
   * stored.
   */
  assertIncomingEntriesAreConsistent(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    let size = 0;
    for (let at = start; at < end; at += size) {
      const kindLength = recordKindLength(view, at);
      size = paddedRecordBytes(lengthOf(kindLength));
      if (!isEntryKind(kindOf(kindLength))) continue;
      const hash = this.#directory.keyHashOfRecordAt({ bytes, view }, at);
      this.#checkIfPeerEntryIsNewer(
        kindOf(kindLength),
        hash,
        view,
        at + RECORD_HEADER_BYTES,
        recordKeyLength(view, at),
        recordExpiresAtMs(view, at),
        recordCounter(view, at),
        recordNode(view, at),
      );
    }
  }

  /**
   * Whether a peer's entry or removal is newer than the local one; throws if their sums contradict each other. Starts a
   * new generation if the peer has a state of this node's own entry that this node has lost.
   */
  #checkIfPeerEntryIsNewer(
    kind: number,
    hash: number,
    view: DataView,
    keyStart: number,
    keyLength: number,
    expiresAtMs: number,
    counter: number,
    node: number,
  ): boolean {
    const { index, segments, removals } = this.#directory;
    const held = index.find(hash, view, keyStart, keyLength, namespaceOf(kind));
    if (held !== 0) {
      const segment = segments.segmentAt(held);
      const { view: own } = segment;
      const offset = segments.offsetAt(held);
      const heldCounter = recordCounter(own, offset);
      const sumsAt = keyLength + expiryBytes(expiresAtMs);
      const order = Math.sign(counter - heldCounter);
      const expiryOrder = Math.sign(expiresAtMs - recordExpiresAtMs(own, offset));
      if (
        expiryOrder === 0
          ? !areBothSumsInOrder(view, keyStart + sumsAt, own, offset + RECORD_HEADER_BYTES + sumsAt, order)
          : expiryOrder !== order
      ) {
        verifyRecord(segment, offset);
        throw new Error(
          `counter entry of node ${node}: the sums at ${counter} and ${heldCounter} do not follow each other`,
        );
      }
      if (order <= 0) return false;
    } else if (removals.hasEnded(kind, hash, view, keyStart, keyLength, counter, expiresAtMs)) return false;
    const partition = partitionOfHash(hash, index.partitions);
    if (
      node === this.#self &&
      entryGeneration(view, keyStart + keyLength - ENTRY_ID_BYTES) >= this.#generations[partition] &&
      counter > removals.counterOf(RecordKind.counterEntry, hash, view, keyStart, keyLength)
    ) {
      // This node once sent this state, and its log has lost it. It must not continue from a smaller sum.
      this.startNewGeneration(partition);
    }
    return true;
  }
}

/**
 * Whether a counter entry's added and subtracted sums, at `at`, are both at least (`order` 1), at most (-1), or equal
 * to (0) those of the entry at `otherAt`.
 */
function areBothSumsInOrder(view: DataView, at: number, other: DataView, otherAt: number, order: number): boolean {
  const added = compareSum(view, at, other, otherAt);
  const subtracted = compareSum(view, at + 8, other, otherAt + 8);
  return order === 0 ? added === 0 && subtracted === 0 : added * order >= 0 && subtracted * order >= 0;
}

function compareSum(view: DataView, at: number, other: DataView, otherAt: number): number {
  const high = view.getUint32(at + 4, true) - other.getUint32(otherAt + 4, true);
  return Math.sign(high !== 0 ? high : view.getUint32(at, true) - other.getUint32(otherAt, true));
}
