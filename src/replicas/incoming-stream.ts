import {
  FRAME_HEADER_BYTES,
  frameEpoch,
  Opcode,
  ProtocolError,
  REFUSED_SERIAL,
  runLastLsn,
  runSegmentGeneration,
  runSegmentOffset,
  runStreamId,
  STREAM_ACK_HEADER_BYTES,
  STREAM_REFUSAL_BYTES,
  STREAM_RUN_HEADER_BYTES,
  type WireTrace,
  writeCounter,
  writeStamp,
  writeStreamAckHeader,
} from '@memdb/protocol';
import { REFUSED_UNSURE } from '@memdb/protocol/internal';
import { REFUSALS_AWAITING_SYNC_MAX } from '../model/limits.js';
import type { Turn } from '../ports/turn.js';
import type { Replies, ReplyTarget } from '../requests/replies.js';
import type { Traces } from '../requests/traces.js';
import { StorageError } from '../storage/log/storage-error.js';
import type { Store } from '../storage/store.js';

/** The most refused records that one replication acknowledgement (`streamAck`) lists: 20 bytes each, so 80 KiB. */
const REFUSALS_PER_REPLICATION_ACK_MAX = 4096;

const TWO_32 = 4294967296;
/** Most traced records whose arrival is awaited at once. By default one record in 64 is traced. */
const AWAITED_TRACES_MAX = 64;

/**
 * A streamed record that was refused as stale: its LSN at the sender, and the Lamport stamp of the newer local version.
 */
interface RefusedRecord {
  readonly lsn: number;
  readonly counter: number;
  readonly node: number;
  /** `REFUSED_SERIAL` and `REFUSED_UNSURE`. */
  readonly flags: number;
}

/**
 * The receiving end of one peer's replication stream. It stores each run (a frame of consecutive records), and
 * acknowledges it once it is durable here; a run with a Paxos proposal must also be synced. A record is refused if a
 * newer version is held; the acknowledgement names it, once that newer version is durable too.
 */
export class IncomingStream {
  readonly #store: Store;
  readonly #replies: Replies;
  readonly #senderConnection: ReplyTarget;
  readonly #turn: Turn;
  /** For each unacknowledged batch of records: the local LSN that must become durable before it is acknowledged. */
  readonly #localLsnsOfUnackedBatches: number[] = [];
  readonly #senderLsnsOfUnackedBatches: number[] = [];
  /** For each unacknowledged batch of records: whether it must be synced to disk before it is acknowledged. */
  readonly #needsSyncByBatch: boolean[] = [];
  readonly #refusals: RefusedRecord[] = [];
  /** Traces of sampled writes that the sender has announced ahead of their log records, which have not arrived yet. */
  #tracesAwaitingRecords: { readonly trace: WireTrace; readonly arrivedMs: number; readonly traces: Traces }[] = [];
  #streamId = 0;
  #refusedStreamId = -1;
  #lastReceivedSenderLsn = 0;

  constructor(store: Store, replies: Replies, target: ReplyTarget, turn: Turn) {
    this.#turn = turn;
    this.#store = store;
    this.#replies = replies;
    this.#senderConnection = target;
  }

