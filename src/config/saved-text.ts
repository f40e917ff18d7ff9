/** Turns the files that people save into text. A byte order mark, as Excel and PowerShell write one, names the encoding. */
import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding-lite.js';

function decode(bytes: Uint8Array, fatal: boolean): string {
  return new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal }).decode(bytes);
}

/** Invalid bytes become U+FFFD. For files whose content is ASCII outside of comments, such as those of secrets. */
export function savedText(bytes: Uint8Array): string {
  return decode(bytes, false);
}

/** Undefined if the file has invalid bytes. */
export function exactSavedText(bytes: Uint8Array): string | undefined {
  try {
    return decode(bytes, true);
  } catch {
    return undefined;
  }
}
