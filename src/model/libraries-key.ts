/**
 * The stored key that holds all libraries of functions (docs/design/commands.md#functions), with one character for each
 * byte. No scan, watch or count shows it, and it is never evicted.
 */
export const LIBRARIES_KEY = '\xffdb\x00functions';

/** Hot path. */
export function isLibrariesKey(bytes: Uint8Array | DataView, start = 0, length: number = bytes.byteLength): boolean {
  if (length !== LIBRARIES_KEY.length) return false;
  for (let at = 0; at < length; at++) {
    const byte = bytes instanceof DataView ? bytes.getUint8(start + at) : bytes[start + at];
    if (byte !== LIBRARIES_KEY.charCodeAt(at)) return false;
  }
  return true;
}
