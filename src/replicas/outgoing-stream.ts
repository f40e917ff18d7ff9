import {
  ackLsn,
  ackRefusals,
  ackStreamId,
  FRAME_HEADER_BYTES,
  frameBytes,
  Opcode,
  ProtocolError,
  REFUSED_SERIAL,
  RUN_CATCH_UP,
  readCounter,
  STREAM_ACK_HEADER_BYTES,
  STREAM_REFUSAL_BYTES,
  STREAM_RUN_HEADER_BYTES,
  type WireStamp,
  writeStreamRunHeader,
} from '@memdb/protocol';
import { REFUSED_UNSURE } from '@memdb/protocol/internal';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { REPLICATION_BATCH_BYTES_MAX, STREAM_WINDOW_BYTES } from '../model/limits.js';
import { RecordKind, recordChecksum, recordSalt } from '../model/record.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { LogCursor } from '../storage/log/log-cursor.js';
import type { Segment } from '../storage/log/segment.js';
import type { Store } from '../storage/store.js';

/**
 * Once this many replication frames to a peer are unacknowledged, small batches of records are held back and merged.
 */
const STREAM_FRAMES_BEFORE_BATCHING = 4;

type StreamState =
  | { readonly kind: 'down' }
  /** The peer lacks records that this node coordinated; they are read from the log. */
  | { readonly kind: 'catching-up'; readonly cursor: LogCursor }
  /** The peer is caught up, and new records are sent to it as they are appended. */
  | { readonly kind: 'live' }
  /** The peer refused a batch of records. When the timer fires, the stream restarts after the last acknowledged LSN. */
  | { readonly kind: 'refused'; readonly timer: Timer };

/**
 * Why filling a catch-up frame stopped: it is full (`more`), the log ended (`end`), or a record awaits a sync (`held`).
 */
type CatchUpFrameResult = 'more' | 'end' | 'held';

/** Delay before a replication stream restarts after the peer refused it. */
const RETRY_AFTER_REFUSAL_MS = 100;

/** Why a peer has refused a record. Its stamp is that of the newer version, or of the promised ballot. */
export interface Refusal extends WireStamp {
  /** The key is serial at the peer, which takes no plain version of it. */
  readonly isSerial: boolean;
  /** The peer knows that it has never stored this version. */
  readonly isNeverHeld: boolean;
}

export interface OutgoingStreamOptions {
  readonly store: Store;
  readonly timers: Timers;
  /** The LSN up to which the peer had acknowledged everything, as saved in the log. */
  readonly cursor: number;
  /** Whether a record in the log is one that this node coordinated for the peer. */
  readonly isForPeer: (bytes: Uint8Array, view: DataView, cursor: LogCursor) => boolean;
  /**
   * Called when the peer refused the record at `lsn`. Precedes the `onProgress` call for the same acknowledgement.
   */
  readonly onRefused: (peer: number, lsn: number, refusal: Refusal) => void;
  readonly onProgress: () => void;
}

/**
 * The replication stream to one peer: the records that this node coordinates. They travel as runs, which are verbatim
 * pieces of the log, and are acknowledged by LSN (docs/design/replication.md#streams). Live records and catch-up are
 * the same stream; only the source of the next run differs.
 *
 * Invariant: `acknowledgedLsn` is below every LSN coordinated for the peer that it has not acknowledged.
 */
export class OutgoingStream {
  /** The LSN up to which the peer has acknowledged every record that is meant for it. Hot path. */
  acknowledgedLsn: number;
  /** Whether the peer's last answer was a refusal, as when its disk is full. */
  isRefused = false;
  readonly #peer: number;
  readonly #options: OutgoingStreamOptions;
  #link: PeerLink | undefined;
  #state: StreamState = { kind: 'down' };
  #streamId = 0;
  /**
   * The log segment of each entry in the send queue. The queue is a set of parallel arrays, and each entry is a
   * contiguous range of log records.
   */
  readonly #queuedRangeSegments: Segment[] = [];
  readonly #queuedRangeStarts: number[] = [];
  readonly #queuedRangeEnds: number[] = [];
  readonly #queuedRangeLastLsns: number[] = [];
  /** For each queued run (range of log records), the LSN that must be synced before it is sent; 0 for none. */
  readonly #runSyncLsns: number[] = [];
  #queuedBytes = 0;
  /** The last LSN of each frame that was sent and is not acknowledged yet, oldest first. */
  readonly #unackedFrameLastLsns: number[] = [];
  readonly #unackedFrameSizes: number[] = [];
  #unacknowledgedBytes = 0;
  /** The flow-control window: most bytes that may be sent and still unacknowledged. */
  #windowBytes = STREAM_WINDOW_BYTES;
  #sentLsn = 0;
  /** The last record that must be synced before it is sent. */
  #heldLsn = 0;