  /** Stores one streamed batch of log records. Throws `ProtocolError` when it is malformed or fails its checksums. */
  onRecordBatch(epoch: number, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const body = start + FRAME_HEADER_BYTES;
    if (end - body < STREAM_RUN_HEADER_BYTES) throw new ProtocolError('bad-request', start, 'streamRun is cut');
    const streamId = runStreamId(view, body);
    // A run after a refused one must not be acknowledged: the acknowledgement would cover the refused one.
    if (streamId === this.#refusedStreamId) return;
    if (streamId !== this.#streamId) this.#resetForNewStreamId(streamId);
    if (frameEpoch(view, start) !== epoch) {
      this.#refuseStream(streamId, 'wrong-epoch', `this node is in epoch ${epoch}`);
      return;
    }
    this.#lastReceivedSenderLsn = runLastLsn(view, body);
    const stored = this.#storeRecords(bytes, view, body, end);
    if (!stored || this.#refusals.length > REFUSALS_AWAITING_SYNC_MAX) {
      this.#refuseStream(streamId, 'overloaded', 'no free space in the log of this node');
      return;
    }
    this.#localLsnsOfUnackedBatches.push(this.#store.lastLsn);
    this.#senderLsnsOfUnackedBatches.push(this.#lastReceivedSenderLsn);
    const needsSync = this.#store.lastIngestHadPaxosState && this.#store.durability === 'interval';
    this.#needsSyncByBatch.push(needsSync);
    if (needsSync) this.#store.syncNow(this.#onSynced);
    if (this.#tracesAwaitingRecords.length !== 0) this.#logSpansOfArrivedRecords();
    if (this.#store.lastLsn <= this.#store.durableLsn) this.onDurable(this.#store.durableLsn);
  }

  /**
   * Attaches a trace to the replicated record whose LSN in the sender's log is `trace.place`, so that this node logs a
   * span once that record is durable.
   */
  traceRecord(trace: WireTrace, arrivedMs: number, traces: Traces): void {
    if (trace.place <= this.#lastReceivedSenderLsn) {
      traces.logSpanWhenDurable(trace, arrivedMs);
      return;
    }
    if (this.#tracesAwaitingRecords.length === AWAITED_TRACES_MAX) this.#tracesAwaitingRecords.shift();
    this.#tracesAwaitingRecords.push({ trace, arrivedMs, traces });
  }

  #logSpansOfArrivedRecords(): void {
    const lastLsn = this.#lastReceivedSenderLsn;
    for (const { trace, arrivedMs, traces } of this.#tracesAwaitingRecords) {
      if (trace.place <= lastLsn) traces.logSpanWhenDurable(trace, arrivedMs);
    }
    this.#tracesAwaitingRecords = this.#tracesAwaitingRecords.filter(({ trace }) => trace.place > lastLsn);
  }

  /** Appends the records of a streamed batch to the local store; returns false if the store is full. */
  #storeRecords(bytes: Uint8Array, view: DataView, body: number, end: number): boolean {
    try {
      return this.#store.ingestRun(
        {
          bytes,
          view,
          start: body + STREAM_RUN_HEADER_BYTES,
          end,
          generation: runSegmentGeneration(view, body),
          offset: runSegmentOffset(view, body),
          source: 'stream',
          wallMs: this.#turn.wallMs,
        },
        this.#onRecordRefusedAsStale,
      );
    } catch (error) {
      // Corrupted in transit, or in the sender's memory. The connection ends; nothing of the run was stored.
      if (error instanceof StorageError && error.code === 'bad-run') {
        throw new ProtocolError('bad-request', body, error.message);
      }
      throw error;
    }
  }

  /** Acknowledges the received batches that are durable, now that this node's log is durable up to `lsn`. */
  onDurable(lsn: number): void {
    let count = 0;
    const { syncedLsn } = this.#store;
    while (
      count < this.#localLsnsOfUnackedBatches.length &&
      this.#localLsnsOfUnackedBatches[count] <= (this.#needsSyncByBatch[count] ? syncedLsn : lsn)
    )
      count++;
    if (count === 0) return;
    const acknowledged = this.#senderLsnsOfUnackedBatches[count - 1];
    this.#localLsnsOfUnackedBatches.splice(0, count);
    this.#senderLsnsOfUnackedBatches.splice(0, count);
    this.#needsSyncByBatch.splice(0, count);
    this.#acknowledgeUpToLsn(acknowledged);
  }

  readonly #onSynced = (): void => this.onDurable(this.#store.durableLsn);

  readonly #onRecordRefusedAsStale = (
    lsnLow: number,
    counter: number,
    node: number,
    serial: boolean,
    isUnsure: boolean,
  ): void => {
    // A record has only the low half of its LSN. The high half follows from the run's last LSN.
    const high = Math.floor(this.#lastReceivedSenderLsn / TWO_32) * TWO_32;
    const lsn = high + lsnLow > this.#lastReceivedSenderLsn ? high + lsnLow - TWO_32 : high + lsnLow;
    const doubt = isUnsure ? REFUSED_UNSURE : 0;
    this.#refusals.push({ lsn, counter, node, flags: (serial ? REFUSED_SERIAL : 0) | doubt });
  };

  #resetForNewStreamId(streamId: number): void {
    this.#streamId = streamId;
    this.#refusedStreamId = -1;
    this.#localLsnsOfUnackedBatches.length = 0;
    this.#senderLsnsOfUnackedBatches.length = 0;
    this.#needsSyncByBatch.length = 0;
    this.#refusals.length = 0;
  }

  #refuseStream(streamId: number, code: 'wrong-epoch' | 'overloaded', message: string): void {
    this.#resetForNewStreamId(streamId);
    this.#refusedStreamId = streamId;
    this.#senderConnection.inflight++;
    this.#replies.error(this.#senderConnection, Opcode.streamRun, streamId, { code, outcome: 'not-applied', message });
  }

  #acknowledgeUpToLsn(lsn: number): void {
    let count = 0;
    while (count < this.#refusals.length && this.#refusals[count].lsn <= lsn) count++;
    const refusals = this.#refusals.splice(0, count);
    if (this.#senderConnection.closed) return;
    let from = 0;
    // Only the last frame acknowledges the LSN, so that the sender knows all refusals by then.
    for (; count - from > REFUSALS_PER_REPLICATION_ACK_MAX; from += REFUSALS_PER_REPLICATION_ACK_MAX) {
      this.#sendAck(0, refusals, from, from + REFUSALS_PER_REPLICATION_ACK_MAX);
    }
    this.#sendAck(lsn, refusals, from, count);
  }

  /** Sends one acknowledgement of the stream up to `lsn`, which lists the refused records `refusals[from, to)`. */
  #sendAck(lsn: number, refusals: readonly RefusedRecord[], from: number, to: number): void {
    this.#senderConnection.inflight++;
    const bodyBytes = STREAM_ACK_HEADER_BYTES + (to - from) * STREAM_REFUSAL_BYTES;
    let at = this.#replies.begin(this.#senderConnection, Opcode.streamAck, 0, 0, bodyBytes);
    const { view } = this.#senderConnection.out;
    writeStreamAckHeader(view, at, this.#streamId, to - from, lsn);
    at += STREAM_ACK_HEADER_BYTES;
    for (let index = from; index < to; index++) {
      const refusal = refusals[index];
      writeCounter(view, at, refusal.lsn);
      writeStamp(view, at + 8, refusal.counter, refusal.node);
      view.setUint16(at + 18, refusal.flags, true);
      at += STREAM_REFUSAL_BYTES;
    }
  }
}
