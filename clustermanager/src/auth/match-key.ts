import { createHash, timingSafeEqual } from 'node:crypto';
import { MemDbError, parseSecret, unwrapText } from '@memdb/protocol';
import type { SharedKey } from '../options.js';

/** The parts of an access key that was typed as `SECRET`, `ID:SECRET`, or any line that has its `memdb://` URL. */
export function credentialsOf(typed: string): { readonly id: string | undefined; readonly secret: string } {
  const [credentials = ''] = unwrapText(typed)
    .replace(/^.*?memdb:\/\//is, '')
    .split('@', 1);
  const colon = credentials.indexOf(':');
  return { id: colon < 0 ? undefined : credentials.slice(0, colon), secret: credentials.slice(colon + 1) };
}

/** Finds the id of the typed access key; undefined if none matches. All keys are always compared in full, so that timing reveals nothing. */
export function matchKey(typed: string, keys: readonly SharedKey[]): string | undefined {
  const { id, secret: text } = credentialsOf(typed);
  const secret = digest(secretOf(text));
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
