import type { Stream } from '../stream.js';
import { type IdKey, ZERO_KEY } from '../stream-ids.js';
import type { Position } from './group.js';

/** A group's `entries-read` and `lag`. As in Valkey they are unknown while a deleted entry may lie ahead of the group. */

/** Whether XDEL has removed this id or a higher one from a stream that still has entries. */
function hasGapFrom(stream: Stream, id: IdKey): boolean {
  const { maxDeleted } = stream.header;
  return maxDeleted !== ZERO_KEY && maxDeleted >= id && stream.count !== 0;
}

/** How many entries the stream has had up to an id. That is known only at its ends. */
export function addedUpTo(stream: Stream, id: IdKey): number | undefined {
  const { added, count, firstId, lastId } = stream;
  if (added === 0 || id === lastId || (count === 0 && id < lastId)) return added;
  if (id > firstId || hasGapFrom(stream, firstId) || (id !== ZERO_KEY && id < stream.header.maxDeleted))
    return undefined;
  return added - count + Number(id === firstId);
}

/** The position after the next entries have been delivered. */
export function advanced(stream: Stream, { lastId, read }: Position, ids: readonly IdKey[]): Position {
  const { firstId } = stream;
  for (const id of ids) {
    read = read !== undefined && lastId >= firstId && !hasGapFrom(stream, lastId) ? read + 1 : addedUpTo(stream, id);
    lastId = id;
  }
  return { lastId, read };
}

export function lagOf(stream: Stream, { lastId, read }: Position): number | undefined {
  if (stream.added === 0) return 0;
  const isCounted = read !== undefined && !hasGapFrom(stream, lastId);
  const passed = isCounted ? read : addedUpTo(stream, lastId);
  return passed === undefined ? undefined : stream.added - passed;
}
