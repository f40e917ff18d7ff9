import {
  BATCH_ITEMS_MAX,
  decodeBatchReply,
  FRAME_BYTES_FLOOR,
  FRAME_HEADER_BYTES,
  frameFlags,
  type MemDbError,
  Opcode,
  ownCopy,
  ProtocolError,
  TTL_BYTES,
} from '@memdb/protocol';
import type { Link } from '../connection/link.js';
import type { Value } from '../options.js';
import { type Batch, BatchPart } from '../request/batch.js';
import { keyLengthError } from '../request/failures.js';
import { isValidKeyLength, type KeyScratch } from '../request/key-scratch.js';
import { Form, type Operation } from '../request/operation.js';
import { readReply } from '../request/reply-reader.js';
import { mayRetry } from '../request/retry.js';
import { byteLength, readText } from '../request/text.js';
import type { Operations } from './operations.js';
import type { Routes } from './routes.js';
import type { WriteOrder } from './write-order.js';

/** Bytes available for the items of a batch frame: the frame size that every node accepts, minus the fixed fields. */
const BODY_BYTES_MAX: number = FRAME_BYTES_FLOOR - FRAME_HEADER_BYTES - 4 - TTL_BYTES;
/** Overhead of one batch item: the two length fields of a setMany entry. A getMany key needs less. */
const ITEM_FIXED_BYTES = 8;

const RESULT_FORM_BY_BATCH_KIND = { text: Form.text, bytes: Form.bytes, set: Form.nothing } as const;

/** The reply for one key of a batch: an error, or in `bytes` the value as text or bytes, as the caller asked. */
interface KeyReply {
  readonly kind: string;
  readonly bytes?: unknown;
  readonly error?: MemDbError;
}

/** The keys of a batch that will be sent together in one frame on one connection. */
interface FrameKeys {
  indexes: number[];
  bytes: number;
}

/** Splits a getMany or setMany into frames, by the connection of each key and by size, and collects the answers. */
export class Batches {
  readonly #operations: Operations;
  readonly #scratch: KeyScratch;
  readonly #order: WriteOrder;
  readonly #dispatch: (operation: Operation) => void;

  /** `dispatch` is the callback that routes and sends keys of a batch that have to be requested again. */
  constructor(operations: Operations, scratch: KeyScratch, dispatch: (operation: Operation) => void) {
    this.#operations = operations;
    this.#scratch = scratch;
    this.#order = operations.order;
    this.#dispatch = dispatch;
  }

  /** Splits a batch operation into one new operation per frame, sends those, and releases the original. */
  splitAndSend(operation: Operation, part: BatchPart, routes: Routes): void {
    const groups = new Map<Link, FrameKeys>();
    const unrouted: number[] = [];
    for (const index of part.indexes) {
      const refusal = this.#loadKey(operation, part.batch, index, routes);
      if (refusal !== undefined) {
        this.#operations.failKey(part.batch, index, refusal);
        continue;
      }
      const link = this.#linkFor(operation, part.batch, index, routes);
      if (link === undefined) unrouted.push(index);
      else this.#addKeyToFrame(operation, part, index, link, groups);
    }
    for (const [link, group] of groups) this.#sendFrame(operation, part.batch, group, part.isAlone, link);
    if (unrouted.length > 0) {
      this.#operations.park(this.#operations.fork(operation, new BatchPart(part.batch, unrouted, part.isAlone)));
    }
    this.#operations.retire(operation);
  }

  /**
   * Records the per-key results of the batch reply `bytes[frame, end)`. Keys to retry stay in `operation`; their error
   * is returned. Throws ProtocolError before using any part of a malformed reply.
   */
  processBatchReply(
    operation: Operation,
    part: BatchPart,
    bytes: Uint8Array,
    view: DataView,
    frame: number,
    end: number,
  ): MemDbError | undefined {
    const answers = readAnswers(operation, part, bytes, view, frame, end);
    const { batch, indexes } = part;
    const again: number[] = [];
    const alone: number[] = [];
    let refusal: MemDbError | undefined;
    this.#operations.detachFromLink(operation);
    for (let at = 0; at < answers.length; at++) {
      const { bytes: value, error } = answers[at] as KeyReply;
      const index = indexes[at] as number;
      if (part.isTakenOut(index)) continue;
      if (error === undefined) this.#operations.succeedKey(batch, index, value);
      else if (error.code === 'batch-too-large' && !part.isAlone) alone.push(index);
      else if (mayRetry(operation, error)) {
        refusal = error;
        again.push(index);
      } else this.#operations.failKey(batch, index, error);
    }
    if (alone.length > 0) {
      this.#dispatch(this.#operations.fork(operation, new BatchPart(batch, alone, true)));
    }
    operation.part = new BatchPart(batch, again, part.isAlone);
    return refusal;
  }

