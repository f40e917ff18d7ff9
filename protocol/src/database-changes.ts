import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { isAtomicDatabase } from './database-prefix.js';

/** A client's long poll for the names of the changed keys of an atomic database (PROTOCOL.md, "Changes of an atomic database"). */
export interface ChangesPoll {
  readonly database: number;
  readonly waitMs: number;
  readonly prefix: Uint8Array;
  /** That of the previous reply; empty in the first poll. */
  readonly token: Uint8Array;
}

export interface ChangesReply {
  /** The node does not know what has changed since the poll's token. The reply's token covers all later changes. */
  readonly isGap: boolean;
  readonly nowMs: number;
  readonly token: Uint8Array;
  readonly names: readonly Uint8Array[];
}

export function encodeChangesPoll({ database, waitMs, prefix, token }: ChangesPoll): Uint8Array {
  return new BodyWriter().u8(database).u32(waitMs).u16(prefix.length).bytes(prefix).finish(token);
}

/** Throws ProtocolError. */
export function decodeChangesPoll(bytes: Uint8Array, view: DataView, start: number, end: number): ChangesPoll {
  const body = new BodyReader('databaseChanges', bytes, view, start, end);
  const [database, waitMs] = [body.u8('database'), body.u32('time to wait')];
  if (!isAtomicDatabase(database)) body.fail(`database ${database}`);
  const prefix = body.bytes(body.u16('length of a prefix'), 'prefix');
  return { database, waitMs, prefix, token: body.bytes(end - body.at, 'token') };
}

export function encodeChangesReply({ isGap, nowMs, token, names }: ChangesReply): Uint8Array {
  const body = new BodyWriter()
    .flag(isGap)
    .u64(Math.max(0, Math.floor(nowMs)))
    .u8(token.length)
    .bytes(token);
  for (const name of names) body.u32(name.length).bytes(name);
  return body.finish();
}

/** Throws ProtocolError. */
export function decodeChangesReply(bytes: Uint8Array, view: DataView, start: number, end: number): ChangesReply {
  const body = new BodyReader('reply to databaseChanges', bytes, view, start, end);
  const [isGap, nowMs, token] = [body.flag('gap'), body.u64('time'), body.bytes(body.u8('length of a token'), 'token')];
  const names: Uint8Array[] = [];
  while (body.at < end) names.push(body.bytes(body.u32('length of a key'), 'key'));
  return { isGap, nowMs, token, names };
}
