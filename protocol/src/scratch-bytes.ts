import { Buffer } from 'node:buffer';

/**
 * `length` uninitialised bytes from Node's shared pool, for data that does not outlive a request; keeping them would
 * keep the whole pool alive. An array with its own buffer costs 350 ns (small, at its first view) to 600 ns (large).
 * Hot: `bench -- cas` watches it.
 */
export function briefBytes(length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  return new Uint8Array(buffer, byteOffset, length);
}

/** A copy of `bytes[start, end)` in `briefBytes`. */
export function briefCopy(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = briefBytes(end - start);
  copy.set(bytes.subarray(start, end));
  return copy;
}
