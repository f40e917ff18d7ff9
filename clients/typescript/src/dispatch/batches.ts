import {
  BATCH_ITEMS_MAX,
  decodeBatchReply,
  FRAME_BYTES_FLOOR,
  FRAME_HEADER_BYTES,
  type MemDbError,
  Opcode,
  ownCopy,
  ProtocolError,
  TERMS_BYTES_MAX,
  TTL_BYTES,
} from '@memdb/protocol';
import type { Link } from '../connection/link.js';
import type { Key, Value } from '../options.js';
import { type Batch, BatchPart } from '../request/batch.js';
import { keyLengthError } from '../request/failures.js';
import { isValidKeyLength, type KeyScratch } from '../request/key-scratch.js';
import { Form, type Operation } from '../request/operation.js';
import { Kind, type QueuedCall, type ReadVersion } from '../request/queued-call.js';
import { mayRetry } from '../request/retry.js';
import { byteLength, readText } from '../request/text.js';
import { isAlone, isEarly, judgeRead } from './call-order.js';
import type { Operations } from './operations.js';
import type { Routes } from './routes.js';

/** Bytes available for the items of a batch frame: the frame size that every node accepts, minus the fixed fields. */
const BODY_BYTES_MAX: number = FRAME_BYTES_FLOOR - FRAME_HEADER_BYTES - 4 - TTL_BYTES - TERMS_BYTES_MAX;
/** Overhead of one batch item: the two length fields of a setMany entry. A getMany key needs less. */
const ITEM_FIXED_BYTES = 8;

/** For each kind of batch: the opcode of its frames, and the opcode and the form of a key that goes by itself. */
const REQUESTS = {
  text: { frame: Opcode.getMany, single: Opcode.get, form: Form.text },
  bytes: { frame: Opcode.getMany, single: Opcode.get, form: Form.bytes },
  set: { frame: Opcode.setMany, single: Opcode.set, form: Form.nothing },
  delete: { frame: Opcode.deleteMany, single: Opcode.delete, form: Form.nothing },
} as const;

/** The reply for one key of a batch: an error, or in `bytes` the value as text or bytes, as the caller asked. */
interface KeyReply {
  readonly kind: string;
  readonly bytes?: unknown;
  readonly stamp?: ReadVersion;
  readonly error?: MemDbError;
}

/** The keys of a batch that will be sent together in one frame on one connection. */
interface FrameKeys {
  indexes: number[];
  bytes: number;
}

/**
 * Splits a batch into frames, by the connection of each key and by size, and collects the answers. A key that must wait,
 * is repeated or fits no frame becomes a get, set or delete of its own.
 */
export class Batches {
  readonly #operations: Operations;
  readonly #scratch: KeyScratch;
  readonly #dispatch: (operation: Operation) => void;

  /** `dispatch` routes and sends a key that has become an operation of its own. */
  constructor(operations: Operations, scratch: KeyScratch, dispatch: (operation: Operation) => void) {
    this.#operations = operations;
    this.#scratch = scratch;
    this.#dispatch = dispatch;
  }

  /** Splits a batch operation into one new operation per frame, sends those, and releases the original. */
  splitAndSend(operation: Operation, { batch, indexes }: BatchPart, routes: Routes): void {
    const operations = this.#operations;
    const groups = new Map<Link, FrameKeys>();
    for (const index of indexes) {
      const key = batch.keys[index] as Key;
      const length = this.#scratch.load(key);
      if (!isValidKeyLength(length, batch.kind === 'set')) {
        operations.failKey(batch, index, keyLengthError(length));
        continue;
      }
      const hash = this.#scratch.hash(routes.hashSeed);
      const place = operations.placeOf(operation, key, hash, batch.places[index]);
      batch.places[index] = place;
      const bytes = ITEM_FIXED_BYTES + length + (batch.kind === 'set' ? byteLength(batch.values[index] as Value) : 0);
      const isUsual =
        !place.isInDoubt && !place.isSealed && place.passed === 'no' && place.queue?.lastInDoubt === undefined;
      const chosen = isUsual && bytes <= BODY_BYTES_MAX ? routes.pick(hash, operation.skip) : undefined;
      const link = chosen && operations.order.admit(place, chosen);
      if (link === undefined) {
        // The frames so far go first, since they may have an earlier call on this key.
        if (bytes > BODY_BYTES_MAX || place.earlier?.link !== undefined) this.#sendFrames(operation, batch, groups);
        this.#dispatch(this.#singleOut(operation, batch, index));
        continue;
      }
      let group = groups.get(link);
      if (group === undefined) {
        group = { indexes: [], bytes: 0 };
        groups.set(link, group);
      }
      if (group.bytes + bytes > BODY_BYTES_MAX || group.indexes.length === BATCH_ITEMS_MAX)
        this.#sendFrame(operation, batch, group, link);
      operations.order.depart(place, link, 0);
      group.indexes.push(index);
      group.bytes += bytes;
    }
    this.#sendFrames(operation, batch, groups);
    operations.retire(operation);
  }

