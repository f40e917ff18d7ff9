import { APPLIED_OPERATION_BYTES, CollectionType, serialOperations } from '@memdb/protocol';
import { serialRepliesBytes } from '@memdb/protocol/internal';
import { ROOT_TIMES_BYTES } from './field-times.js';
import { COLLECTION_SUMMARY_BYTES, contentsOffset } from './page.js';
import { recordEnd } from './record.js';
import { isMark, MARK_BYTES, Mark, ROOT_WALK } from './root-walk.js';
import { collectionRootOffset, serialStateOffset } from './serial-record.js';

/** What a serial key keeps beside its data: the ids of operations, their replies, and a journal (docs/design/serial-keys.md#forgetting). */

/** Less than this is not worth a round. It is more than a round that forgets leaves behind. */
const FORGETTABLE_BYTES_MIN = 512;

/** The bytes that a round would free of the Paxos state in the record at `offset`; 0 if they are few. Hot path. */
export function forgettableBytes(view: DataView, offset: number): number {
  const state = serialStateOffset(view, offset);
  const operations = serialOperations(view, state);
  if (operations === 0) return 0;
  const bytes = operations * APPLIED_OPERATION_BYTES + serialRepliesBytes(view, state) + pagedReplyBytes(view, offset);
  return bytes < FORGETTABLE_BYTES_MIN ? 0 : bytes;
}

/** Whether the Paxos state in the record at `offset` keeps any reply, however short. */
export function keepsReplies(view: DataView, offset: number): boolean {
  const state = serialStateOffset(view, offset);
  if (serialOperations(view, state) === 0) return false;
  if (serialRepliesBytes(view, state) !== 0) return true;
  const root = collectionRootOffset(view, offset);
  if (root === 0) return false;
  const end = Math.min(recordEnd(view, offset), view.byteLength);
  return (
    root + COLLECTION_SUMMARY_BYTES <= end &&
    ROOT_WALK.countReplies(view, contentsOffset(view, root) + COLLECTION_SUMMARY_BYTES, end) !== 0
  );
}

/** The bytes of the replies to which the root in the record at `offset` refers. Hot path. */
export function pagedReplyBytes(view: DataView, offset: number): number {
  const root = collectionRootOffset(view, offset);
  return root === 0 ? 0 : pagedReplyBytesOfRoot(view, root, Math.min(recordEnd(view, offset), view.byteLength));
}

export function pagedReplyBytesOfRoot(view: DataView, start: number, end: number): number {
  if (start + COLLECTION_SUMMARY_BYTES > end || view.getUint16(start, true) === 0) return 0;
  return ROOT_WALK.pagedReplyBytes(view, contentsOffset(view, start) + COLLECTION_SUMMARY_BYTES, end);
}

/** Whether the record at `offset` has a collection with a journal, other than an atomic database. Hot path. */
export function hasJournal(view: DataView, offset: number): boolean {
  const root = collectionRootOffset(view, offset);
  if (root === 0) return false;
  const end = Math.min(recordEnd(view, offset), view.byteLength);
  if (root + COLLECTION_SUMMARY_BYTES > end) return false;
  const summary = contentsOffset(view, root);
  let at = summary + COLLECTION_SUMMARY_BYTES;
  if (isMark(view, at, end, Mark.fieldTimes)) at += MARK_BYTES + ROOT_TIMES_BYTES;
  return isMark(view, at, end, Mark.journal) && view.getUint8(summary) !== CollectionType.database;
}