  /** Call it before a write to a key with this hash; see `OpenReads`. It overwrites `KeyScratch` if it returns true. Hot path. */
  readBeforeWrite(hash: number): boolean {
    const { openReads } = this.#operations;
    if (openReads.isEmpty) return false;
    const reads = openReads.take(hash);
    for (const { frame, index } of reads)
      this.#sendFrame(frame, (frame.part as BatchPart).batch, { indexes: [index], bytes: 0 }, true, frame.link as Link);
    return reads.length !== 0;
  }

  /** Loads and hashes a key, and registers a write with `WriteOrder`. Returns the error if the key cannot be sent. */
  #loadKey(operation: Operation, batch: Batch, index: number, routes: Routes): MemDbError | undefined {
    const length = this.#scratch.load(batch.keys[index] as string | Uint8Array);
    if (!isValidKeyLength(length, operation.isWrite)) return keyLengthError(length);
    const hash = this.#scratch.hash(routes.hashSeed);
    batch.hashes[index] = hash;
    if (this.#operations.recallSharedReads(hash, routes)) this.#scratch.load(batch.keys[index] as string | Uint8Array);
    if (!operation.isWrite) return undefined;
    this.#operations.sharedReads.noteWrite(operation.level);
    if (this.readBeforeWrite(hash)) this.#scratch.load(batch.keys[index] as string | Uint8Array);
    const sequence = batch.sequences[index] as number;
    if (sequence === 0) batch.sequences[index] = this.#order.registerWrite(hash);
    else if (operation.lastError !== undefined && !this.#order.isLatestWrite(hash, sequence))
      return operation.lastError;
    return undefined;
  }

  #linkFor(operation: Operation, batch: Batch, index: number, routes: Routes): Link | undefined {
    const hash = batch.hashes[index] as number;
    if (!operation.isWrite)
      return this.#order.linkForRead(hash, operation.attempts) ?? routes.pick(hash, operation.attempts);
    const link = this.#order.linkInUse(hash) ?? routes.pick(hash, operation.attempts);
    if (link !== undefined) this.#order.bindKeyToLink(hash, link);
    return link;
  }

  #addKeyToFrame(operation: Operation, part: BatchPart, index: number, link: Link, groups: Map<Link, FrameKeys>): void {
    const value = part.batch.values[index];
    const bytes = ITEM_FIXED_BYTES + this.#scratch.length + (value === undefined ? 0 : byteLength(value));
    const group = groups.get(link);
    if (group === undefined) {
      groups.set(link, { indexes: [index], bytes });
      return;
    }
    if (part.isAlone || group.bytes + bytes > BODY_BYTES_MAX || group.indexes.length === BATCH_ITEMS_MAX) {
      this.#sendFrame(operation, part.batch, group, part.isAlone, link);
      group.indexes = [];
      group.bytes = 0;
    }
    group.indexes.push(index);
    group.bytes += bytes;
  }

  #sendFrame(operation: Operation, batch: Batch, group: FrameKeys, isAlone: boolean, link: Link): void {
    // A value too large for a batch frame is sent as a plain set, which may be as long as the node's limits allow.
    const alone = isAlone || (group.indexes.length === 1 && group.bytes > BODY_BYTES_MAX);
    const sent = this.#operations.fork(operation, new BatchPart(batch, group.indexes, alone));
    sent.opcode = batch.kind === 'set' ? Opcode.setMany : Opcode.getMany;
    if (alone) {
      const index = group.indexes[0] as number;
      sent.opcode = batch.kind === 'set' ? Opcode.set : Opcode.get;
      sent.key = batch.keys[index] as string | Uint8Array;
      sent.value = (batch.values[index] as Value | undefined) ?? '';
      this.#scratch.load(sent.key);
    } else if (!sent.isWrite) this.#operations.openReads.add(sent);
    if (!sent.isWrite)
      for (const index of group.indexes) this.#operations.sharedReads.enterUsual(batch.hashes[index] as number);
    this.#operations.sendOrQueue(sent, link);
  }
}

/** Decodes a batch reply into one answer for each requested key, in order. Throws ProtocolError if it is malformed. */
function readAnswers(
  { opcode }: Operation,
  { batch, indexes, isAlone }: BatchPart,
  bytes: Uint8Array,
  view: DataView,
  frame: number,
  end: number,
): readonly KeyReply[] {
  if (isAlone) {
    return [
      {
        kind: 'value',
        bytes: readReply(RESULT_FORM_BY_BATCH_KIND[batch.kind], bytes, view, frame, end, frameFlags(view, frame)),
      },
    ];
  }
  const items = decodeBatchReply<unknown>(bytes, view, frame, end, opcode, batch.kind === 'text' ? readText : ownCopy);
  if (items.length === indexes.length) return items;
  throw new ProtocolError('bad-request', frame, `${items.length} items answer a batch of ${indexes.length}`);
}
