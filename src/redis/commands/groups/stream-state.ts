import type { Tree } from '../../../collections/tree.js';
import type { ConsumerGroup, StreamState } from '../../../rdb/values.js';
import { Stream } from '../collections/stream.js';
import { idText } from '../collections/stream-ids.js';
import { Group } from './group.js';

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
