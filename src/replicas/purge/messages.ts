import { BodyReader, BodyWriter, readPartitionFloor, writePartitionFloor } from '@memdb/protocol';
import { readWireWatermark, writeWireWatermark } from '@memdb/protocol/internal';
import { ANTI_ENTROPY_TABLE_WORDS } from '../../storage/index/partition-digests.js';
import type { PurgeSurveyRequest, Survey } from '../../storage/index/purge.js';
import type { Watermark } from '../../storage/index/watermarks.js';

/**
 * Bodies of the frames of a purge (PROTOCOL.md, "Purging"). The decoders throw `ProtocolError`. Not hot.
 *
 * purgeSurvey  u32 partition · watermark · u64 counter · buckets as two u32 · u64 forgettable, unless infinite
 *   reply      watermark · u64 starts · u64 LSN · u64 cutoff · u64 limit · u64 forgotten · u32 erasable · the table
 * purgeCommit  u32 partition · watermark · u64 LSN; no reply
 * purgeWanted  u32 partition; no reply
 */

/** A replica's reply to the digest comparison (survey) that precedes a purge of tombstones. */
export interface PurgeSurveyReply extends Survey {
  /** The answering replica's current purge watermark, up to which it has erased tombstones. */
  readonly watermark: Watermark;
  /**
   * The sum of all replicas' restart counts, as known to the answering replica. A purge proceeds only if all replicas
   * report the same sum, which shows that they know of the same restarts.
   */
  readonly restartSum: number;
  /** The last LSN of the replica's log when it computed this answer. */
  readonly lsn: number;
  /** The replica allows purging values whose expiry is at or before this time. */
  readonly cutoffMs: number;
}

export interface PurgeCommit {
  readonly partition: number;
  readonly watermark: Watermark;
  /**
   * The receiving replica's last LSN when it first reported its digests for this purge. Records logged after that were
   * not compared.
   */
  readonly lsn: number;
}

/** The body of a frame, located at `bytes[start, end)`. */
export interface FrameBody {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
}

export function encodePurgeSurveyRequest(request: PurgeSurveyRequest): Uint8Array {
  const { partition, watermark, counter, buckets, forgettable } = request;
  const body = writePartitionFloor(new BodyWriter(), partition, watermark);
  body.u64(counter).u32(buckets.low).u32(buckets.high);
  return (Number.isFinite(forgettable) ? body.u64(forgettable) : body).finish();
}

export function decodePurgeSurveyRequest(body: FrameBody): PurgeSurveyRequest {
  return decodeMessage('purgeSurvey', body, (reader) => ({
    ...readPartitionWatermark(reader, body.view),
    counter: reader.u64('counter'),
    buckets: { low: reader.u32('buckets'), high: reader.u32('buckets') },
    forgettable: reader.at < body.end ? reader.u64('forgettable') : Number.POSITIVE_INFINITY,
  }));
}

export function encodePurgeSurveyReply(reply: PurgeSurveyReply): Uint8Array {
  const body = writeWireWatermark(new BodyWriter(), reply.watermark)
    .u64(reply.restartSum)
    .u64(reply.lsn)
    .u64(reply.cutoffMs);
  body.u64(reply.limit).u64(reply.forgotten).u32(reply.erasable);
  for (const word of reply.table) body.u32(word);
  return body.finish();
}

export function decodePurgeSurveyReply(body: FrameBody): PurgeSurveyReply {
  return decodeMessage('answer to purgeSurvey', body, (reader) => ({
    watermark: readWireWatermark(reader, body.view),
    restartSum: reader.u64('starts'),
    lsn: reader.u64('LSN'),
    cutoffMs: reader.u64('cutoff'),
    limit: reader.u64('limit'),
    forgotten: reader.u64('forgotten'),
    erasable: reader.u32('erasable'),
    table: new Int32Array(ANTI_ENTROPY_TABLE_WORDS).map(() => reader.u32('digest')),
  }));
}

export function encodePurgeCommit({ partition, watermark, lsn }: PurgeCommit): Uint8Array {
  return writePartitionFloor(new BodyWriter(), partition, watermark).u64(lsn).finish();
}

export function decodePurgeCommit(body: FrameBody): PurgeCommit {
  return decodeMessage('purgeCommit', body, (reader) => ({
    ...readPartitionWatermark(reader, body.view),
    lsn: reader.u64('LSN'),
  }));
}

export function encodePurgeRequest(partition: number): Uint8Array {
  return new BodyWriter().u32(partition).finish();
}

export function decodePurgeRequest(body: FrameBody): number {
  return decodeMessage('purgeWanted', body, (reader) => reader.u32('partition'));
}

function decodeMessage<Message>(
  what: string,
  { bytes, view, start, end }: FrameBody,
  fields: (reader: BodyReader) => Message,
): Message {
  const reader = new BodyReader(what, bytes, view, start, end);
  const message = fields(reader);
  reader.finish();
  return message;
}

function readPartitionWatermark(reader: BodyReader, view: DataView): Pick<PurgeCommit, 'partition' | 'watermark'> {
  const { partition, floor } = readPartitionFloor(reader, view);
  return { partition, watermark: floor };
}
