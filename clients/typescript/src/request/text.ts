import { Buffer, isAscii, isUtf8 } from 'node:buffer';
import { isUint8Array } from 'node:util/types';
import { byteText } from '@memdb/protocol';

/** Node's native decoders, which read in place and accept any Uint8Array as `this`. */
interface NativeText {
  utf8Slice(this: Uint8Array, start: number, end: number): string;
  latin1Slice(this: Uint8Array, start: number, end: number): string;
}
const native: NativeText = Buffer.prototype as unknown as NativeText;
/**
 * From this length on, Node.js stores a Latin-1 string outside the V8 heap, in memory that is reused. On the heap each
 * such string gets fresh pages, which takes three times as long.
 */
const OUTSIDE_HEAP_BYTES = 1_031_913;

/** `bytes[start, end)` as text; bytes that are not UTF-8 become U+FFFD. Hot path: twice as fast as TextDecoder. */
export function readText(bytes: Uint8Array, start: number, end: number): string {
  if (end - start >= OUTSIDE_HEAP_BYTES && isAscii(bytes.subarray(start, end))) {
    return native.latin1Slice.call(bytes, start, end);
  }
  return native.utf8Slice.call(bytes, start, end);
}

/** Decodes a whole byte array as UTF-8. */
export function textOf(bytes: Uint8Array): string {
  return readText(bytes, 0, bytes.length);
}

/** The length in bytes of a key or value, with strings counted as UTF-8. */
export function byteLength(content: string | Uint8Array): number {
  return typeof content === 'string' ? Buffer.byteLength(content) : content.length;
}

/** Under jsdom a `Buffer` is no instance of the global `Uint8Array`. Hot path. */
export function isBytes(given: unknown): given is Uint8Array {
  return given instanceof Uint8Array || isUint8Array(given);
}

/** V8 keeps an array up to this length in its heap, where it costs a tenth of a `Buffer`, unless its `buffer` is used. */
const HEAP_BYTES_MAX = 64;

/** The bytes of a name, in memory that nothing else uses. Hot path. */
export function ownBytesOf(name: string | Uint8Array): Uint8Array {
  if (typeof name === 'string' && name.length <= HEAP_BYTES_MAX) {
    const bytes = new Uint8Array(name.length);
    let codes = 0;
    for (let at = 0; at < name.length; at++) codes |= bytes[at] = name.charCodeAt(at);
    if (codes < 128) return bytes;
  }
  return new Uint8Array(bytesOf(name));
}

/** The `byteText` of a name whose bytes are known. ASCII is that already. Hot path. */
export function byteTextOf(name: string | Uint8Array, bytes: Uint8Array): string {
  return typeof name === 'string' && name.length === bytes.length ? name : byteText(bytes);
}

export function bytesOf(text: string | Uint8Array): Uint8Array {
  return typeof text === 'string' ? Buffer.from(text, 'utf8') : text;
}

/** The `byteText` of a name, by which maps know it. Hot path. */
export function nameTextOf(name: string | Uint8Array): string {
  return typeof name === 'string' && Buffer.byteLength(name) === name.length ? name : byteText(bytesOf(name));
}

/** A name as a message quotes it. */
export function quotedName(name: string | Uint8Array): string {
  return JSON.stringify(typeof name === 'string' ? name : textOf(name));
}

/** Text, unless the bytes are no UTF-8. */
export function textOrBytesOf(bytes: Uint8Array): string | Uint8Array {
  return isUtf8(bytes) ? textOf(bytes) : bytes;
}
