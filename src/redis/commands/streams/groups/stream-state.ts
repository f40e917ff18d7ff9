import type { Tree } from '../../../../collections/tree.js';
import type { ConsumerGroup, StreamState } from '../../../../rdb/values.js';
import { Stream } from '../stream.js';
import { idText, parseIdKey } from '../stream-ids.js';
import { Group } from './group.js';
import { addedUpTo } from './progress.js';

/** What a stream has beside its entries, as plain values. */

function plainGroup(group: Group): ConsumerGroup {
  return {
    name: group.name,
    lastId: idText(group.position.lastId),
    entriesRead: group.position.read,
    consumers: group.consumers().map(({ name }) => name),
    pending: group.listPending({}, Number.POSITIVE_INFINITY).map((pending) => ({ ...pending, id: idText(pending.id) })),
  };
}

export function streamStateOf(tree: Tree): StreamState {
  const { lastId, added, header } = new Stream(tree);
  const groups = Group.allIn(tree).map(plainGroup);
  return { lastId: idText(lastId), entriesAdded: added, maxDeletedId: idText(header.maxDeleted), groups };
}

/** Completes a stream that has only its entries. Its consumers count as seen now. */
export function storeStreamState(tree: Tree, state: StreamState, nowMs: number): void {
  const { lastId, entriesAdded, maxDeletedId = '0', groups = [] } = state;
  const stream = new Stream(tree);
  const removed = Math.max(0, (entriesAdded ?? 0) - stream.count);
  stream.setHeader({ floor: parseIdKey(lastId), removed, maxDeleted: parseIdKey(maxDeletedId) });
  for (const plain of groups) {
    const id = parseIdKey(plain.lastId);
    // Before its version 7 Redis has neither count.
    const read = entriesAdded === undefined ? addedUpTo(stream, id) : plain.entriesRead;
    storeMembers(Group.create(tree, plain.name, { lastId: id, read }), plain, nowMs);
  }
}

function storeMembers(group: Group, { consumers, pending }: ConsumerGroup, nowMs: number): void {
  const owners = new Set<string>();
  for (const { id: text, consumer = '', deliveredAtMs: ms, deliveries } of pending) {
    const id = parseIdKey(text);
    group.assign({ id, consumer, deliveredAtMs: Math.max(0, Math.min(ms, nowMs)), deliveries }, group.pending(id));
    owners.add(consumer);
  }
  for (const name of new Set([...consumers, ...owners])) group.see(name, nowMs, owners.has(name));
}