  constructor(peer: number, options: OutgoingStreamOptions) {
    this.#peer = peer;
    this.#options = options;
    this.acknowledgedLsn = options.cursor;
  }

  get state(): StreamState['kind'] {
    return this.#state.kind;
  }

  /** An upper bound of the lag: the records appended here since the last one that the peer acknowledged. */
  get lagRecords(): number {
    return this.idle ? 0 : this.#options.store.lastLsn - this.acknowledgedLsn;
  }

  /**
   * The lowest LSN of a record that is queued for sending, or infinity. The queue refers to records by offset, so
   * compaction must not move them.
   */
  get readLsn(): number {
    return this.#queuedRangeSegments.length === 0 ? Number.POSITIVE_INFINITY : this.#sentLsn + 1;
  }

  /** Whether the peer has acknowledged every record that is meant for it. */
  get idle(): boolean {
    return (
      this.#state.kind === 'live' && this.#unackedFrameLastLsns.length === 0 && this.#queuedRangeSegments.length === 0
    );
  }

  /**
   * The LSN to persist as the peer's replication cursor: the acknowledged LSN, or the log's end if the peer lacks
   * nothing.
   */
  get cursor(): number {
    if (this.idle) this.acknowledgedLsn = this.#options.store.lastLsn;
    return this.acknowledgedLsn;
  }

  /** Starts streaming over a newly connected link, from the last LSN that the peer acknowledged. */
  open(link: PeerLink): void {
    this.close();
    this.#link = link;
    this.#restartFromAcknowledgedLsn();
  }

