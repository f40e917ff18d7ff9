import {
  COUNTER_LIST_HEADER_BYTES,
  COUNTER_VALUE_BYTES,
  Consistency,
  CounterEntryList,
  counterListBytes,
  Opcode,
  partitionOfHash,
  readCounterEntries,
  viewOf,
  writeCounterList,
} from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { RecordKind } from '../model/record.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import { QuorumRead, QuorumReads, type QuorumReadsOptions } from '../replicas/quorum-reads.js';
import type { HeldReplies } from '../requests/held-replies.js';
import { TOO_MANY_READS, TOO_MANY_REPLIES_AWAIT_DISK } from '../requests/read-errors.js';
import type { ReplyContext, Request } from '../requests/request.js';
import type { Store } from '../storage/store.js';
import { COUNTER_OUT_OF_RANGE_ERROR } from './errors.js';
import { MergedCounterEntries } from './merged-entries.js';
import { CounterSum } from './sum.js';

/** Concurrent quorum reads of counters. */
const COUNTER_READS_MAX = 16_384;

export interface CounterReadsOptions extends QuorumReadsOptions {
  readonly store: Store;
  readonly held: HeldReplies;
  readonly telemetry: Telemetry;
  /** Called when a peer has restored counter entries that this node once wrote and then lost. */
  readonly onOwnWritesRecovered: () => void;
  /**
   * Called to finish the read of a counter that has also been incremented through Paxos. The callee reads that part
   * (the register) and adds it to `entries`, the sum of the counter's other increments.
   */
  readonly onRegister: (replyTo: ReplyContext, name: Uint8Array, hash: number, entries: bigint) => void;
}

/** One quorum read of a counter, with the merged answers. The objects are reused. */
class CounterRead extends QuorumRead {
  name: Uint8Array = NO_BYTES;
  hash = 0;
  readonly merged: MergedCounterEntries = new MergedCounterEntries();
  /** Whether any replica reported that the counter has a register, which holds the adds made through Paxos. */
  hasRegister = false;
  /**
   * The counter's entries as read from the local store. They count as this node's answer only once they are synced to
   * disk.
   */
  readonly own: CounterEntryList = new CounterEntryList();

  override clear(): void {
    super.clear();
    this.hasRegister = false;
    this.merged.clear();
    this.own.clear();
  }

  recordReplicaEntries(at: number, entries: CounterEntryList): void {
    this.answered |= 1 << at;
    this.merged.add(entries, 1 << at);
    this.holders = this.answered & this.merged.holders;
  }
}

/**
 * Coordinates counter reads: merges the per-node entries from a quorum of replicas, with read repair unless a quorum
 * holds all of them (docs/design/quorum.md#counters). If the counter also had adds through Paxos, a Paxos read of their
 * total follows.
 */
export class CounterReads extends QuorumReads<CounterRead> {
  readonly #options: CounterReadsOptions;
  readonly #readObjectPool: CounterRead[] = [];
  readonly #scratchEntries: CounterEntryList = new CounterEntryList();
  readonly #scratchSum: CounterSum = new CounterSum();
  readonly #readRepairs: Counter;

