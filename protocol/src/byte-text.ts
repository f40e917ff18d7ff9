/** Bytes as a Latin-1 string, for use as the key of a `Map`. */
export function byteText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

/** The reverse of `byteText`. */
export function textBytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
