import { BodyReader } from './body-reader.js';
import { briefBytes, briefCopy, byteTextAt, viewOf } from './bytes.js';
import { CollectionType, listedTypeOf } from './commands.js';
import { ABOVE_ALL_NAMES, type NameInterval } from './name-range.js';
import type { OutgoingBuffer } from './outgoing-buffer.js';

/** The request for a page of keys in order, and that page (PROTOCOL.md, "Ranges"). Names lack the prefix of their database. */

/** In an atomic database the request is the argument of this command, and the page its reply. */
export const RANGE_COMMAND = 'memdb.range';
/** What a page of `RANGE_COMMAND` may be limited to, from cluster format 10 on. */
export const RangeFilter = { strings: 'strings', stringsAndFolders: 'strings+folders' } as const;
export type RangeFilter = (typeof RangeFilter)[keyof typeof RangeFilter];
export const RANGE_ROWS_MAX = 1000;
/** The names and values of a page take no more, unless it has only one row. */
export const RANGE_PAGE_BYTES: number = 1024 * 1024;
export const DELIMITER_BYTES_MAX = 64;
/** A position is one byte longer than the longest name. */
export const BOUND_BYTES_MAX = 65_536;

/** What a row is. Any other number is the `CollectionType` of a collection. */
export const RowKind = { string: 0, folder: 255 } as const;

export interface RangeRequest extends NameInterval {
  readonly database: number;
  readonly prefix: string;
  /** Where an earlier page has ended; otherwise the bound at which the range begins. */
  readonly position: string;
  readonly isReverse: boolean;
  readonly wantsValues: boolean;
  /** The most rows, from 1 to `RANGE_ROWS_MAX`. */
  readonly limit: number;
  /** Empty for none. */
  readonly delimiter: string;
}

/** It is a class, since V8 would make the objects of a literal in its old generation once many pages were open together. */
export class WireRow {
  readonly kind: number;
  readonly name: Uint8Array;
  /** Empty unless the row is a string, and values were wanted. */
  readonly value: Uint8Array;

  constructor(kind: number, name: Uint8Array, value: Uint8Array) {
    this.kind = kind;
    this.name = name;
    this.value = value;
  }
}

export interface WireRangePage {
  readonly rows: readonly WireRow[];
  /** The position of the next page; undefined after the last. */
  readonly next: string | undefined;
  /** Whether the page has ended because an index is still being built. */
  readonly isBuilding: boolean;
}

const RequestFlag = { reverse: 1, values: 2 } as const;
const PageFlag = { next: 1, building: 2 } as const;
const [REQUEST_FIXED_BYTES, PAGE_FIXED_BYTES, ROW_FIXED_BYTES] = [4, 4, 8];
/** As the length of a bound. */
const NO_BOUND = 0xffffffff;

/** Whether a page whose names and values have `pageBytes` takes a further row. Otherwise that begins the next page. Hot path. */
export function fitsRangePage(pageBytes: number, rowBytes: number): boolean {
  return pageBytes === 0 || pageBytes + rowBytes <= RANGE_PAGE_BYTES;
}

export function boundBytes(bound: string): number {
  return 4 + (bound === ABOVE_ALL_NAMES ? 0 : bound.length);
}

/** Returns the offset after it. Hot path. */
export function writeBound(view: DataView, at: number, bound: string): number {
  const length = boundBytes(bound) - 4;
  view.setUint32(at, bound === ABOVE_ALL_NAMES ? NO_BOUND : length, true);
  for (let index = 0; index < length; index++) view.setUint8(at + 4 + index, bound.charCodeAt(index));
  return at + 4 + length;
}

/** `body` reads `bytes`. Only an upper bound may be `ABOVE_ALL_NAMES`. Throws ProtocolError. Hot path. */
export function readBound(body: BodyReader, bytes: Uint8Array, field: string, isUpper: boolean): string {
  const length = body.u32(field);
  if (length === NO_BOUND && isUpper) return ABOVE_ALL_NAMES;
  if (length > BOUND_BYTES_MAX) body.fail(`${field} of ${length} bytes`);
  const at = body.skip(length, field);
  return byteTextAt(bytes, at, at + length);
}

