import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { readCounter } from './frame.js';
import { BACKUP_CHUNK_BYTES_MAX, BACKUP_SEGMENTS_MAX } from './limits.js';

/** One log segment file of a backup snapshot, as listed in the reply to `backupOpen`. */
export interface WireSegment {
  readonly id: number;
  readonly generation: number;
  readonly firstLsn: number;
  /** Length of the part of the segment that belongs to the snapshot. */
  readonly bytes: number;
  /** Size of the segment's file in bytes. Beyond its first `bytes` bytes the file holds only zeros. */
  readonly capacity: number;
}

/** The reply to `backupOpen`: the durable part of one node's log at one moment. */
export interface WireSnapshot {
  /** Identifies the snapshot in `backupRead` and `backupClose`. Valid at this node until the snapshot is closed. */
  readonly session: number;
  /** UUID of the node. */
  readonly node: string;
  /** The snapshot holds every record up to this LSN. */
  readonly lastLsn: number;
  readonly segments: readonly WireSegment[];
}

/** A `backupRead` request: it asks for a byte range of one log segment of an open snapshot. */
export interface WireChunk {
  readonly session: number;
  readonly id: number;
  readonly generation: number;
  readonly offset: number;
  readonly length: number;
}

export function encodeSnapshot({ session, node, lastLsn, segments }: WireSnapshot): Uint8Array {
  const body = new BodyWriter().u32(session).u32(segments.length).u64(lastLsn).uuid(node);
  for (const { id, generation, firstLsn, bytes, capacity } of segments) {
    body.u32(id).u32(generation).u64(firstLsn).u32(bytes).u32(capacity);
  }
  return body.finish();
}

/**
 * Decodes the reply to `backupOpen`, which lists a snapshot's log segments. Throws ProtocolError if it is malformed.
 */
export function decodeSnapshot(bytes: Uint8Array, view: DataView, start: number, end: number): WireSnapshot {
  const body = new BodyReader('snapshot', bytes, view, start, end);
  const session = body.u32('session');
  const count = body.u32('number of segments');
  if (count > BACKUP_SEGMENTS_MAX) body.fail(`${count} segments`);
  const lastLsn = readCounter(view, body.skip(8, 'last LSN'));
  const node = body.uuid('node');
  const segments: WireSegment[] = [];
  for (let index = 0; index < count; index++) {
    const id = body.u32('id');
    const generation = body.u32('generation');
    const firstLsn = readCounter(view, body.skip(8, 'first LSN'));
    const length = body.u32('bytes');
    const capacity = body.u32('capacity');
    if (length > capacity) body.fail(`a segment of ${length} bytes in a file of ${capacity}`);
    segments.push({ id, generation, firstLsn, bytes: length, capacity });
  }
  body.finish();
  return { session, node, lastLsn, segments };
}

/** Encodes a `backupRead` request for a byte range of one log segment. */
export function encodeChunkRequest({ session, id, generation, offset, length }: WireChunk): Uint8Array {
  return new BodyWriter().u32(session).u32(id).u32(generation).u32(offset).u32(length).finish();
}

/** Decodes a `backupRead` request for a byte range of one log segment. Throws ProtocolError if it is malformed. */
export function decodeChunkRequest(bytes: Uint8Array, view: DataView, start: number, end: number): WireChunk {
  const body = new BodyReader('backupRead', bytes, view, start, end);
  const session = body.u32('session');
  const id = body.u32('id');
  const generation = body.u32('generation');
  const offset = body.u32('offset');
  const length = body.u32('length');
  if (length > BACKUP_CHUNK_BYTES_MAX) body.fail(`a chunk of ${length} bytes`);
  body.finish();
  return { session, id, generation, offset, length };
}

/** Encodes a `backupClose` request, whose only field is the session id of the snapshot to close. */
export function encodeSessionRequest(session: number): Uint8Array {
  return new BodyWriter().u32(session).finish();
}

/** Decodes a `backupClose` request and returns the snapshot's session id. Throws ProtocolError if it is malformed. */
export function decodeSessionRequest(bytes: Uint8Array, view: DataView, start: number, end: number): number {
  const body = new BodyReader('backupClose', bytes, view, start, end);
  const session = body.u32('session');
  body.finish();
  return session;
}

/** The keys of an application's main store that one replica holds in a part of a partition, with those inside spaces. */
export interface CountedKeys {
  readonly partition: number;
  /** Empty for the keys of database 0 that belong to no application. */
  readonly application: string;
  readonly keys: number;
  /** The same, where a space is one key, unless it has only jobs or receipts. */
  readonly names: number;
}

/** The reply to `backupCount`. */
export interface KeyCountPage {
  readonly counts: readonly CountedKeys[];
  /** Where the next page begins, with `after` in base64; absent after the last page. */
  readonly next?: { readonly partition: number; readonly position: number; readonly after: string } | undefined;
}
