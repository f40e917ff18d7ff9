import { createHash, timingSafeEqual } from 'node:crypto';
import { MemDbError, parseSecret, unwrapText } from '@memdb/protocol';
import type { SharedKey } from '../options.js';

/**
 * Finds the id of the access key typed as `SECRET`, `ID:SECRET` or `memdb://ID:SECRET@host`; undefined if none
 * matches. All keys are always compared in full, so that timing reveals nothing.
 */
export function matchKey(typed: string, keys: readonly SharedKey[]): string | undefined {
  const text = unwrapText(typed).replace(/^memdb:\/\//i, '');
  const [credentials = ''] = text.split('@', 1);
  const colon = credentials.indexOf(':');
  const id = colon < 0 ? undefined : credentials.slice(0, colon);
  const secret = digest(secretOf(credentials.slice(colon + 1)));
  let found: string | undefined;
  for (const key of keys) {
    const isSame = timingSafeEqual(digest(key.secret), secret);
    if (isSame && (id === undefined || id === key.id)) found = key.id;
  }
  return found;
}

/** Parses a secret as in a connection URL. A malformed one becomes empty, which matches no key. */
function secretOf(text: string): Uint8Array {
  try {
    return parseSecret(decodeURIComponent(text));
  } catch (error) {
    if (error instanceof MemDbError || error instanceof URIError) return new Uint8Array();
    throw error;
  }
}

function digest(bytes: Uint8Array): Buffer {
  return createHash('sha256').update(bytes).digest();
}
