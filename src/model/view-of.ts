/** A view of exactly the memory of `bytes`, so that offsets are the same in both. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
