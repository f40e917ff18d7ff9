import { Buffer, isUtf8 } from 'node:buffer';

/** Lossless conversions between text and bytes. They return undefined where the usual ones would alter the input. */

/** Decodes UTF-8 and keeps a byte order mark. Undefined if the bytes are not valid UTF-8. */
export function textOfUtf8(bytes: Uint8Array): string | undefined {
  return isUtf8(bytes) ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString() : undefined;
}

/**
 * Decodes base64 or base64url, with or without padding and line breaks. Undefined for any other text, of which
 * `Buffer.from` would decode a part.
 */
export function bytesOfBase64(text: string): Uint8Array | undefined {
  const digits = text.trim().replaceAll(/\r?\n/g, '').replace(/==?$/, '');
  return /[^\w+/-]/.test(digits) || digits.length % 4 === 1 ? undefined : Buffer.from(digits, 'base64');
}
