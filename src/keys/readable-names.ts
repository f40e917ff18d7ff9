import { Namespace } from '@memdb/protocol';
import { isHiddenKey } from '../model/libraries-key.js';
import { isDatabaseKey } from '../model/root-keys.js';
import type { ReplyTarget } from '../requests/replies.js';

/** Whether a scan or a watch may show this key or counter to the connection that it answers. */
export function mayShow(
  target: ReplyTarget | undefined,
  namespace: number,
  name: Uint8Array,
  showsDatabaseKeys = false,
): boolean {
  if (namespace === Namespace.key && (isHiddenKey(name) || (!showsDatabaseKeys && isDatabaseKey(name)))) return false;
  const rights = target?.rights;
  if (rights === undefined) return true;
  return namespace === Namespace.key ? rights.allowsKey('read', name) : rights.allowsCounter('read', name);
}