  constructor(options: CounterReadsOptions) {
    super(options);
    this.#options = options;
    this.#readRepairs = options.telemetry.counter(
      'counters_written_back_total',
      'Lists of entries that a read of a counter gave to a replica which lacked them.',
    );
  }

  /** Reads a counter's value from the local store alone. The request's key is the counter's name. */
  readLocal(request: Request): void {
    const { target, correlation, keyValue } = request;
    const { store, replies, held } = this.#options;
    this.#scratchEntries.clear();
    store.entries.collectEntries(
      keyValue.hash,
      keyValue.view,
      keyValue.keyStart,
      keyValue.keyLength,
      this.#scratchEntries,
    );
    this.#scratchSum.setToSumOf(this.#scratchEntries);
    this.#scratchSum.addInt64(store.entries.registerHigh, store.entries.registerLow);
    if (!this.#scratchSum.isInRange) replies.error(target, Opcode.counterGet, correlation, COUNTER_OUT_OF_RANGE_ERROR);
    else if (store.entries.lastLsn <= store.durableLsn) {
      const at = replies.begin(target, Opcode.counterGet, 0, correlation, COUNTER_VALUE_BYTES);
      this.#scratchSum.write(target.out.view, at);
    } else if (held.full) replies.error(target, Opcode.counterGet, correlation, TOO_MANY_REPLIES_AWAIT_DISK);
    else {
      const { lastLsn } = store;
      const at = held.holdReply(lastLsn, request, target, Opcode.counterGet, 0, correlation, COUNTER_VALUE_BYTES);
      this.#scratchSum.write(held.out.view, at);
    }
  }

  /** Reads a counter's value at consistency `quorum` or `all`. */
  read({ target, opcode, correlation, consistency, deadlineMs, isPatient, keyValue }: Request): void {
    const { replies, sets } = this.#options;
    if (this.pending >= COUNTER_READS_MAX) {
      replies.error(target, Opcode.counterGet, correlation, TOO_MANY_READS);
      return;
    }
    const read = this.#readObjectPool.pop() ?? new CounterRead();
    read.target = target;
    read.opcode = opcode;
    read.correlation = correlation;
    // `serial` is the same as `quorum` here: both read the register serially, and entries have no order.
    read.consistency = consistency === Consistency.serial ? Consistency.quorum : consistency;
    read.deadlineMs = deadlineMs;
    read.isPatient = isPatient;
    read.hash = keyValue.hash;
    read.partition = partitionOfHash(keyValue.hash, sets.partitions);
    read.name = keyValue.copyKey();
    this.start(read);
  }

  protected override query(read: CounterRead, link: PeerLink): void {
    const { name } = read;
    const bodyBytes = COUNTER_LIST_HEADER_BYTES + name.length;
    const at = link.begin(Opcode.counterEntries, 0, read.id, this.remainingMs(read), bodyBytes);
    link.out.view.setUint32(at, name.length << 16, true);
    link.out.bytes.set(name, at + COUNTER_LIST_HEADER_BYTES);
  }

  protected override queryLocalReplica(read: CounterRead): void {
    const { entries, lastLsn, syncedLsn } = this.#options.store;
    read.own.clear();
    entries.collectEntries(read.hash, viewOf(read.name), 0, read.name.length, read.own);
    read.hasRegister ||= entries.hasRegister;
    if (entries.lastLsn > syncedLsn) this.#suspendReadUntilSynced(read, lastLsn);
    else this.onLocalLogDurable(read);
  }

  /**
   * Makes the read wait until the log is synced up to `lsn`. Counter entries must be on disk before they are reported,
   * whatever `storage.durability` is.
   */
  #suspendReadUntilSynced(read: CounterRead, lsn: number): void {
    const { store } = this.#options;
    this.awaitDurable(read, lsn);
    // In the other modes `onDurable` is called after every sync anyway.
    if (store.durability === 'interval') store.whenSynced(() => this.onDurable(store.syncedLsn));
  }

  protected override onLocalLogDurable(read: CounterRead): void {
    if (!read.isRepairing) read.recordReplicaEntries(read.set.selfIndex, read.own);
    else if (read.merged.areAllContainedIn(read.own)) read.holders |= 1 << read.set.selfIndex;
    this.advance(read);
  }

  protected override merge(
    read: CounterRead,
    at: number,
    _bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
  ): void {
    const hasRegister = readCounterEntries(view, start, end, this.#scratchEntries);
    read.hasRegister ||= hasRegister;
    if (read.isRepairing) read.answered |= 1 << at;
    else read.recordReplicaEntries(at, this.#scratchEntries);
  }

  protected override sendRepair(read: CounterRead, link: PeerLink, at: number): void {
    this.#readRepairs.value++;
    const lacked = this.#scratchEntries;
    read.merged.collectEntriesMissingFrom(1 << at, lacked);
    const { name } = read;
    const bodyBytes = counterListBytes(lacked, name.length);
    const body = link.begin(Opcode.counterMerge, 0, read.id, this.remainingMs(read), bodyBytes);
    writeCounterList(link.out.bytes, link.out.view, body, lacked, name, 0, name.length);
  }

  protected override repairLocalReplica(read: CounterRead): void {
    this.#readRepairs.value++;
    const { store, turn, onOwnWritesRecovered } = this.#options;
    const { selfIndex } = read.set;
    read.merged.collectEntriesMissingFrom(1 << selfIndex, this.#scratchEntries);
    if (mergeEntriesIntoStore(store, read.hash, read.name, this.#scratchEntries, onOwnWritesRecovered)) {
      turn.wake();
      this.queryLocalReplica(read);
    } else this.onReplicaFailed(read, selfIndex);
  }

  protected override finish(read: CounterRead): void {
    const { target, opcode, correlation, deadlineMs, isPatient, name, hash, hasRegister } = read;
    const { replies } = this.#options;
    this.#scratchSum.setToSumOf(read.merged.list);
    this.release(read);
    if (target === undefined) return;
    // One replica's register may be undecided, so this needs a serial read, which is linearizable.
    if (hasRegister) {
      this.#options.onRegister(
        { target, opcode, correlation, deadlineMs, isPatient },
        name,
        hash,
        this.#scratchSum.value,
      );
    } else if (!this.#scratchSum.isInRange)
      replies.error(target, Opcode.counterGet, correlation, COUNTER_OUT_OF_RANGE_ERROR);
    else if (target.closed) target.inflight--;
    else {
      const at = replies.begin(target, Opcode.counterGet, 0, correlation, COUNTER_VALUE_BYTES);
      this.#scratchSum.write(target.out.view, at);
    }
  }

  protected override release(read: CounterRead): void {
    super.release(read);
    read.name = NO_BYTES;
    this.#readObjectPool.push(read);
  }
}

const NO_BYTES = new Uint8Array(0);

/**
 * Stores those of a counter's `entries` that are newer than the local ones. Returns false as soon as the log is full.
 */
export function mergeEntriesIntoStore(
  store: Store,
  hash: number,
  name: Uint8Array,
  entries: CounterEntryList,
  onOwnWritesRecovered: () => void,
): boolean {
  // Like a repair, this may exceed the memory limit, since it only restores acknowledged adds.
  const size = store.entries.entryRecordBytes(name.length);
  const own = new CounterEntryList();
  store.entries.collectEntries(hash, viewOf(name), 0, name.length, own);
  for (let index = 0; index < entries.count; index++) {
    const at = own.find(entries.node(index), entries.generation(index));
    if (at !== -1 && own.counter(at) >= entries.counter(index)) continue;
    if (store.admission(size, RecordKind.tombstone) !== 'ok') return false;
    const kept = store.entries.merge(hash, name, 0, name.length, entries, index);
    if (kept && entries.node(index) === store.entries.self) onOwnWritesRecovered();
  }
  return true;
}
