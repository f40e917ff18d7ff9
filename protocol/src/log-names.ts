import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { writeCounter } from './frame.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';
import { Namespace } from './serial-messages.js';

/**
 * Asks a node which keys were written to its log after an LSN. A node that serves watches (change feeds) sends it to
 * find changed keys (PROTOCOL.md, "Names in a log").
 */
export interface LogNamesRequest {
  /** Whether to list plain keys or counters, as a `Namespace` value. */
  readonly namespace: number;
  /** Only records above this LSN are scanned. */
  readonly afterLsn: number;
  readonly prefixes: readonly Uint8Array[];
  /** Makes the request a long poll: the receiver sends an empty reply as soon as it has changed keys to fetch. */
  readonly waits: boolean;
}

/** The header of a `logNames` reply, which lists the keys that were written in one range of a node's log. */
export interface LogNamesHead {
  /** The reply lists the changed keys of all log records up to this LSN. */
  readonly reachLsn: number;
  /** The last LSN of the log that is on disk. */
  readonly endLsn: number;
  /** Log records up to this LSN may have been erased without a newer record of their key, so changes may be missed. */
  readonly erasedLsn: number;
}

/** A decoded `logNames` reply: the keys that were written in one range of a node's log, with their LSNs. */
export interface LogNames extends LogNamesHead {
  /** The keys as Latin-1 strings, in log order. */
  readonly names: readonly string[];
  readonly lsns: readonly number[];
}

/** The most key prefixes in one `logNames` request: enough for one per possible first byte. */
export const LOG_PREFIXES_MAX = 256;

export const LOG_NAMES_HEAD_BYTES = 24;
const KEY_ENTRY_HEADER_BYTES = 10;

export function encodeLogNamesRequest({ namespace, afterLsn, prefixes, waits }: LogNamesRequest): Uint8Array {
  const body = new BodyWriter().u8(namespace).flag(waits).u16(prefixes.length).u64(afterLsn);
  for (const prefix of prefixes) body.u16(prefix.length).bytes(prefix);
  return body.finish();
}

/**
 * Decodes a `logNames` request, which asks for the keys written after an LSN. Throws ProtocolError if it is malformed.
 */
export function decodeLogNamesRequest(bytes: Uint8Array, view: DataView, start: number, end: number): LogNamesRequest {
  const body = new BodyReader('logNames', bytes, view, start, end);
  const namespace = body.flag('namespace') ? Namespace.counter : Namespace.key;
  const waits = body.flag('waits');
  const count = body.u16('number of prefixes');
  if (count > LOG_PREFIXES_MAX) body.fail(`${count} prefixes`);
  const afterLsn = body.u64('LSN');
  const prefixes = Array.from({ length: count }, () => body.bytes(body.u16('length of a prefix'), 'prefix'));
  body.finish();
  return { namespace, afterLsn, prefixes, waits };
}

/** Writes the header of a `logNames` reply (three LSNs) into the space reserved at the start of the buffer. */
export function writeLogNamesHead({ view }: OutgoingBuffer, { reachLsn, endLsn, erasedLsn }: LogNamesHead): void {
  writeCounter(view, 0, reachLsn);
  writeCounter(view, 8, endLsn);
  writeCounter(view, 16, erasedLsn);
}

/** Appends a changed key, `source.bytes[start, start + length)`, and its LSN to a `logNames` reply. Hot path. */
export function appendLogName(
  out: OutgoingBuffer,
  lsn: number,
  source: { readonly bytes: Uint8Array; readonly view: DataView },
  start: number,
  length: number,
): void {
  const at = out.reserve(KEY_ENTRY_HEADER_BYTES);
  writeCounter(out.view, at, lsn);
  out.view.setUint16(at + 8, length, true);
  out.appendRange(source.bytes, source.view, start, length);
}

/** Decodes a `logNames` reply: the keys written in a range of a node's log. Throws ProtocolError if it is malformed. */
export function decodeLogNames(bytes: Uint8Array, view: DataView, start: number, end: number): LogNames {
  const body = new BodyReader('logNames reply', bytes, view, start, end);
  const reachLsn = body.u64('reach');
  const endLsn = body.u64('end');
  const erasedLsn = body.u64('erased');
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const names: string[] = [];
  const lsns: number[] = [];
  while (body.at < end) {
    lsns.push(body.u64('LSN'));
    const length = body.u16('length of a name');
    if (length === 0) body.fail('an empty name');
    const at = body.skip(length, 'name');
    names.push(text.toString('latin1', at, at + length));
  }
  return { reachLsn, endLsn, erasedLsn, names, lsns };
}
