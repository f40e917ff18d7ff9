import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';

/** A request for the root of an atomic database or a space, or for the pages that it has reached (PROTOCOL.md, "Backups"). */
export interface DatabasePagesRequest {
  /** 0 for a space. */
  readonly database: number;
  /** The stored key of the space. */
  readonly space?: Uint8Array | undefined;
  /** 0 opens a session. */
  readonly session: number;
  /** Counts from 1. The last chunk may be asked for again, and 0 ends the session. */
  readonly chunk: number;
}

/** The reply that opens a session begins with three u32: the session, the node's epoch, and the size of a majority of the replicas. */
export const OPENED_DATABASE_BYTES = 12;

export function encodeDatabasePagesRequest({ database, space, session, chunk }: DatabasePagesRequest): Uint8Array {
  return new BodyWriter().u8(database).u32(session).u32(chunk).finish(space);
}

/** Throws ProtocolError. */
export function decodeDatabasePagesRequest(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): DatabasePagesRequest {
  const body = new BodyReader('databasePages', bytes, view, start, end);
  const request = { database: body.u8('database'), session: body.u32('session'), chunk: body.u32('chunk') };
  const space = request.database === 0 ? body.bytes(end - body.at, 'space') : undefined;
  body.finish();
  return { ...request, space };
}
