/** Turns the files that people save into text. A byte order mark, as Excel and PowerShell write one, names the encoding. */
import { TextDecoder } from 'node:util';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';

/** The decoder for a file that begins with `start`. `encoding` holds if it has no byte order mark. */
export function decoderOfSavedFile(start: Uint8Array, fatal: boolean, encoding = 'utf-8'): TextDecoder {
  return new TextDecoder(getBOMEncoding(start) ?? encoding, { fatal });
}

/** Invalid bytes become U+FFFD. For files whose content is ASCII outside of comments, such as those of secrets. */
export function savedText(bytes: Uint8Array): string {
  return decoderOfSavedFile(bytes, false).decode(bytes);
}

/** Undefined if the file has invalid bytes. */
export function exactSavedText(bytes: Uint8Array): string | undefined {
  try {
    return decoderOfSavedFile(bytes, true).decode(bytes);
  } catch {
    return undefined;
  }
}
