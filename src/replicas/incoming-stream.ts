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
import { STREAM_REFUSALS_HELD_MAX, STREAM_REFUSALS_MAX } from '../model/limits.js';
import type { Turn } from '../ports/turn.js';
import type { Replies, ReplyTarget } from '../replies/replies.js';
import type { Traces } from '../replies/traces.js';
import { StorageError } from '../storage/log/storage-error.js';
import type { Store } from '../storage/store.js';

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
  readonly serial: boolean;
}

/**
 * The receiving end of one peer's replication stream. It stores each run (a frame of consecutive records), and
 * acknowledges it once it is durable here; a run with a Paxos proposal must also be synced. A record is refused if a
 * newer version is held; the acknowledgement names it, once that newer version is durable too.
 */
export class IncomingStream {
  readonly #store: Store;
  readonly #replies: Replies;
  readonly #target: ReplyTarget;
  readonly #turn: Turn;
  /** For each unacknowledged batch of records: the local LSN that must become durable before it is acknowledged. */
  readonly #ownLsns: number[] = [];
  readonly #senderLsns: number[] = [];
  /** For each unacknowledged batch of records: whether it must be synced to disk before it is acknowledged. */
  readonly #needsSync: boolean[] = [];
  readonly #refusals: RefusedRecord[] = [];
  /** Traces that the sender has announced for records which have not arrived yet. */
  #traced: { readonly trace: WireTrace; readonly arrivedMs: number; readonly traces: Traces }[] = [];
  #streamId = 0;
  #refusedStreamId = -1;
  #lastLsn = 0;

  constructor(store: Store, replies: Replies, target: ReplyTarget, turn: Turn) {
    this.#turn = turn;
    this.#store = store;
    this.#replies = replies;
    this.#target = target;
  }

  /** Stores one streamed batch of log records. Throws `ProtocolError` when it is malformed or fails its checksums. */
  onRecordBatch(epoch: number, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const body = start + FRAME_HEADER_BYTES;
    if (end - body < STREAM_RUN_HEADER_BYTES) throw new ProtocolError('bad-request', start, 'streamRun is cut');
    const streamId = runStreamId(view, body);
    // A run after a refused one must not be acknowledged: the acknowledgement would cover the refused one.
    if (streamId === this.#refusedStreamId) return;
    if (streamId !== this.#streamId) this.#resetForStream(streamId);
    if (frameEpoch(view, start) !== epoch) {
      this.#refuseStream(streamId, 'wrong-epoch', `this node is in epoch ${epoch}`);
      return;
    }
    this.#lastLsn = runLastLsn(view, body);
    const stored = this.#storeRecords(bytes, view, body, end);
    if (!stored || this.#refusals.length > STREAM_REFUSALS_HELD_MAX) {
      this.#refuseStream(streamId, 'overloaded', 'no free space in the log of this node');
      return;
    }
    this.#ownLsns.push(this.#store.lastLsn);
    this.#senderLsns.push(this.#lastLsn);
    const needsSync = this.#store.hasIngestedSerial && this.#store.durability === 'interval';
    this.#needsSync.push(needsSync);
    if (needsSync) this.#store.syncNow(this.#onSynced);
    if (this.#traced.length !== 0) this.#onTracedArrived();
    if (this.#store.lastLsn <= this.#store.durableLsn) this.onDurable(this.#store.durableLsn);
  }

  /** Registers a trace for the record whose LSN in the sender's log is `trace.place`. */
  traceRecord(trace: WireTrace, arrivedMs: number, traces: Traces): void {
    if (trace.place <= this.#lastLsn) {
      traces.logSpanWhenDurable(trace, arrivedMs);
      return;
    }
    if (this.#traced.length === AWAITED_TRACES_MAX) this.#traced.shift();
    this.#traced.push({ trace, arrivedMs, traces });
  }

  #onTracedArrived(): void {
    const lastLsn = this.#lastLsn;
    for (const { trace, arrivedMs, traces } of this.#traced) {
      if (trace.place <= lastLsn) traces.logSpanWhenDurable(trace, arrivedMs);
    }
    this.#traced = this.#traced.filter(({ trace }) => trace.place > lastLsn);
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
        this.#onRefused,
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
    while (count < this.#ownLsns.length && this.#ownLsns[count] <= (this.#needsSync[count] ? syncedLsn : lsn)) count++;
    if (count === 0) return;
    const acknowledged = this.#senderLsns[count - 1];
    this.#ownLsns.splice(0, count);
    this.#senderLsns.splice(0, count);
    this.#needsSync.splice(0, count);
    this.#acknowledge(acknowledged);
  }

  readonly #onSynced = (): void => this.onDurable(this.#store.durableLsn);

  readonly #onRefused = (lsnLow: number, counter: number, node: number, serial: boolean): void => {
    // A record has only the low half of its LSN. The high half follows from the run's last LSN.
    const high = Math.floor(this.#lastLsn / TWO_32) * TWO_32;
    const lsn = high + lsnLow > this.#lastLsn ? high + lsnLow - TWO_32 : high + lsnLow;
    this.#refusals.push({ lsn, counter, node, serial });
  };

  #resetForStream(streamId: number): void {
    this.#streamId = streamId;
    this.#refusedStreamId = -1;
    this.#ownLsns.length = 0;
    this.#senderLsns.length = 0;
    this.#needsSync.length = 0;
    this.#refusals.length = 0;
  }

  #refuseStream(streamId: number, code: 'wrong-epoch' | 'overloaded', message: string): void {
    this.#resetForStream(streamId);
    this.#refusedStreamId = streamId;
    this.#target.inflight++;
    this.#replies.error(this.#target, Opcode.streamRun, streamId, { code, outcome: 'not-applied', message });
  }

  #acknowledge(lsn: number): void {
    let count = 0;
    while (count < this.#refusals.length && this.#refusals[count].lsn <= lsn) count++;
    const refusals = this.#refusals.splice(0, count);
    if (this.#target.closed) return;
    let from = 0;
    // Only the last frame acknowledges the LSN, so that the sender knows all refusals by then.
    for (; count - from > STREAM_REFUSALS_MAX; from += STREAM_REFUSALS_MAX) {
      this.#sendAck(0, refusals, from, from + STREAM_REFUSALS_MAX);
    }
    this.#sendAck(lsn, refusals, from, count);
  }

  /** Sends one acknowledgement of the stream up to `lsn`, which lists the refused records `refusals[from, to)`. */
  #sendAck(lsn: number, refusals: readonly RefusedRecord[], from: number, to: number): void {
    this.#target.inflight++;
    const bodyBytes = STREAM_ACK_HEADER_BYTES + (to - from) * STREAM_REFUSAL_BYTES;
    let at = this.#replies.begin(this.#target, Opcode.streamAck, 0, 0, bodyBytes);
    const { view } = this.#target.out;
    writeStreamAckHeader(view, at, this.#streamId, to - from, lsn);
    at += STREAM_ACK_HEADER_BYTES;
    for (let index = from; index < to; index++) {
      const refusal = refusals[index];
      writeCounter(view, at, refusal.lsn);
      writeStamp(view, at + 8, refusal.counter, refusal.node);
      if (refusal.serial) view.setUint16(at + 18, REFUSED_SERIAL, true);
      at += STREAM_REFUSAL_BYTES;
    }
  }
}
