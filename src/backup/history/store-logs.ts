import type { NodeSnapshot, SnapshotSegment } from '@memdb/client';
import { inParallel } from '@memdb/client/tools';
import { viewOf } from '@memdb/protocol';
import { lengthOf, paddedRecordBytes, recordKindLength } from '../../model/record.js';
import { readSegmentHeader, SEGMENT_HEADER_BYTES } from '../../storage/log/segment-header.js';
import { isValidRecordAt } from '../../storage/log/verify-record.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { readChunks } from '../cluster-snapshot.js';
import { bytesOfParts, type SegmentPart, type StoredLog } from './restore-point.js';

/** Segments that are in memory at once, on their way to or from a target. */
export const SEGMENTS_IN_FLIGHT = 3;

/** Each backup adds a part to a log's last segment. At this many, the segment is stored anew as one. */
const PARTS_MAX = 32;

export interface LogStorage {
  /** The logs of the restore point before. */
  readonly earlier: readonly StoredLog[];
  /** Whether the object of an earlier part can be shared. */
  readonly isIntact: (part: SegmentPart) => boolean;
  readonly storePart: (range: Uint8Array) => Promise<SegmentPart>;
  readonly onProgress: (doneBytes: number, allBytes: number) => void;
}

interface WantedSegment {
  readonly snapshot: NodeSnapshot;
  readonly wanted: SnapshotSegment;
  /** Its position in its log. */
  readonly place: number;
  readonly parts: SegmentPart[];
}

/** Stores the ranges of the logs that the restore point before lacks. Returns the whole logs. */
export async function storeLogs(snapshots: readonly NodeSnapshot[], storage: LogStorage): Promise<StoredLog[]> {
  const logs = snapshots.map((snapshot) =>
    snapshot.segments.map(
      (wanted, place): WantedSegment => ({ snapshot, wanted, place, parts: sharedParts(snapshot, wanted, storage) }),
    ),
  );
  const lacks = ({ wanted, parts }: WantedSegment): number => wanted.bytes - bytesOfParts(parts);
  // A node keeps a segment in memory until it is released. So all nodes take turns, and none waits for an upload.
  const all = logs.flat().sort((one, other) => one.place - other.place);
  const [known, fresh] = [all.filter((one) => lacks(one) === 0), all.filter((one) => lacks(one) !== 0)];
  await inParallel(known, snapshots.length, ({ snapshot, wanted }) => snapshot.letGo(wanted));
  const allBytes = fresh.reduce((sum, segment) => sum + lacks(segment), 0);
  let doneBytes = 0;
  await inParallel(fresh, SEGMENTS_IN_FLIGHT, async ({ snapshot, wanted, parts }) => {
    const range = await readRange(snapshot, wanted, bytesOfParts(parts));
    await snapshot.letGo(wanted);
    parts.push(await storage.storePart(range));
    doneBytes += range.length;
    storage.onProgress(doneBytes, allBytes);
  });
  return snapshots.map(({ node, number, lastLsn }, at) => ({
    node,
    number,
    lastLsn,
    segments: logs[at].map(({ wanted: { id, generation }, parts }) => ({ id, generation, parts })),
  }));
}

/** The stored parts with which a segment begins. Node, id and generation identify a segment's bytes. */
function sharedParts(
  { node }: NodeSnapshot,
  wanted: SnapshotSegment,
  { earlier, isIntact }: LogStorage,
): SegmentPart[] {
  const segments = earlier.find((log) => log.node === node)?.segments;
  const parts =
    segments?.find(({ id, generation }) => id === wanted.id && generation === wanted.generation)?.parts ?? [];
  const bytes = bytesOfParts(parts);
  const fits = bytes === wanted.bytes || (bytes < wanted.bytes && parts.length < PARTS_MAX);
  return fits && parts.every(isIntact) ? [...parts] : [];
}

/** Reads the rest of a segment, and verifies it. Once it is encrypted, this machine cannot. */
async function readRange(snapshot: NodeSnapshot, wanted: SnapshotSegment, from: number): Promise<Uint8Array> {
  const range = Buffer.allocUnsafeSlow(wanted.bytes - from);
  await readChunks(snapshot, wanted, from, (chunk, offset) => range.set(chunk, offset - from));
  const view = viewOf(range);
  let at = from === 0 && typeof readSegmentHeader(view) === 'object' ? SEGMENT_HEADER_BYTES : 0;
  while (isValidRecordAt(view, at, range.length, wanted.generation, from + at))
    at += paddedRecordBytes(lengthOf(recordKindLength(view, at)));
  if (at === range.length) return range;
  const message = `segment ${wanted.id} does not verify at offset ${from + at} as node ${snapshot.number} sent it. Run the command again; if it happens again, the node's log is damaged`;
  throw new CliError('segment-damaged', ExitCode.failed, message);
}
