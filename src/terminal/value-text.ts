import { textOfUtf8 } from '@memdb/protocol';
import { quoteText } from '../model/control-characters.js';
import type { JsonObject } from './json-value.js';

/** Bytes as text, or undefined when they are not UTF-8. */
export function asText(bytes: Uint8Array): string | undefined {
  return textOfUtf8(bytes);
}

/** Bytes as a string with one character per byte, to be used as the key of a map. */
export function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

/**
 * Encodes bytes as a JSON member: `name` holds them as text if they are UTF-8, otherwise `name` + "Base64" holds them
 * in base64. Undefined bytes give no member.
 */
export function bytesField(name: string, bytes: Uint8Array | undefined): { readonly [name: string]: string } {
  if (bytes === undefined) return {};
  const text = asText(bytes);
  return text === undefined ? { [`${name}Base64`]: Buffer.from(bytes).toString('base64') } : { [name]: text };
}

/** A value on one line: quoted, escaped and cut at `lengthMax`, or just its size if it is not UTF-8. */
export function showValue(bytes: Uint8Array, lengthMax = 120): string {
  const text = asText(bytes);
  if (text === undefined) return `(${bytes.length} bytes, not UTF-8)`;
  const quoted = quoteText(text);
  return quoted.length <= lengthMax ? quoted : `${quoted.slice(0, lengthMax)}… (${bytes.length} bytes)`;
}

/** The JSON members for the result of a read; `expiresAt` is null for a value that does not expire. */
export function valueFields(bytes: Uint8Array | undefined, expiresAt: Date | undefined): JsonObject {
  return bytes === undefined ? {} : { ...bytesField('value', bytes), expiresAt: expiresAt?.toISOString() ?? null };
}

/** The table row for an expiry time, if there is one. */
export function expiryRow(expiresAt: Date | undefined): [string, string][] {
  return expiresAt === undefined ? [] : [['expires', expiresAt.toISOString()]];
}
