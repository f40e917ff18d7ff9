import { waitersOf } from '@memdb/protocol/internal';
import type { CommandContext, Found, Wait, Waiter } from '../commands/core/command-context.js';
import { NULL_ARRAY, type Reply } from '../commands/core/reply.js';

/** The loop of all blocking commands: try, wait, try again (docs/design/collections.md#blocking-commands). */
export async function tryOrWait(wait: Wait, context: CommandContext): Promise<Reply> {
  if (wait.timeoutMs === undefined) return tryOnce(wait, context);
  const waiter = context.block(wait);
  try {
    // An attempt that is in flight at the timeout is awaited, or its element would be lost.
    for (let isWoken = false; !isWoken || (await waiter.woken()); isWoken = true) {
      const found = await findFirst(wait, waiter, context, isWoken);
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

async function tryOnce(wait: Wait, context: CommandContext): Promise<Reply> {
  for (const keys of waitersOf(wait.type) === 'read' ? [wait.keys] : wait.keys.map((key) => [key])) {
    const found = await wait.attempt(keys, context, false, []);
    if (found !== undefined && 'reply' in found) return found.reply;
  }
  return NULL_ARRAY;
}

async function findFirst(
  wait: Wait,
  waiter: Waiter,
  context: CommandContext,
  isWoken: boolean,
): Promise<Found | undefined> {
  const survey = waiter.survey(context.database);
  if (survey !== undefined) await survey;
  for (const { keys, ahead } of waiter.keysToTry()) {
    const found = await wait.attempt(keys, context, isWoken, ahead);
    if (found === undefined) continue;
    if ('reply' in found) return found;
    waiter.onReserved(found.reservedKey);
  }
  return undefined;
}
