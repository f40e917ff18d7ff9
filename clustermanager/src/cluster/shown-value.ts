import { isUtf8 } from 'node:buffer';
import { claimIn, decodeLockLine } from '@memdb/protocol';
import { SHOWN_VALUE_BYTES_MAX } from '../limits.js';

export interface ShownValue {
  readonly value?: string;
  readonly valueBase64?: string;
  readonly bytes?: number;
  readonly cut?: boolean;
}

/** Formats a key for a JSON response: as text, and also in base64 if it is not valid UTF-8. */
export function showKey(key: Uint8Array): { readonly key: string; readonly keyBase64?: string } {
  const text = Buffer.from(key).toString();
  return isUtf8(key) ? { key: text } : { key: text, keyBase64: Buffer.from(key).toString('base64') };
}

/**
 * Formats a value for JSON: as text if it is valid UTF-8, otherwise in base64, truncated if long. `bytes` may already
 * be only the beginning of a value of `totalBytes`.
 */
export function showValue(
  bytes: Uint8Array | undefined,
  totalBytes = bytes?.length ?? 0,
  bytesMax = SHOWN_VALUE_BYTES_MAX,
): ShownValue {
  if (bytes === undefined) return {};
  const shown = bytes.subarray(0, bytesMax);
  const isCut = shown.length < totalBytes;
  const facts = { bytes: totalBytes, ...(isCut ? { cut: true } : {}) };
  try {
    // In streaming mode the decoder drops a character that was cut in two, rather than failing.
    const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
    return { value: decoder.decode(shown, { stream: isCut }), ...facts };
  } catch {
    return { valueBase64: Buffer.from(shown).toString('base64'), ...facts };
  }
}

/** Marks the value of a lock, whose key exists only while the lock is held. */
export function markLock(key: Uint8Array, bytes: Uint8Array | undefined): { readonly isLock?: true } {
  return bytes !== undefined && decodeLockLine(bytes) !== undefined && claimIn(key, bytes) === undefined
    ? { isLock: true }
    : {};
}
