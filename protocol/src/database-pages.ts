import { viewOf } from './bytes.js';
import { ProtocolError } from './errors.js';

/** A request for the root of an atomic database, or for the pages that it has reached (PROTOCOL.md, "Backups"). */
export interface DatabasePagesRequest {
  readonly database: number;
  /** 0 opens a session. */
  readonly session: number;
  /** Counts from 1. The last chunk may be asked for again, and 0 ends the session. */
  readonly chunk: number;
}

const REQUEST_BYTES = 9;

/** The reply that opens a session begins with three u32: the session, the node's epoch, and the size of a majority of the replicas. */
export const OPENED_DATABASE_BYTES = 12;

export function encodeDatabasePagesRequest({ database, session, chunk }: DatabasePagesRequest): Uint8Array {
  const bytes = new Uint8Array(REQUEST_BYTES);
  bytes[0] = database;
  viewOf(bytes).setUint32(1, session, true);
  viewOf(bytes).setUint32(5, chunk, true);
  return bytes;
}

export function decodeDatabasePagesRequest(view: DataView, start: number, end: number): DatabasePagesRequest {
  if (end - start !== REQUEST_BYTES) throw new ProtocolError('bad-request', start, 'databasePages has nine bytes');
  return {
    database: view.getUint8(start),
    session: view.getUint32(start + 1, true),
    chunk: view.getUint32(start + 5, true),
  };
}
