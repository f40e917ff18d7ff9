import { CollectionType } from '@memdb/protocol';
import type { Arguments } from '../commands/arguments.js';
import type { Door, Found, Wait } from '../commands/door.js';
import { NULL_ARRAY, type Reply } from '../commands/reply.js';

/** The loop of all blocking commands: try, wait, try again (docs/design/collections.md#blocking-commands). */
export async function tryOrWait(wait: Wait, door: Door): Promise<Reply> {
  if (wait.timeoutMs === undefined) {
    const groups = wait.type === CollectionType.stream ? [wait.keys] : wait.keys.map((key) => [key]);
    return (await findFirst(wait, groups, door, false))?.reply ?? NULL_ARRAY;
  }
  const waiter = door.block(wait);
  try {
    // An attempt that is in flight at the timeout is awaited, or its element would be lost.
    for (let isWoken = false; !isWoken || (await waiter.woken()); isWoken = true) {
      const found = await findFirst(wait, waiter.keysToTry(), door, isWoken);
      if (found === undefined) continue;
      const { reply, taken } = found;
      if (taken !== undefined) waiter.onPopped(taken.key, taken.left);
      if (!waiter.isClientGone || taken?.putBack === undefined) return reply;
      // A client that has closed only its sending side still reads, so the reply must not have these elements.
      await taken.putBack();
    }
    return NULL_ARRAY;
  } finally {
    waiter.end();
  }
}

async function findFirst(
  wait: Wait,
  groups: Iterable<Arguments>,
  door: Door,
  isWoken: boolean,
): Promise<Found | undefined> {
  for (const keys of groups) {
    const found = await wait.attempt(keys, door, isWoken);
    if (found !== undefined) return found;
  }
  return undefined;
}
