import {
  type CounterEntryList,
  partitionOfHash,
  readCounter,
  SerialContent,
  serialContent,
  serialValueOffset,
  viewOf,
  writeCounter,
} from '@memdb/protocol';
import { entryGeneration, writeCounterEntryId } from '../../model/counter-entry.js';
import {
  COUNTER_ENTRY_NAMESPACE,
  COUNTER_ENTRY_VALUE_BYTES,
  ENTRY_ID_BYTES,
  kindOf,
  lengthOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
  recordCounter,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../../model/record.js';
import { sameBytes } from '../../model/same-bytes.js';
import { serialStateOffset } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { AppendVersion } from './append-version.js';
import type { KeyDirectory } from './key-directory.js';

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
 * generation number. Also tracks which entries this node may add to (docs/design/quorum.md#counters).
 *
 * Invariants: this node adds to an entry only in a generation for which its log holds every state that it ever sent.
 * It opens a new generation when a partition is dropped, or when a peer sends a state of its own entry that it lacks,
 * and logs the generation before anything that follows. A newer state of an entry never has a smaller sum.
 */
export class CounterEntries {
  readonly #directory: KeyDirectory;
  readonly #appender: CounterEntryAppender;
  /** Number of this node; 0 before it belongs to a cluster. */
  #self = 0;
  #restartCount = 0;
  #generationsSinceRestart = 0;
  /** For each partition, the generation number of the counter entries that this node may add to; initially 0. */
  #generations: Float64Array = new Float64Array(0);
  /** Scratch buffer for the key and value of the next counter entry to append. */
  #record: Uint8Array = new Uint8Array(256);
  #recordView: DataView = viewOf(this.#record);
  /** Buffer with the name of the counter that the running `collectEntries` call looks for. */
  #name: DataView = this.#recordView;
  #nameStart = 0;
  #nameLength = 0;
  #into: CounterEntryList | undefined;
  /** Highest LSN among the records that the last `collectEntries` call found. */
  lastLsn = 0;
  /**
   * Whether the last `collectEntries` call found an accepted value in the counter's Paxos register. If so,
   * `registerHigh` and `registerLow` hold it.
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
  loadGenerations(self: number, starts: number): void {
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

  /** Returns the generation number of the counter entries that this node may currently add to in a partition. */
  generationOf(partition: number): number {
    return this.#generations[partition];
  }

  /** Makes this node's future adds in a partition go to fresh counter entries, with a new generation number. */
  startNewGeneration(partition: number): void {
    // A node outside a cluster has no entries.
    if (this.#self === 0) return;
    if (++this.#generationsSinceRestart >= GENERATIONS_PER_RESTART_MAX)
      throw new Error('too many generations of counters were opened in one run');
    const generation = this.#restartCount * GENERATIONS_PER_RESTART_MAX + this.#generationsSinceRestart;
    if (generation <= this.#generations[partition]) throw new Error(`generation ${generation} was opened before`);
    this.#generations[partition] = generation;
    const value = new Uint8Array(8);
    writeCounter(viewOf(value), 0, generation);
    this.#appender.putMeta(`${GENERATION_META_PREFIX}${partition}`, value);
  }

  /**
   * Adds every entry of the counter `view[nameStart, +nameLength)` to the list, durable or not, and reads its register.
   * The log must be durable up to `lastLsn` before the result is sent.
   */
  collectEntries(hash: number, view: DataView, nameStart: number, nameLength: number, into: CounterEntryList): void {
    this.#name = view;
    this.#nameStart = nameStart;
    this.#nameLength = nameLength;
    this.#into = into;
    this.lastLsn = 0;
    this.hasRegister = false;
    this.registerHigh = 0;
    this.registerLow = 0;
    this.#directory.index.forEachKeyWithHash(hash, this.#collectCounterRecord);
  }

  readonly #collectCounterRecord = (location: number): void => {
    const { segments } = this.#directory;
    const segment = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    const { view } = segment;
    verifyRecord(segment, offset);
    const kind = segment.kindAt(offset);
    if (kind < RecordKind.counterEntry) return;
    const keyLength = recordKeyLength(view, offset);
    const keyStart = offset + RECORD_HEADER_BYTES;
    const isRegister = kind === RecordKind.register;
    if (keyLength !== this.#nameLength + (isRegister ? 0 : ENTRY_ID_BYTES)) return;
    if (!sameBytes(view, keyStart, this.#name, this.#nameStart, this.#nameLength)) return;
    if (isRegister) {
      this.#readRegisterValue(segment, offset);
      return;
    }
    const sums = keyStart + keyLength;
    this.#into?.push(
      recordNode(view, offset),
      entryGeneration(view, sums - ENTRY_ID_BYTES),
      recordCounter(view, offset),
      view.getUint32(sums + 4, true),
      view.getUint32(sums, true),
      view.getUint32(sums + 12, true),
      view.getUint32(sums + 8, true),
    );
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
    this.registerLow = view.getUint32(value, true);
    this.registerHigh = view.getInt32(value + 4, true);
    this.lastLsn = Math.max(this.lastLsn, segment.lsnAt(offset));
  }

  /** Log space that one counter entry needs, to check with `Store.admission` before appending it. */
  entryRecordBytes(nameLength: number): number {
    return recordBytes(nameLength + ENTRY_ID_BYTES, COUNTER_ENTRY_VALUE_BYTES);
  }

  /**
   * Appends this node's own updated entry, at `index` of the list, for the counter `bytes[nameStart, +nameLength)`.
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
    const keyLength = nameLength + ENTRY_ID_BYTES;
    this.#encodeEntry(bytes, nameStart, nameLength, list, index);
    const record = this.#record;
    return this.#appender.append(
      RecordKind.counterEntry,
      list.counter(index),
      list.node(index),
      hash,
      record,
      0,
      keyLength,
      record,
      keyLength,
      COUNTER_ENTRY_VALUE_BYTES,
      0,
    );
  }

  /**
   * Stores another node's state of the entry at `index` of the list if it is newer than the held one; returns whether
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
    const keyLength = nameLength + ENTRY_ID_BYTES;
    this.#encodeEntry(bytes, nameStart, nameLength, list, index);
    return this.mergeEntryRecord(
      hash,
      this.#record,
      this.#recordView,
      0,
      keyLength,
      list.counter(index),
      list.node(index),
    );
  }

  /**
   * Stores a peer's counter entry if it is newer than the local one, and returns whether it was. The entry is given as
   * a record's key, `bytes[keyStart, +keyLength)`, followed by its value.
   */
  mergeEntryRecord(
    hash: number,
    bytes: Uint8Array,
    view: DataView,
    keyStart: number,
    keyLength: number,
    counter: number,
    node: number,
  ): boolean {
    if (!this.#checkIfPeerEntryIsNewer(hash, view, keyStart, keyLength, counter, node)) return false;
    const valueStart = keyStart + keyLength;
    const kind = RecordKind.counterEntry;
    this.#appender.append(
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
      0,
    );
    return true;
  }

  /** Writes the entry's record key and value into `#record`. */
  #encodeEntry(bytes: Uint8Array, nameStart: number, nameLength: number, list: CounterEntryList, index: number): void {
    const keyLength = nameLength + ENTRY_ID_BYTES;
    if (keyLength + COUNTER_ENTRY_VALUE_BYTES > this.#record.length) {
      this.#record = new Uint8Array(2 * (keyLength + COUNTER_ENTRY_VALUE_BYTES));
      this.#recordView = viewOf(this.#record);
    }
    const view = this.#recordView;
    this.#record.set(bytes.subarray(nameStart, nameStart + nameLength));
    writeCounterEntryId(view, nameLength, list.node(index), list.generation(index));
    view.setUint32(keyLength, list.addedLow(index), true);
    view.setUint32(keyLength + 4, list.addedHigh(index), true);
    view.setUint32(keyLength + 8, list.subtractedLow(index), true);
    view.setUint32(keyLength + 12, list.subtractedHigh(index), true);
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
      if (kindOf(kindLength) !== RecordKind.counterEntry) continue;
      const hash = this.#directory.keyHashOfRecordAt({ bytes, view }, at);
      const keyLength = recordKeyLength(view, at);
      this.#checkIfPeerEntryIsNewer(
        hash,
        view,
        at + RECORD_HEADER_BYTES,
        keyLength,
        recordCounter(view, at),
        recordNode(view, at),
      );
    }
  }

  /**
   * Whether a peer's counter entry is newer than the local one; throws if their sums contradict each other. Starts a
   * new generation if the peer has a state of this node's own entry that this node has lost.
   */
  #checkIfPeerEntryIsNewer(
    hash: number,
    view: DataView,
    keyStart: number,
    keyLength: number,
    counter: number,
    node: number,
  ): boolean {
    const { index, segments } = this.#directory;
    const held = index.find(hash, view, keyStart, keyLength, COUNTER_ENTRY_NAMESPACE);
    const sums = keyStart + keyLength;
    let isNewer = true;
    if (held !== 0) {
      const segment = segments.segmentAt(held);
      const { view: own } = segment;
      const offset = segments.offsetAt(held);
      const heldCounter = recordCounter(own, offset);
      isNewer = counter > heldCounter;
      const ownSums = offset + RECORD_HEADER_BYTES + recordKeyLength(own, offset);
      const order = Math.sign(counter - heldCounter);
      if (!areBothSumsInOrder(view, sums, own, ownSums, order)) {
        verifyRecord(segment, offset);
        throw new Error(
          `counter entry of node ${node}: the sums at ${counter} and ${heldCounter} do not follow each other`,
        );
      }
    }
    const partition = partitionOfHash(hash, index.partitions);
    if (
      isNewer &&
      node === this.#self &&
      entryGeneration(view, sums - ENTRY_ID_BYTES) === this.#generations[partition]
    ) {
      // This node once sent this state, and its log has lost it. It must not continue from a smaller sum.
      this.startNewGeneration(partition);
    }
    return isNewer;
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
