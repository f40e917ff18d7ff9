import {
  copyBytes,
  Flag,
  FRAME_HEADER_BYTES,
  frameBytes,
  frameCorrelation,
  frameFlags,
  Opcode,
  type OutgoingBuffer,
  ProtocolError,
  STAMP_BYTES,
} from '@memdb/protocol';
import { LeanBuffer } from '../model/lean-buffer.js';
import type { Rights } from '../model/rights.js';
import type { Replies, ReplyError, ReplyTarget } from '../requests/replies.js';
import type { Request } from '../requests/request.js';
import type { Operations } from './operations.js';
import { BATCH_REPLY_FULL_ERROR } from './refusals.js';

/**
 * Once a batch has this many bytes of results, its other values are refused: 4096 values of 1000 bytes fit. The reply
 * stays below `maxReplyFrameBytes`: 4 MiB + one more value + 4096 × 524 bytes of errors.
 */
export const BATCH_REPLY_BYTES_MAX: number = 4 * 1024 * 1024;

/**
 * Memory limit, across all connections, for partial results of unfinished batch requests: enough for 16 full batches.
 */
export const BATCH_RESULTS_BYTES_MAX: number = 64 * 1024 * 1024;

/** Kinds of items in a batch reply (PROTOCOL.md, "Batches"). */
const ITEM_KIND = { value: 0, absent: 1, error: 2 } as const;

const [KEY_ITEM_HEADER_BYTES, SET_ITEM_HEADER_BYTES] = [2, 8];
/** Of an item of the reply. */
const ITEM_HEADER_BYTES = 4;

/** Bytes of the results that wait for the last item of their batch, summed over all batches of a node. */
export interface BatchMemoryUsage {
  bytes: number;
}

/**
 * A `getMany`, `setMany` or `deleteMany`. Its items run like single requests, with this object as their reply target. When the last
 * one is answered the results leave as one frame, in the order of the items.
 */
export class Batch implements ReplyTarget {
  readonly trace: undefined = undefined;
  readonly out: OutgoingBuffer = new LeanBuffer();
  inflight = 0;
  closed = false;
  dirty = false;
  readonly session: object;
  readonly rights: Rights | undefined;
  readonly #replies: Replies;
  readonly #target: ReplyTarget;
  readonly #opcode: number;
  readonly #correlation: number;
  /** For each item, where its reply frame is in `out`; -1 without one. */
  readonly #frames: number[];
  #collectedEnd = 0;
  #unansweredItemCount: number;
  readonly #sharedBatchMemory: BatchMemoryUsage;
  /** Total bytes of the item results that this batch has collected so far. */
  #collectedResultBytes = 0;

  constructor(replies: Replies, memory: BatchMemoryUsage, { target, opcode, correlation }: Request, count: number) {
    this.#replies = replies;
    this.#sharedBatchMemory = memory;
    this.#target = target;
    this.session = target.session;
    this.rights = target.rights;
    this.#opcode = opcode;
    this.#correlation = correlation;
    this.#frames = new Array(count).fill(-1);
    this.#unansweredItemCount = count;
  }

  /**
   * The error for further items once this batch's reply, or all pending batch replies together, exceed their size
   * limit. The client retries those items singly.
   */
  get saturation(): ReplyError | undefined {
    const added = this.out.end - this.#collectedEnd;
    const isFull =
      this.#collectedResultBytes + added > BATCH_REPLY_BYTES_MAX ||
      this.#sharedBatchMemory.bytes + added > BATCH_RESULTS_BYTES_MAX;
    return isFull ? BATCH_REPLY_FULL_ERROR : this.#target.saturation;
  }

