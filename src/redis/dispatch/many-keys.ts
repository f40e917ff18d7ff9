import type { Call, Split } from '../commands/core/command.js';
import type { CommandContext } from '../commands/core/command-context.js';
import { decodedReply, type Reply } from '../commands/core/reply.js';
import { runOnEachKey } from './key-plans.js';
import type { Route } from './order.js';

/** Planning the parts for this many keys takes a few milliseconds. */
const KEYS_AT_ONCE = 4096;

/**
 * The way of an MGET, MSET, DEL or EXISTS in the databases 0 to 15 whose keys are too many to be planned in one turn.
 * Undefined for other commands. Throws RedisError.
 */
export function routeOfManyKeys({ command, args }: Call, context: CommandContext): Route | undefined {
  const { split, plain, keys } = command;
  const words = KEYS_AT_ONCE * keys[2];
  if (args.length <= 4 * words || keys[1] !== -1 || split === undefined || plain === undefined) return undefined;
  const splitAt = (from: number): Split => split(args.slice(from, from + words), command);
  // The last keys show a wrong number of arguments.
  const { join } = splitAt(args.length - (args.length % words));
  const start = async (): Promise<Reply> => {
    const replies: Reply[] = [];
    for (let from = 0; from < args.length; from += words) {
      await context.database.pause();
      for (const reply of await runOnEachKey(splitAt(from).parts, context)) replies.push(decodedReply(reply));
    }
    return join(replies);
  };
  return { keys: args, order: 'alone', start, writesSeveral: command.isWrite };
}
