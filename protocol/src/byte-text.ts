/** Bytes as a text of one character for each: what maps of keys are keyed by. */
export function byteText(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

/** The reverse of `byteText`. */
export function textBytes(text: string): Uint8Array {
  return Buffer.from(text, 'latin1');
}
