import { Namespace } from '@memdb/protocol';
import type { ReplyTarget } from '../replies/replies.js';

/** Whether a scan or a watch may show this key or counter to the connection that it answers. */
export function mayShow(target: ReplyTarget | undefined, namespace: number, name: Uint8Array): boolean {
  const rights = target?.rights;
  if (rights === undefined) return true;
  return namespace === Namespace.key ? rights.allowsKey('read', name) : rights.allowsCounter('read', name);
}
