import type { CounterParts } from '@memdb/protocol';
import { viewOf } from '@memdb/protocol';
import { Span } from '../model/span.js';

/**
 * The outcome of an operation in a round.
 *
 * - `applied`: it wrote a version, or read one.
 * - `unmet`, `no-number`, `too-long`, `overflow`, `too-many-times`, `window-passed`, `wrong-type`, `bad-edit`: it was evaluated, and had no effect.
 * - `locked`: it would have replaced or deleted a held lock.
 * - `holds-space`, `holds-database`: it would have replaced or deleted one. `no-space`: it is for a space, and the key has another value.
 * - `too-many-keys`, `memory-full`, `database-full`, `space-full`: what its commands wrote exceeds a limit, and was discarded.
 * - `result-lost`: it was applied earlier, and the value that it was to return is no longer known.
 * - `cancelled`: a `resolve` cancelled it, or an earlier attempt failed its comparison.
 * - `overtaken`: it was not applied, and never will be, since a later write of its connection was applied first.
 * - `early`: it was not evaluated, since the write that it follows has not arrived.
 * - `past-bound`, `second-effect`: a plain write was not applied, since its terms forbid that.
 * - `entries-outdated`: a deletion may have ended the entries that a `sum` has read.
 * - `forgotten`: the state has forgotten whether it was applied.
 */
export type ResultKind =
  | 'applied'
  | 'unmet'
  | 'no-number'
  | 'too-long'
  | 'overflow'
  | 'too-many-times'
  | 'window-passed'
  | 'wrong-type'
  | 'bad-edit'
  | 'locked'
  | 'entries-outdated'
  | 'holds-space'
  | 'holds-database'
  | 'no-space'
  | 'space-full'
  | 'too-many-keys'
  | 'database-full'
  | 'memory-full'
  | 'result-lost'
  | 'cancelled'
  | 'overtaken'
  | 'early'
  | 'past-bound'
  | 'second-effect'
  | 'forgotten';

/**
 * A value up to this size is copied into each operation's result. The results of one Paxos round share a single copy of
 * a longer value.
 */
export const PER_RESULT_VALUE_COPY_BYTES_MAX = 256;

/** The result of a serial operation, held until its Paxos proposal is decided. The object is reused. Hot path. */
export class SerialResult {
  kind: ResultKind = 'applied';
  /**
   * The Lamport counter of the version that the operation wrote or found; with `node` it forms the version's timestamp.
   */
  counter = 0;
  node = 0;
  /** Whether the operation returns a value. If so, `value` holds it, and `expiresAtMs` its expiry (0 for never). */
  hasValue = false;
  readonly value: Span = new Span();
  expiresAtMs = 0;
  /** What the key keeps of the value for a retry, if that is not all of it. */
  forRetry: string | undefined = undefined;
  /** Whether the key holds a collection, so that `value` holds only its type and size. */
  isCollection = false;
  /** The numeric result: a counter's value or, for a `resolve` request, a `Resolution` code. */
  number = 0n;
  /** Of a refused add with a maximum: after how long it will fit; undefined if it never will. */
  waitMs: number | undefined = 0;
  /** What a read of a counter has found. */
  parts: CounterParts | undefined = undefined;
  #bytes: Uint8Array | undefined = undefined;
  #view: DataView | undefined = undefined;

  /** Resets this to a result without a value. */
  set(kind: ResultKind, counter: number, node: number): this {
    this.kind = kind;
    this.counter = counter;
    this.node = node;
    this.hasValue = false;
    this.isCollection = false;
    this.expiresAtMs = 0;
    this.forRetry = undefined;
    return this;
  }

  /** Sets the value to return. A long value is not copied, so its buffer must not change any more. */
  setValue(value: Span, expiresAtMs: number): void {
    this.hasValue = true;
    this.expiresAtMs = expiresAtMs;
    if (value.length > PER_RESULT_VALUE_COPY_BYTES_MAX) {
      this.value.pointToSame(value);
      return;
    }
    this.#bytes ??= new Uint8Array(PER_RESULT_VALUE_COPY_BYTES_MAX);
    this.#view ??= viewOf(this.#bytes);
    value.copyTo(this.#bytes, this.#view, 0);
    this.value.point(this.#bytes, this.#view, 0, value.length);
  }

  copyFrom(other: SerialResult): this {
    this.set(other.kind, other.counter, other.node).number = other.number;
    this.isCollection = other.isCollection;
    this.parts = other.parts;
    this.waitMs = other.waitMs;
    if (other.hasValue) this.setValue(other.value, other.expiresAtMs);
    return this;
  }

  clear(): void {
    if (this.value.length > PER_RESULT_VALUE_COPY_BYTES_MAX) this.value.clear();
  }
}

/**
 * An operation's result in an earlier Paxos proposal. `counter` and `node` are the timestamp of that proposal's last
 * version: if the version appears in the key's history, the proposal was chosen and the result is valid.
 */
export interface ResultInEarlierProposal {
  readonly counter: number;
  readonly node: number;
  readonly result: SerialResult;
}
