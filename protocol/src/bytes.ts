import { Buffer } from 'node:buffer';

/** Up to this length, copying words through a DataView is faster than `set(subarray())`. */
const WORD_COPY_BYTES_MAX = 224;

/**
 * Copies `source[start, start + length)` to `target` at `offset`; each view covers the same memory as its bytes.
 * The two ranges must not overlap. Hot path: `bench -- speed` watches it.
 */
export function copyBytes(
  target: Uint8Array,
  targetView: DataView,
  offset: number,
  source: Uint8Array,
  sourceView: DataView,
  start: number,
  length: number,
): void {
  if (length > WORD_COPY_BYTES_MAX) {
    target.set(source.subarray(start, start + length), offset);
    return;
  }
  let from = start;
  let to = offset;
  // V8 checks both views again after each write, so four words are read before any is written: 116 bytes take 28 ns
  // instead of 44.
  for (const stripesEnd = start + (length & ~15); from < stripesEnd; from += 16, to += 16) {
    const a = sourceView.getInt32(from, true);
    const b = sourceView.getInt32(from + 4, true);
    const c = sourceView.getInt32(from + 8, true);
    const d = sourceView.getInt32(from + 12, true);
    targetView.setInt32(to, a, true);
    targetView.setInt32(to + 4, b, true);
    targetView.setInt32(to + 8, c, true);
    targetView.setInt32(to + 12, d, true);
  }
  const wordsEnd = start + (length & ~3);
  for (; from < wordsEnd; from += 4, to += 4) targetView.setInt32(to, sourceView.getInt32(from, true), true);
  const end = start + length;
  for (; from < end; from++, to++) target[to] = source[from];
}

/**
 * Allocates a short-lived, uninitialised array from Node's shared buffer pool. Do not keep it after the request, or it
 * keeps the whole pool alive. It saves the 350 to 600 ns that an array with its own buffer costs. Hot path:
 * `bench -- cas` measures it.
 */
export function briefBytes(length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  return new Uint8Array(buffer, byteOffset, length);
}

/** A short-lived copy of `bytes[start, end)`, in pooled memory (see `briefBytes`). */
export function briefCopy(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = briefBytes(end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}

const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string;
};

/** Converts `bytes[start, end)` to a Latin-1 string. Hot path. */
export function byteTextAt(bytes: Uint8Array, start: number, end: number): string {
  return start === end ? '' : latin1Slice.call(bytes, start, end);
}

/** Converts bytes to a Latin-1 string, for use as the key of a `Map`. */
export function byteText(bytes: Uint8Array): string {
  return byteTextAt(bytes, 0, bytes.length);
}

/** Converts a Latin-1 string, such as a result of `byteText`, back to bytes. */
export function textBytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}

/** A copy of `bytes[start, end)` in a new, unshared buffer. */
export function ownCopy(bytes: Uint8Array, start: number, end: number): Uint8Array {
  // Not `bytes.slice`, which shares memory if `bytes` is a Buffer.
  return Uint8Array.prototype.slice.call(bytes, start, end);
}

/** A DataView over exactly the memory of `bytes`. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Whether two byte arrays are equal. It does not run in constant time, so do not compare secrets with it. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, index) => byte === b[index]);
}

/** Formats bytes as hexadecimal text, two digits for each byte. */
export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
