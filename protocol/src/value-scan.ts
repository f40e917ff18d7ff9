import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { ownCopy } from './bytes.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';
import { decodeScanReply, type ScanPlace } from './scan.js';

/** The reply to `valueScan`: a page of a scan, with the values that the node has at hand (PROTOCOL.md, "Scans"). */

export const ScannedKind = { unread: 0, string: 1, root: 2 } as const;

export interface ScannedKey {
  readonly key: Uint8Array;
  /** A `ScannedKind`. The caller reads an `unread` key by itself. */
  readonly kind: number;
  /** The string, or the root of a collection. */
  readonly value: Uint8Array;
  /** 0 for none. */
  readonly expiresAtMs: number;
}

export interface ValuePage {
  readonly keys: readonly ScannedKey[];
  readonly next: ScanPlace | undefined;
}

const HEAD_BYTES = 13;
const NO_BYTES = new Uint8Array(0);

export function appendUnreadValue(out: OutgoingBuffer): void {
  const at = out.reserve(1);
  out.view.setUint8(at, ScannedKind.unread);
}

/** Returns the offset at which the caller writes the value. Hot path. */
export function appendScannedValue(out: OutgoingBuffer, kind: number, expiresAtMs: number, length: number): number {
  const at = out.reserve(HEAD_BYTES + length);
  out.view.setUint8(at, kind);
  out.view.setFloat64(at + 1, expiresAtMs, true);
  out.view.setUint32(at + 9, length, true);
  return at + HEAD_BYTES;
}

/** `values` has an item for each key of the reply to a scan. */
export function encodeValuePage(scanReply: Uint8Array, values: Uint8Array): Uint8Array {
  return new BodyWriter().u32(scanReply.length).bytes(scanReply).finish(values);
}

/** All values share one copy of the body. Throws ProtocolError. */
export function decodeValuePage(bytes: Uint8Array, view: DataView, start: number, end: number): ValuePage {
  const body = new BodyReader('page of values', bytes, view, start, end);
  const listing = body.skip(body.u32('length of the keys'), 'keys');
  const { keys, next } = decodeScanReply(bytes, view, listing, body.at);
  const copy = ownCopy(bytes, start, end);
  const scanned = keys.map((key): ScannedKey => {
    const kind = body.u8('kind of a value');
    if (kind > ScannedKind.root) body.fail(`a value of kind ${kind}`);
    if (kind === ScannedKind.unread) return { key, kind, value: NO_BYTES, expiresAtMs: 0 };
    const expiresAtMs = view.getFloat64(body.skip(8, 'expiry'), true);
    const at = body.skip(body.u32('length of a value'), 'value');
    return { key, kind, value: copy.subarray(at - start, body.at - start), expiresAtMs };
  });
  body.finish();
  return { keys: scanned, next };
}
