import { type CounterAdd, CounterEntryList, partitionOfHash } from '@memdb/protocol';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import type { LamportClock } from '../model/lamport-clock.js';
import { RecordKind } from '../model/record.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import { WriteQueues, type WriteQueuesOptions } from '../replicas/write-queues.js';
import type { ReplyError } from '../requests/replies.js';
import type { Request } from '../requests/request.js';
import { CLOCK_LEASE_EXHAUSTED, ERROR_BY_STORE_ADMISSION_RESULT } from '../requests/write-errors.js';
import type { Store } from '../storage/store.js';
import {
  COUNTER_ADD_TIMEOUT_ERROR,
  COUNTER_OVERFLOW_ERROR,
  NODE_TOTAL_OVERFLOW_ERROR,
  TOO_MANY_COUNTER_ENTRIES_ERROR,
} from './errors.js';
import { addToEntry, CounterSum } from './sum.js';

/**
 * Soft limit on the per-node entries of one counter: at this many, no node creates another. It is half of what a frame
 * can carry, so entries created concurrently still fit. A counter has an entry for each node that added to it, and
 * gains another each time its partition moves back to a node.
 */
const COUNTER_ENTRIES_SOFT_MAX = 1024;

export interface CounterAddsOptions extends WriteQueuesOptions {
  readonly store: Store;
  readonly lamport: LamportClock;
  readonly telemetry: Telemetry;
}

/**
 * Coordinates adds to counters: updates this node's own entry (its share of the PN-counter), streams it to the other
 * replicas, and answers when enough of them have it (docs/design/quorum.md#counters).
 *
 * Invariants: this node's entry is neither sent nor acknowledged before it is synced, whatever `storage.durability` is.
 * An add is refused as not-applied only before anything is appended.
 */
export class CounterAdds extends WriteQueues {
  readonly #options: CounterAddsOptions;
  readonly #scratchEntries: CounterEntryList = new CounterEntryList();
  readonly #scratchSum: CounterSum = new CounterSum();
  /** Whether a counter entry was appended to the log since the last `flush()`. */
  #hasAppendedSinceFlush = false;
  protected override readonly timeout: ReplyError = COUNTER_ADD_TIMEOUT_ERROR;
  protected override readonly timeouts: Counter;

  constructor(options: CounterAddsOptions) {
    super(options);
    this.#options = options;
    this.timeouts = options.telemetry.counter(
      'counter_adds_timed_out_total',
      'Adds to counters whose outcome was unknown at their deadline.',
    );
    this.onEpoch();
  }

  protected override get localDurableLsn(): number {
    return this.#options.store.syncedLsn;
  }

  /**
   * Coordinates an add to the counter named by the request's key. `set` is the counter's replica set, which includes
   * this node. Replies at once, or when enough replicas have acknowledged. Hot path: it allocates only when the reused
   * list of entries grows.
   */
  add(request: Request, set: ReplicaSet, amount: CounterAdd): void {
    const refusal = this.#addOrReturnError(request, set, amount);
    if (refusal === undefined) return;
    this.#options.replies.error(request.target, request.opcode, request.correlation, refusal);
  }

  #addOrReturnError(
    request: Request,
    set: ReplicaSet,
    { amountHigh, amountLow, subtracts }: CounterAdd,
  ): ReplyError | undefined {
    const { store, lamport, self, sets } = this.#options;
    const { hash, bytes, view, keyStart, keyLength } = request.keyValue;
    const lane = this.queueIndexOf(set, request.consistency);
    const unavailable = this.unavailable(lane);
    if (unavailable !== undefined) return unavailable;
    const admission = store.admissionForClient(store.entries.entryRecordBytes(keyLength), RecordKind.counterEntry);
    if (admission !== 'ok') return ERROR_BY_STORE_ADMISSION_RESULT[admission];
    const entries = this.#scratchEntries;
    entries.clear();
    store.entries.collectEntries(hash, view, keyStart, keyLength, entries);
    this.#scratchSum.setToSumOf(entries);
    this.#scratchSum.addInt64(store.entries.registerHigh, store.entries.registerLow);
    const generation = store.entries.generationOf(partitionOfHash(hash, sets.partitions));
    let index = entries.find(self, generation);
    if (index === -1) {
      if (entries.count >= COUNTER_ENTRIES_SOFT_MAX) return TOO_MANY_COUNTER_ENTRIES_ERROR;
      index = entries.count;
      entries.push(self, generation, 0, 0, 0, 0, 0);
    }
    const counter = lamport.next(entries.counter(index));
    if (counter === 0) return CLOCK_LEASE_EXHAUSTED;
    if (!this.#scratchSum.canAdd(amountHigh, amountLow, subtracts)) return COUNTER_OVERFLOW_ERROR;
    if (!addToEntry(entries, index, counter, amountHigh, amountLow, subtracts)) return NODE_TOTAL_OVERFLOW_ERROR;
    const lsn = store.entries.append(hash, bytes, keyStart, keyLength, entries, index);
    this.#hasAppendedSinceFlush = true;
    this.#streamToReplicas(set, lsn);
    this.queues[lane].push(request, lsn, counter, store.appended);
    return undefined;
  }

  /**
   * Called at the end of each event-loop turn. In durability mode `interval`, syncs newly appended counter entries and
   * then calls `done`; in the other modes it does neither.
   */
  flush(done: () => void): void {
    if (!this.#hasAppendedSinceFlush) return;
    this.#hasAppendedSinceFlush = false;
    const { store } = this.#options;
    // In mode `sync` the commit at the end of the turn syncs anyway, and in mode `none` there is nothing to sync.
    if (store.lastLsn > store.syncedLsn && store.durability === 'interval') store.syncNow(done);
  }

  #streamToReplicas(set: ReplicaSet, lsn: number): void {
    const { streams, self, store } = this.#options;
    const { segment, offset, bytes } = store.appended;
    for (const member of set.members) {
      if (member !== self) streams[member]?.enqueueCounterRecordAfterSync(segment, offset, bytes, lsn);
    }
  }
}
