import { viewOf } from '@memdb/protocol';
import { Span } from '../model/span.js';

/**
 * What a round made of an operation.
 *
 * - `applied`: it wrote a version, or read one.
 * - `unmet`, `no-number`, `too-long`, `overflow`: it was judged, and had no effect.
 * - `untold`: it was applied earlier, and the value that it was to return is no longer known.
 * - `cancelled`: a `resolve` cancelled it, or an earlier attempt failed its comparison.
 * - `overtaken`: it was not applied, and must not be any more, since a later write of its connection was.
 * - `forgotten`: the state has forgotten whether it was applied.
 */
export type ResultKind =
  | 'applied'
  | 'unmet'
  | 'no-number'
  | 'too-long'
  | 'overflow'
  | 'untold'
  | 'cancelled'
  | 'overtaken'
  | 'forgotten';

/** A shorter value is copied into each result that returns it. The results of a round share one copy of a longer one. */
export const RESULT_COPIED_BYTES_MAX = 256;

/** The result of an operation, which waits until its proposal is decided. The object is reused. Hot. */
export class SerialResult {
  kind: ResultKind = 'applied';
  /** The stamp of the version that it wrote or found. */
  counter = 0;
  node = 0;
  /** The value that it returns, and when that expires; 0 for never. */
  hasValue = false;
  readonly value: Span = new Span();
  expiresAtMs = 0;
  /** The value of a counter, or a `Resolution`. */
  number = 0n;
  #bytes: Uint8Array | undefined = undefined;
  #view: DataView | undefined = undefined;

  /** Begins a result that returns no value. */
  set(kind: ResultKind, counter: number, node: number): this {
    this.kind = kind;
    this.counter = counter;
    this.node = node;
    this.hasValue = false;
    this.expiresAtMs = 0;
    return this;
  }

  /** Returns a value. If it is long, its buffer must not change any more. */
  tell(value: Span, expiresAtMs: number): void {
    this.hasValue = true;
    this.expiresAtMs = expiresAtMs;
    if (value.length > RESULT_COPIED_BYTES_MAX) {
      this.value.pointLike(value);
      return;
    }
    this.#bytes ??= new Uint8Array(RESULT_COPIED_BYTES_MAX);
    this.#view ??= viewOf(this.#bytes);
    value.copyTo(this.#bytes, this.#view, 0);
    this.value.point(this.#bytes, this.#view, 0, value.length);
  }

  copyFrom(other: SerialResult): this {
    this.set(other.kind, other.counter, other.node).number = other.number;
    if (other.hasValue) this.tell(other.value, other.expiresAtMs);
    return this;
  }

  clear(): void {
    if (this.value.length > RESULT_COPIED_BYTES_MAX) this.value.clear();
  }
}

/** A result that stands if the version with this stamp, the last of a proposal, becomes part of the key's history. */
export interface ProposedResult {
  readonly counter: number;
  readonly node: number;
  readonly result: SerialResult;
}
