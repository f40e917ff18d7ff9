import type { Call } from '../redis/commands/core/command.js';
import type { CommandContext } from '../redis/commands/core/command-context.js';
import { ROOT_KEY } from '../redis/commands/core/database-prefix.js';
import { RedisError, type Reply } from '../redis/commands/core/reply.js';
import { callsFunction } from '../redis/commands/functions/function-calls.js';
import { planOnKey } from '../redis/dispatch/key-plans.js';
import type { Route } from '../redis/dispatch/order.js';

/**
 * The way of commands that run in one step in a space. The context is that of an atomic database, whose commands its `database` sends
 * to the space. Throws RedisError for a command that a door would serve itself, since that would reach the database.
 */
export function routeInSpace(
  calls: readonly Call[],
  context: CommandContext,
  replyOf: (replies: readonly Reply[]) => Reply,
): Route {
  for (const { command, args } of calls) {
    if (!command.usesKeys || callsFunction(command) || command.wait?.(args)?.timeoutMs !== undefined)
      throw new RedisError(`ERR '${command.name}' does not run in a space, which takes commands on keys, and scripts`);
  }
  const plan = planOnKey(ROOT_KEY, calls, context, undefined);
  return { keys: [ROOT_KEY], order: undefined, start: () => plan.run().then(replyOf) };
}