  /**
   * Restarts the stream in a new topology epoch. Unacknowledged records, and all from LSN `lowestPending` on, are sent
   * again, since only acknowledgements from the new epoch count. The peer skips the records that it already holds.
   */
  onEpoch(lowestPending: number): void {
    this.acknowledgedLsn = Math.min(this.acknowledgedLsn, lowestPending - 1);
    if (this.#state.kind === 'down') return;
    if (this.#state.kind === 'refused') this.#options.timers.stop(this.#state.timer);
    this.#restartFromAcknowledgedLsn();
  }

  close(): void {
    if (this.#state.kind === 'refused') this.#options.timers.stop(this.#state.timer);
    this.#link = undefined;
    this.#state = { kind: 'down' };
    this.#clearSendQueueAndUnackedFrames();
  }

  /** Queues an appended record (`bytes` includes its padding), to be sent at the end of the turn. Hot path. */
  enqueue(segment: Segment, offset: number, bytes: number, lsn: number): void {
    if (this.#state.kind !== 'live') return;
    const end = offset + bytes;
    const last = this.#queuedRangeSegments.length - 1;
    this.#queuedBytes += bytes;
    if (last >= 0 && this.#queuedRangeEnds[last] === offset && this.#queuedRangeSegments[last] === segment) {
      if (end - this.#queuedRangeStarts[last] <= REPLICATION_BATCH_BYTES_MAX) {
        this.#queuedRangeEnds[last] = end;
        this.#queuedRangeLastLsns[last] = lsn;
        return;
      }
    }
    this.#queuedRangeSegments.push(segment);
    this.#queuedRangeStarts.push(offset);
    this.#queuedRangeEnds.push(end);
    this.#queuedRangeLastLsns.push(lsn);
    this.#runSyncLsns.push(0);
  }

  /**
   * Queues a record that a crash must not take back once a peer has it: this node's entry of a counter, or the second stamp of a
   * write. It is sent after its sync. Later records wait behind it, since an acknowledgement covers a prefix.
   */
  enqueueAfterSync(segment: Segment, offset: number, bytes: number, lsn: number): void {
    this.#heldLsn = lsn;
    if (this.#state.kind !== 'live') return;
    this.enqueue(segment, offset, bytes, lsn);
    this.#runSyncLsns[this.#runSyncLsns.length - 1] = lsn;
  }

  /**
   * Called when a write that this node coordinated, and lost in a crash, was fetched back from a peer. Other peers may
   * lack it too, so the stream switches to catching up from the log.
   */
  onOwnWritesRecovered(): void {
    if (this.#state.kind === 'live') this.#switchToCatchUp();
  }

  /** Sends as many pending records as the flow-control window allows. */
  flush(): void {
    if (this.#state.kind === 'live') this.#sendQueuedRecords();
    else if (this.#state.kind === 'catching-up') this.#sendCatchUpRecordsFromLog(this.#state.cursor);
  }

  /**
   * Handles the peer's acknowledgement (`streamAck`), which says that every record up to an LSN is durable there,
   * except those that it lists as refused.
   */
  onAcknowledged(view: DataView, start: number, end: number): void {
    const body = start + FRAME_HEADER_BYTES;
    if (end - body < STREAM_ACK_HEADER_BYTES) throw new ProtocolError('bad-request', start, 'streamAck is cut');
    const refusals = ackRefusals(view, body);
    if (end - body !== STREAM_ACK_HEADER_BYTES + refusals * STREAM_REFUSAL_BYTES) {
      throw new ProtocolError('bad-request', start, `streamAck of ${end - body} bytes names ${refusals} refusals`);
    }
    if (ackStreamId(view, body) !== this.#streamId) return;
    let at = body + STREAM_ACK_HEADER_BYTES;
    for (let index = 0; index < refusals; index++) {
      const flags = view.getUint16(at + 18, true);
      this.#options.onRefused(this.#peer, readCounter(view, at), {
        counter: readCounter(view, at + 8),
        node: view.getUint16(at + 16, true),
        isSerial: (flags & REFUSED_SERIAL) !== 0,
        isNeverHeld: (flags & REFUSED_UNSURE) === 0,
      });
      at += STREAM_REFUSAL_BYTES;
    }
    const lsn = ackLsn(view, body);
    if (lsn > this.#sentLsn) throw new ProtocolError('bad-request', start, `streamAck of LSN ${lsn}, never sent`);
    let frames = 0;
    while (frames < this.#unackedFrameLastLsns.length && this.#unackedFrameLastLsns[frames] <= lsn) {
      this.#unacknowledgedBytes -= this.#unackedFrameSizes[frames];
      frames++;
    }
    if (frames > 0) {
      this.#unackedFrameLastLsns.splice(0, frames);
      this.#unackedFrameSizes.splice(0, frames);
      this.#windowBytes = Math.min(this.#windowBytes * 2, STREAM_WINDOW_BYTES);
    }
    if (lsn > this.acknowledgedLsn) this.acknowledgedLsn = lsn;
    this.isRefused = false;
    this.#options.onProgress();
    this.flush();
  }

  /**
   * Called when the peer refused a batch of records, after which it ignores the rest of the stream. Restarts the stream
   * after a delay with a small window, so that little is wasted while the peer is short of space.
   */
  onStreamRefused(streamId: number): void {
    if (streamId !== this.#streamId || this.#state.kind === 'down' || this.#state.kind === 'refused') return;
    this.isRefused = true;
    this.#clearSendQueueAndUnackedFrames();
    this.#windowBytes = REPLICATION_BATCH_BYTES_MAX;
    this.#state = {
      kind: 'refused',
      timer: this.#options.timers.start(RETRY_AFTER_REFUSAL_MS, () => this.#restartFromAcknowledgedLsn()),
    };
  }

  #restartFromAcknowledgedLsn(): void {
    this.#clearSendQueueAndUnackedFrames();
    this.#streamId = (this.#streamId + 1) >>> 0;
    this.#sentLsn = this.acknowledgedLsn;
    this.#state = { kind: 'catching-up', cursor: this.#options.store.logCursor(this.acknowledgedLsn) };
    this.flush();
  }

  #clearSendQueueAndUnackedFrames(): void {
    this.#clearSendQueue();
    this.#unackedFrameLastLsns.length = 0;
    this.#unackedFrameSizes.length = 0;
    this.#unacknowledgedBytes = 0;
  }

  #clearSendQueue(): void {
    this.#queuedRangeSegments.length = 0;
    this.#queuedRangeStarts.length = 0;
    this.#queuedRangeEnds.length = 0;
    this.#queuedRangeLastLsns.length = 0;
    this.#runSyncLsns.length = 0;
    this.#queuedBytes = 0;
  }

  #sendQueuedRecords(): void {
    const link = this.#link;
    if (link === undefined || this.#queuedRangeSegments.length === 0) return;
    // While a few frames are in flight, small runs wait for an acknowledgement and are sent together: sending them one
    // by one would not speed up the peer's group commit. A long link holds that many frames for each millisecond.
    const framesMax = STREAM_FRAMES_BEFORE_BATCHING * (link.isLong ? link.roundTrip.ms : 1);
    if (this.#unackedFrameLastLsns.length >= framesMax && this.#queuedBytes < REPLICATION_BATCH_BYTES_MAX) return;
    let sent = 0;
    const { syncedLsn } = this.#options.store;
    while (sent < this.#queuedRangeSegments.length && this.#unacknowledgedBytes < this.#windowBytes) {
      if (this.#runSyncLsns[sent] > syncedLsn) break;
      const segment = this.#queuedRangeSegments[sent];
      const start = this.#queuedRangeStarts[sent];
      const bytes = this.#queuedRangeEnds[sent] - start;
      const lastLsn = this.#queuedRangeLastLsns[sent];
      const at = link.begin(Opcode.streamRun, 0, 0, 0, STREAM_RUN_HEADER_BYTES + bytes);
      writeStreamRunHeader(link.out.view, at, {
        streamId: this.#streamId,
        segmentGeneration: segment.generation,
        segmentOffset: start,
        options: 0,
        lastLsn,
      });
      link.out.bytes.set(segment.bytes.subarray(start, start + bytes), at + STREAM_RUN_HEADER_BYTES);
      this.#trackUnackedFrame(bytes, lastLsn);
      this.#queuedBytes -= bytes;
      sent++;
    }
    this.#queuedRangeSegments.splice(0, sent);
    this.#queuedRangeStarts.splice(0, sent);
    this.#queuedRangeEnds.splice(0, sent);
    this.#queuedRangeLastLsns.splice(0, sent);
    this.#runSyncLsns.splice(0, sent);
    // A peer that does not keep up is caught up from the log, which keeps the queue bounded.
    if (this.#queuedBytes > STREAM_WINDOW_BYTES) this.#switchToCatchUp();
  }

  #switchToCatchUp(): void {
    this.#clearSendQueue();
    this.#state = { kind: 'catching-up', cursor: this.#options.store.logCursor(this.#sentLsn) };
  }

  #sendCatchUpRecordsFromLog(cursor: LogCursor): void {
    const link = this.#link;
    if (link === undefined) return;
    let found: CatchUpFrameResult = 'more';
    while (found === 'more' && this.#unacknowledgedBytes < this.#windowBytes)
      found = this.#sendCatchUpFrame(link, cursor);
    // The cursor reached the end of the log in this turn, so the next record appended is the first live one.
    if (found === 'end') this.#state = { kind: 'live' };
  }

  /**
   * Sends one catch-up frame of log records meant for the peer. Their position-dependent checksums are adjusted as if
   * the frame were a segment of generation 0.
   */
  #sendCatchUpFrame(link: PeerLink, cursor: LogCursor): CatchUpFrameResult {
    const { syncedLsn } = this.#options.store;
    let frame = -1;
    let bytes = 0;
    let lastLsn = 0;
    let found: CatchUpFrameResult = 'more';
    while (bytes < REPLICATION_BATCH_BYTES_MAX) {
      if (!cursor.next()) {
        found = 'end';
        break;
      }
      const segment = cursor.segment;
      if (!this.#options.isForPeer(segment.bytes, segment.view, cursor)) continue;
      if (cursor.lsn > syncedLsn && (cursor.kind === RecordKind.counterEntry || cursor.lsn <= this.#heldLsn)) {
        cursor.stepBack();
        found = 'held';
        break;
      }
      if (frame === -1) {
        frame = link.begin(Opcode.streamRun, 0, 0, 0, STREAM_RUN_HEADER_BYTES) - FRAME_HEADER_BYTES;
      }
      const at = link.out.reserve(cursor.bytes);
      link.out.bytes.set(segment.bytes.subarray(cursor.offset, cursor.offset + cursor.bytes), at);
      // The record keeps its LSN, so its checksum salt changes only by its position.
      const moved = recordSalt(0, bytes, 0) - recordSalt(segment.generation, cursor.offset, 0);
      link.out.view.setUint32(at + 4, recordChecksum(link.out.view, at) + moved, true);
      bytes += cursor.bytes;
      lastLsn = cursor.lsn;
    }
    if (frame !== -1) {
      const { view } = link.out;
      view.setUint32(frame, frameBytes(view, frame) - 4 + bytes, true);
      writeStreamRunHeader(view, frame + FRAME_HEADER_BYTES, {
        streamId: this.#streamId,
        segmentGeneration: 0,
        segmentOffset: 0,
        options: RUN_CATCH_UP,
        lastLsn,
      });
      this.#trackUnackedFrame(bytes, lastLsn);
    }
    return found;
  }

  #trackUnackedFrame(bytes: number, lastLsn: number): void {
    this.#unackedFrameLastLsns.push(lastLsn);
    this.#unackedFrameSizes.push(bytes);
    this.#unacknowledgedBytes += bytes;
    this.#sentLsn = lastLsn;
  }
}
