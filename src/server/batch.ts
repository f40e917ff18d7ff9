import {
  Flag,
  FRAME_HEADER_BYTES,
  frameBytes,
  frameCorrelation,
  frameFlags,
  Opcode,
  OutgoingBuffer,
  ProtocolError,
  STAMP_BYTES,
} from '@memdb/protocol';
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

/** Bytes of the results that wait for the last item of their batch, summed over all batches of a node. */
export interface BatchMemoryUsage {
  bytes: number;
}

/**
 * A `getMany` or `setMany`. Its items run like single requests, with this object as their reply target. When the last
 * one is answered the results leave as one frame, in the order of the items.
 */
export class Batch implements ReplyTarget {
  readonly trace: undefined = undefined;
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  inflight = 0;
  closed = false;
  dirty = false;
  readonly session: object;
  readonly rights: Rights | undefined;
  readonly #replies: Replies;
  readonly #target: ReplyTarget;
  readonly #opcode: number;
  readonly #correlation: number;
  readonly #results: (Uint8Array | undefined)[];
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
    this.#results = new Array(count).fill(undefined);
    this.#unansweredItemCount = count;
  }

  /**
   * The error for further items once this batch's reply, or all pending batch replies together, exceed their size
   * limit. The client retries those items singly.
   */
  get saturation(): ReplyError | undefined {
    const added = this.out.end;
    const isFull =
      this.#collectedResultBytes + added > BATCH_REPLY_BYTES_MAX ||
      this.#sharedBatchMemory.bytes + added > BATCH_RESULTS_BYTES_MAX;
    return isFull ? BATCH_REPLY_FULL_ERROR : this.#target.saturation;
  }

  /**
   * Runs the items at `[at, end)` of `request.keyValue.bytes`, reusing `request` for each. Throws `ProtocolError` if
   * any is malformed, before the first has begun.
   */
  run(operations: Operations, request: Request, at: number, end: number): void {
    const { keyValue } = request;
    const set = this.#opcode === Opcode.setMany;
    const items = this.#parseItems(set, keyValue.view, at, end);
    if (items.length === 0) this.#sendBatchReply();
    request.opcode = set ? Opcode.set : Opcode.get;
    for (const [index, { keyStart, keyLength, valueLength }] of items.entries()) {
      this.inflight++;
      // Set each time, because a sampled item replaces the target.
      request.target = this;
      request.correlation = index;
      keyValue.keyStart = keyStart;
      keyValue.keyLength = keyLength;
      keyValue.valueStart = keyStart + keyLength;
      keyValue.valueLength = valueLength;
      try {
        operations.run(request);
      } catch (error) {
        // The results of the earlier items take memory that all connections share, until the batch ends.
        this.#unansweredItemCount -= items.length - index;
        throw error;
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

  /** Moves the reply frames of finished items from the output buffer into the batch's list of results. */
  #collectResults(): void {
    const { bytes, view } = this.out;
    for (let at = 0; at < this.out.end; at += frameBytes(view, at)) {
      const body = at + FRAME_HEADER_BYTES;
      const end = at + frameBytes(view, at);
      const flags = frameFlags(view, at);
      const result = this.#encodeItemResult(flags, bytes, body, end);
      this.#results[frameCorrelation(view, at)] = result;
      this.#collectedResultBytes += result.length;
      this.#sharedBatchMemory.bytes += result.length;
      this.#unansweredItemCount--;
    }
    this.out.clearAndShrink();
  }

  #encodeItemResult(flags: number, bytes: Uint8Array, body: number, end: number): Uint8Array {
    const error = (flags & Flag.error) !== 0;
    const absent = (flags & Flag.absent) !== 0;
    const value = !error && !absent && this.#opcode === Opcode.getMany;
    const valueLength = value ? end - body - STAMP_BYTES : 0;
    const item = new Uint8Array(4 + (end - body) + (value ? 4 : 0));
    item[0] = error ? ITEM_KIND.error : absent ? ITEM_KIND.absent : ITEM_KIND.value;
    if (!value) item.set(bytes.subarray(body, end), 4);
    else {
      item.set(bytes.subarray(body, body + STAMP_BYTES), 4);
      new DataView(item.buffer).setUint32(4 + STAMP_BYTES, valueLength, true);
      item.set(bytes.subarray(body + STAMP_BYTES, end), 8 + STAMP_BYTES);
    }
    return item;
  }

  #sendBatchReply(): void {
    const target = this.#target;
    this.#sharedBatchMemory.bytes -= this.#collectedResultBytes;
    if (target.closed) {
      target.inflight--;
      return;
    }
    let at = this.#replies.begin(target, this.#opcode, 0, this.#correlation, 4 + this.#collectedResultBytes);
    target.out.view.setUint32(at, this.#results.length, true);
    at += 4;
    for (const item of this.#results) {
      if (item === undefined) continue;
      target.out.bytes.set(item, at);
      at += item.length;
    }
  }

  #parseItems(
    set: boolean,
    view: DataView,
    start: number,
    end: number,
  ): { keyStart: number; keyLength: number; valueLength: number }[] {
    const headerBytes = set ? 8 : 2;
    let at = start;
    const items = this.#results.map(() => {
      if (at + headerBytes > end) throw new ProtocolError('bad-request', at, 'batch item is cut');
      const keyLength = view.getUint16(at, true);
      const valueLength = set ? view.getUint32(at + 4, true) : 0;
      const keyStart = at + headerBytes;
      at = keyStart + keyLength + valueLength;
      if (at > end) throw new ProtocolError('bad-request', keyStart, 'batch item is cut');
      return { keyStart, keyLength, valueLength };
    });
    if (at !== end) throw new ProtocolError('bad-request', at, 'batch has bytes after its last item');
    return items;
  }
}
