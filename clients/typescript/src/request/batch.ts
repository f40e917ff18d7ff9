import type { MemDbError } from '@memdb/protocol';
import type { Key, Value } from '../options.js';
import type { QueuedCall } from './queued-call.js';

/** The result for one key of `getMany`, `setMany` or `deleteMany`: a value (undefined if the key is absent), or an error. */
export type ManyResult<Result> =
  | { readonly key: Key; readonly value: Result; readonly error: undefined }
  | { readonly key: Key; readonly value: undefined; readonly error: MemDbError };

export type BatchKind = 'text' | 'bytes' | 'set' | 'delete';

/** One `getMany`, `setMany` or `deleteMany` of a caller: it is done when every key has a result. */
export class Batch {
  readonly kind: BatchKind;
  readonly keys: readonly Key[];
  /** The values of a setMany, in the order of `keys`; otherwise empty. */
  readonly values: readonly Value[];
  readonly places: (QueuedCall | undefined)[];
  readonly #results: (ManyResult<unknown> | undefined)[];
  #missing: number;
  readonly #done: (results: ManyResult<unknown>[]) => void;

  constructor(
    kind: BatchKind,
    keys: readonly Key[],
    values: readonly Value[],
    done: (results: ManyResult<unknown>[]) => void,
  ) {
    this.kind = kind;
    this.keys = keys;
    this.values = values;
    this.places = new Array(keys.length).fill(undefined);
    this.#results = new Array(keys.length).fill(undefined);
    this.#missing = keys.length;
    this.#done = done;
  }

  succeed(index: number, value: unknown): void {
    this.#recordResult(index, { key: this.keys[index] as Key, value, error: undefined });
  }

  fail(index: number, error: MemDbError): void {
    this.#recordResult(index, { key: this.keys[index] as Key, value: undefined, error });
  }

  #recordResult(index: number, result: ManyResult<unknown>): void {
    if (this.#results[index] !== undefined) throw new Error('invariant: a key of a batch ended twice');
    this.#results[index] = result;
    this.#missing--;
    if (this.#missing === 0) this.#done(this.#results as ManyResult<unknown>[]);
  }
}

/** The keys of a batch that one operation handles. */
export class BatchPart {
  readonly batch: Batch;
  /** Indexes into the batch's `keys` of the keys that have no result yet. */
  readonly indexes: readonly number[];

  constructor(batch: Batch, indexes: readonly number[]) {
    this.batch = batch;
    this.indexes = indexes;
  }
}
