import {
  BodyReader,
  BodyWriter,
  boundBytes,
  briefBytes,
  type NameInterval,
  PARTITIONED_DATABASES,
  readBound,
  textBytes,
  viewOf,
  type WireStamp,
  writeBound,
} from '@memdb/protocol';

/** What the nodes send each other for ranges, except listings (PROTOCOL.md, "Ranges between nodes"). Decoders throw ProtocolError. */

/** The body of `rangeNames`. */
export interface ListingRequest extends NameInterval {
  readonly database: number;
  readonly isReverse: boolean;
  readonly wantsValues: boolean;
  /** The most names with a live value. */
  readonly limit: number;
  /** What all names of the range begin with. */
  readonly stem: string;
  /** A delimiter counts only behind so many bytes of a name. */
  readonly prefixLength: number;
  readonly delimiter: string;
}

/** A read has found a key absent, at this stamp. */
export interface Hint extends WireStamp {
  readonly name: Uint8Array;
}

export interface ScopeUse {
  readonly database: number;
  readonly scope: string;
  readonly idleMs: number;
}

const LISTING_REQUEST_FIXED_BYTES = 12;

/** Hot path. */
export function encodeListingRequest(request: ListingRequest, limit: number, wantsValues: boolean): Uint8Array {
  const bounds = [request.stem, request.from, request.to, request.delimiter];
  const bytes = briefBytes(bounds.reduce((sum, bound) => sum + boundBytes(bound), LISTING_REQUEST_FIXED_BYTES));
  const view = viewOf(bytes);
  view.setUint32(0, request.database | (Number(request.isReverse) << 8) | (Number(wantsValues) << 16), true);
  view.setUint32(4, limit, true);
  view.setUint32(8, request.prefixLength, true);
  bounds.reduce((at, bound) => writeBound(view, at, bound), LISTING_REQUEST_FIXED_BYTES);
  return bytes;
}

/** Hot path. */
export function decodeListingRequest(bytes: Uint8Array, view: DataView, start: number, end: number): ListingRequest {
  const body = new BodyReader('rangeNames', bytes, view, start, end);
  const database = readDatabase(body);
  const isReverse = body.flag('reverse');
  const wantsValues = body.flag('values');
  body.zeros(1);
  const request = {
    database,
    isReverse,
    wantsValues,
    limit: body.u32('limit') || body.fail('a limit of 0'),
    prefixLength: body.u32('length of the prefix'),
    stem: readBound(body, bytes, 'stem', false),
    from: readBound(body, bytes, 'start', false),
    to: readBound(body, bytes, 'end', true),
    delimiter: readBound(body, bytes, 'delimiter', false),
  };
  body.finish();
  return request;
}

function readDatabase(body: BodyReader): number {
  const database = body.u8('database');
  return database < PARTITIONED_DATABASES ? database : body.fail(`database ${database}`);
}

export function encodeHints(database: number, hints: readonly Hint[]): Uint8Array {
  const body = new BodyWriter().u8(database);
  for (const hint of hints) body.stamp(hint).u16(hint.name.length).bytes(hint.name);
  return body.finish();
}

/** The names lie in `bytes`. */
export function decodeHints(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): { readonly database: number; readonly hints: Hint[] } {
  const body = new BodyReader('rangeHints', bytes, view, start, end);
  const database = readDatabase(body);
  const hints: Hint[] = [];
  while (body.at < end) {
    const { counter, node } = body.stamp();
    const at = body.skip(body.u16('length of a name'), 'name');
    hints.push({ counter, node, name: bytes.subarray(at, body.at) });
  }
  return { database, hints };
}

export function encodeScopeUses(uses: readonly ScopeUse[]): Uint8Array {
  const body = new BodyWriter();
  for (const { database, scope, idleMs } of uses)
    body.u8(database).u32(idleMs).u32(scope.length).bytes(textBytes(scope));
  return body.finish();
}

export function decodeScopeUses(bytes: Uint8Array, view: DataView, start: number, end: number): ScopeUse[] {
  const body = new BodyReader('rangeScopes', bytes, view, start, end);
  const uses: ScopeUse[] = [];
  while (body.at < end)
    uses.push({
      database: body.u8('database'),
      idleMs: body.u32('idle time'),
      scope: readBound(body, bytes, 'scope', false),
    });
  return uses;
}