  /**
   * Runs the items at `[start, end)` of `request.keyValue.bytes`, reusing `request` for each. Throws `ProtocolError` if
   * any is malformed, before the first has begun. Hot path.
   */
  run(operations: Operations, request: Request, start: number, end: number): void {
    const { keyValue } = request;
    const { view } = keyValue;
    const count = this.#frames.length;
    const hasValues = this.#opcode === Opcode.setMany;
    checkItems(view, start, end, count, hasValues);
    if (count === 0) this.#sendBatchReply();
    request.opcode = hasValues ? Opcode.set : this.#opcode === Opcode.getMany ? Opcode.get : Opcode.delete;
    for (let index = 0, at = start; index < count; index++) {
      this.inflight++;
      // Set each time, because a sampled item replaces the target.
      request.target = this;
      request.correlation = index;
      keyValue.keyStart = at + (hasValues ? SET_ITEM_HEADER_BYTES : KEY_ITEM_HEADER_BYTES);
      keyValue.keyLength = view.getUint16(at, true);
      keyValue.valueStart = keyValue.keyStart + keyValue.keyLength;
      keyValue.valueLength = hasValues ? view.getUint32(at + 4, true) : 0;
      at = keyValue.valueStart + keyValue.valueLength;
      request.isOfBatch = true;
      try {
        operations.run(request);
      } catch (error) {
        // The results of the earlier items take memory that all connections share, until the batch ends.
        this.#unansweredItemCount -= count - index;
        throw error;
      } finally {
        request.isOfBatch = false;
      }
    }
    // Count the immediate results before the next batch of this turn begins.
    this.#collectResults();
  }

  /** Collects the replies of finished items, and sends the batch's reply once all items are answered. */
  flush(): void {
    this.#collectResults();
    if (this.#unansweredItemCount === 0) this.#sendBatchReply();
  }

  /** Notes where the reply frames of newly finished items are. They stay in `out` until the batch ends. */
  #collectResults(): void {
    const { view, end } = this.out;
    let resultBytes = 0;
    for (let at = this.#collectedEnd; at < end; at += frameBytes(view, at)) {
      this.#frames[frameCorrelation(view, at)] = at;
      resultBytes += ITEM_HEADER_BYTES + frameBytes(view, at) - FRAME_HEADER_BYTES + (this.#hasValue(view, at) ? 4 : 0);
      this.#unansweredItemCount--;
    }
    this.#collectedEnd = end;
    this.#collectedResultBytes += resultBytes;
    this.#sharedBatchMemory.bytes += resultBytes;
  }

  #hasValue(view: DataView, frame: number): boolean {
    return this.#opcode === Opcode.getMany && (frameFlags(view, frame) & (Flag.error | Flag.absent)) === 0;
  }

  #sendBatchReply(): void {
    const target = this.#target;
    this.#sharedBatchMemory.bytes -= this.#collectedResultBytes;
    if (target.closed) target.inflight--;
    else {
      let at = this.#replies.begin(target, this.#opcode, 0, this.#correlation, 4 + this.#collectedResultBytes);
      target.out.view.setUint32(at, this.#frames.length, true);
      at += 4;
      for (const frame of this.#frames) if (frame !== -1) at = this.#writeItem(target.out, at, frame);
    }
    this.out.clearAndShrink();
  }

  /** Writes the result that the reply frame of an item has, and returns its end. */
  #writeItem(to: OutgoingBuffer, start: number, frame: number): number {
    const { bytes, view } = this.out;
    const flags = frameFlags(view, frame);
    const kind = flags & Flag.error ? ITEM_KIND.error : flags & Flag.absent ? ITEM_KIND.absent : ITEM_KIND.value;
    const end = frame + frameBytes(view, frame);
    let from = frame + FRAME_HEADER_BYTES;
    let at = start + ITEM_HEADER_BYTES;
    to.view.setUint32(start, kind, true);
    if (this.#hasValue(view, frame)) {
      copyBytes(to.bytes, to.view, at, bytes, view, from, STAMP_BYTES);
      from += STAMP_BYTES;
      to.view.setUint32(at + STAMP_BYTES, end - from, true);
      at += STAMP_BYTES + 4;
    }
    copyBytes(to.bytes, to.view, at, bytes, view, from, end - from);
    return at + end - from;
  }
}

/** Throws `ProtocolError` unless `[start, end)` is so many items. */
function checkItems(view: DataView, start: number, end: number, count: number, hasValues: boolean): void {
  const headerBytes = hasValues ? SET_ITEM_HEADER_BYTES : KEY_ITEM_HEADER_BYTES;
  let at = start;
  for (let index = 0; index < count; index++) {
    const keyStart = at + headerBytes;
    if (keyStart > end) throw new ProtocolError('bad-request', at, 'batch item is cut');
    at = keyStart + view.getUint16(at, true) + (hasValues ? view.getUint32(at + 4, true) : 0);
    if (at > end) throw new ProtocolError('bad-request', keyStart, 'batch item is cut');
  }
  if (at !== end) throw new ProtocolError('bad-request', at, 'batch has bytes after its last item');
}
