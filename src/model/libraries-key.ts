import { IDEMPOTENCY_RECORD_PREFIX, LOGOUT_RECORD_PREFIX } from '@memdb/protocol';

/**
 * The stored key that holds all libraries of functions (docs/design/commands.md#functions), with one character for each
 * byte. No scan, watch or count shows it, and it is never evicted.
 */
export const LIBRARIES_KEY = '\xffdb\x00functions';

/** Hot path. */
export function isLibrariesKey(bytes: Uint8Array | DataView, start = 0, length: number = bytes.byteLength): boolean {
  return length === LIBRARIES_KEY.length && beginsWith(bytes, start, LIBRARIES_KEY);
}

/** Whether a stored key is that of the libraries, or a manager's record of an idempotency key. No scan, watch or count shows those. Hot path. */
export function isHiddenKey(bytes: Uint8Array | DataView, start = 0, length: number = bytes.byteLength): boolean {
  if (isLibrariesKey(bytes, start, length)) return true;
  return length > IDEMPOTENCY_RECORD_PREFIX.length && beginsWith(bytes, start, IDEMPOTENCY_RECORD_PREFIX);
}

/** Whether a stored key is a manager's record of a logout. */
export function isLogoutKey(bytes: Uint8Array | DataView, start: number, length: number): boolean {
  return length > LOGOUT_RECORD_PREFIX.length && beginsWith(bytes, start, LOGOUT_RECORD_PREFIX);
}

function beginsWith(bytes: Uint8Array | DataView, start: number, prefix: string): boolean {
  for (let at = 0; at < prefix.length; at++) {
    const byte = bytes instanceof DataView ? bytes.getUint8(start + at) : bytes[start + at];
    if (byte !== prefix.charCodeAt(at)) return false;
  }
  return true;
}
