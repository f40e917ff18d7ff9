import { copyBytes, viewOf } from '@memdb/protocol';
import { sameBytes } from './same-bytes.js';

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = viewOf(NO_BYTES);

/** A range of a buffer. Unlike a subarray it can be pointed elsewhere, so using it allocates nothing. Hot path. */
export class Span {
  bytes: Uint8Array = NO_BYTES;
  /** Covers the same memory as `bytes`. */
  view: DataView = NO_VIEW;
  start = 0;
  length = 0;

  point(bytes: Uint8Array, view: DataView, start: number, length: number): this {
    this.bytes = bytes;
    this.view = view;
    this.start = start;
    this.length = length;
    return this;
  }

  pointToSame(other: Span): this {
    return this.point(other.bytes, other.view, other.start, other.length);
  }

  /** Points this span at the whole of `bytes`. Not for the hot path. */
  pointToWholeArray(bytes: Uint8Array): this {
    return this.point(bytes, viewOf(bytes), 0, bytes.length);
  }

  /** Makes the range empty, and drops the reference to its buffer. */
  clear(): void {
    this.point(NO_BYTES, NO_VIEW, 0, 0);
  }

  equals(other: Span): boolean {
    return this.length === other.length && sameBytes(this.view, this.start, other.view, other.start, this.length);
  }

  /** Copies the range to `at` of another buffer, and returns the end offset there. */
  copyTo(bytes: Uint8Array, view: DataView, at: number): number {
    copyBytes(bytes, view, at, this.bytes, this.view, this.start, this.length);
    return at + this.length;
  }

  /** The span's bytes as a subarray that shares their memory. Allocates an object, so it is not for the hot path. */
  subarray(): Uint8Array {
    return this.bytes.subarray(this.start, this.start + this.length);
  }

  /** Copies the span's bytes into a new array. Not for the hot path. */
  copy(): Uint8Array {
    return Uint8Array.prototype.slice.call(this.bytes, this.start, this.start + this.length);
  }
}