  /**
   * Records the per-key results of the batch reply `bytes[frame, end)`. Keys to retry stay in `operation`; their error
   * is returned. Throws ProtocolError before using any part of a malformed reply.
   */
  processBatchReply(
    operation: Operation,
    { batch, indexes }: BatchPart,
    bytes: Uint8Array,
    view: DataView,
    frame: number,
    end: number,
  ): MemDbError | undefined {
    const readValue = batch.kind === 'text' ? readText : ownCopy;
    const answers: readonly KeyReply[] = decodeBatchReply<unknown>(
      bytes,
      view,
      frame,
      end,
      operation.opcode,
      readValue,
    );
    if (answers.length !== indexes.length)
      throw new ProtocolError('bad-request', frame, `${answers.length} items answer a batch of ${indexes.length}`);
    const again: number[] = [];
    const alone: number[] = [];
    let refusal: MemDbError | undefined;
    for (let at = 0; at < answers.length; at++) {
      const { bytes: value, stamp, error } = answers[at] as KeyReply;
      const index = indexes[at] as number;
      if (error?.code === 'batch-too-large' || (stamp !== undefined && isOutOfOrder(batch.places[index], stamp)))
        alone.push(index);
      else if (error === undefined) this.#operations.succeedKey(batch, index, value);
      else if (mayRetry(operation, error)) {
        if (refusal?.outcome !== 'unknown') refusal = error;
        again.push(index);
      } else this.#operations.failKey(batch, index, error);
    }
    operation.part = new BatchPart(batch, again);
    this.sendSingly(operation, new BatchPart(batch, alone));
    return refusal;
  }

  /** Sends these keys of an answered frame again, each by itself. */
  sendSingly(frame: Operation, { batch, indexes }: BatchPart): void {
    const singles = indexes.map((index) => this.#singleOut(frame, batch, index));
    for (const { place } of singles) if (place !== undefined) this.#operations.order.comeBack(place);
    for (const single of singles) this.#dispatch(single);
  }

  #singleOut(frame: Operation, batch: Batch, index: number): Operation {
    const single = this.#operations.fork(frame, undefined);
    single.opcode = REQUESTS[batch.kind].single;
    single.form = REQUESTS[batch.kind].form;
    single.key = batch.keys[index] as Key;
    single.value = batch.values[index] ?? '';
    single.place = batch.places[index];
    single.resolve = batch.succeed.bind(batch, index);
    single.reject = batch.fail.bind(batch, index);
    return single;
  }

  #sendFrames(operation: Operation, batch: Batch, groups: Map<Link, FrameKeys>): void {
    for (const [link, group] of groups) if (group.bytes !== 0) this.#sendFrame(operation, batch, group, link);
  }

  #sendFrame(operation: Operation, batch: Batch, group: FrameKeys, link: Link): void {
    const frame = this.#operations.fork(operation, new BatchPart(batch, group.indexes));
    frame.opcode = REQUESTS[batch.kind].frame;
    frame.hash = (batch.places[group.indexes[0] as number]?.queue?.hash ?? 0) >>> 0;
    group.indexes = [];
    group.bytes = 0;
    this.#operations.sendOrQueue(frame, link);
  }
}

/** Whether a key of a batch must be read again, to keep the order of the calls. */
function isOutOfOrder(place: QueuedCall | undefined, stamp: ReadVersion): boolean {
  if (place?.kind !== Kind.read || isAlone(place)) return false;
  return isEarly(place) || judgeRead(place, stamp) !== 'counts';
}