export function encodeRangeRequest(request: RangeRequest): Uint8Array {
  const bounds = [request.prefix, request.from, request.to, request.position, request.delimiter];
  const bytes = briefBytes(bounds.reduce((sum, bound) => sum + boundBytes(bound), REQUEST_FIXED_BYTES));
  const view = viewOf(bytes);
  view.setUint8(0, request.database);
  view.setUint8(1, (request.isReverse ? RequestFlag.reverse : 0) | (request.wantsValues ? RequestFlag.values : 0));
  view.setUint16(2, request.limit, true);
  bounds.reduce((at, bound) => writeBound(view, at, bound), REQUEST_FIXED_BYTES);
  return bytes;
}

/** Throws ProtocolError. */
export function decodeRangeRequest(bytes: Uint8Array, view: DataView, start: number, end: number): RangeRequest {
  const body = new BodyReader('range', bytes, view, start, end);
  const database = body.u8('database');
  const flags = body.u8('flags');
  const limit = body.u16('limit');
  if (flags > (RequestFlag.reverse | RequestFlag.values)) body.fail(`flags ${flags}`);
  if (limit === 0 || limit > RANGE_ROWS_MAX) body.fail(`a limit of ${limit} rows`);
  const isReverse = (flags & RequestFlag.reverse) !== 0;
  const request = {
    database,
    isReverse,
    wantsValues: (flags & RequestFlag.values) !== 0,
    limit,
    prefix: readBound(body, bytes, 'prefix', false),
    from: readBound(body, bytes, 'start', false),
    to: readBound(body, bytes, 'end', true),
    position: readBound(body, bytes, 'position', true),
    delimiter: readBound(body, bytes, 'delimiter', false),
  };
  if (request.delimiter.length > DELIMITER_BYTES_MAX) body.fail(`a delimiter of ${request.delimiter.length} bytes`);
  body.finish();
  return request;
}

/** Empties `out` first. */
export function beginRangePage(out: OutgoingBuffer): void {
  out.clearAndShrink();
  out.reserve(PAGE_FIXED_BYTES);
}

/** Returns the offset at which the caller writes the name, and behind it the value. Hot path. */
export function appendRangeRow(out: OutgoingBuffer, kind: number, nameLength: number, valueLength: number): number {
  const at = out.reserve(ROW_FIXED_BYTES + nameLength + valueLength);
  out.view.setUint32(at, listedTypeOf(kind) | (nameLength << 16), true);
  out.view.setUint32(at + 4, valueLength, true);
  return at + ROW_FIXED_BYTES;
}

export function finishRangePage(
  out: OutgoingBuffer,
  rows: number,
  next: string | undefined,
  isBuilding: boolean,
): void {
  out.view.setUint16(0, (next === undefined ? 0 : PageFlag.next) | (isBuilding ? PageFlag.building : 0), true);
  out.view.setUint16(2, rows, true);
  if (next === undefined) return;
  const at = out.reserve(boundBytes(next));
  writeBound(out.view, at, next);
}

/** The rows lie in one short-lived copy of the body. Throws ProtocolError. */
export function decodeRangePage(bytes: Uint8Array, view: DataView, start: number, end: number): WireRangePage {
  const body = new BodyReader('page of a range', bytes, view, start, end);
  const flags = body.u16('flags');
  const { buffer, byteOffset } = briefCopy(bytes, start, end);
  const take = (length: number, field: string): Uint8Array =>
    new Uint8Array(buffer, byteOffset + body.skip(length, field) - start, length);
  const rows: WireRow[] = [];
  for (let left = body.u16('rows'); left > 0; left--) {
    const head = body.u32('row');
    const valueLength = body.u32('length of a value');
    // No range has the root key of an atomic database.
    const kind = (head & 0xff) === CollectionType.database ? CollectionType.space : head & 0xff;
    rows.push(new WireRow(kind, take(head >>> 16, 'name'), take(valueLength, 'value')));
  }
  const next = (flags & PageFlag.next) === 0 ? undefined : readBound(body, bytes, 'position', true);
  body.finish();
  return { rows, next, isBuilding: (flags & PageFlag.building) !== 0 };
}
