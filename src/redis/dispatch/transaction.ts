import { MemDbError } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { Words } from '../commands/core/arguments.js';
import { type Call, isAboutConnection } from '../commands/core/command.js';
import type { CommandContext } from '../commands/core/command-context.js';
import { crossSlotError } from '../commands/core/command-facts.js';
import { KEYS_IN_FLIGHT_MAX } from '../commands/core/key-window.js';
import { NULL_ARRAY, OK, RedisError, type Reply } from '../commands/core/reply.js';
import { replyValueBytes } from '../commands/core/reply-size.js';
import { bindFunction, callsFunction } from '../commands/functions/function-calls.js';
import { changesLibraries, type Libraries, NO_LIBRARIES } from '../commands/functions/libraries.js';
import { planOnKey, runWithoutKey } from './key-plans.js';
import type { Route } from './order.js';
import { isCrossSlot, keysOfCall } from './route.js';
import { routeWithLibraries } from './with-libraries.js';

/** What WATCH has read. In an atomic database `key` is the root key. */
export interface Watch {
  readonly key: string;
  readonly hasFailed: boolean;
  /** Resolves with the `memdb.unchanged` for EXEC, or with undefined if WATCH has failed. */
  readonly guard: Promise<Words | undefined>;
}

export function transactionError(): RedisError {
  return crossSlotError('a transaction works on one key here; a pipeline of redis-py needs transaction=False');
}

/** One command of a transaction: itself if it has a key, and how its reply comes about after the commit. */
interface Queued {
  readonly parts: readonly Call[];
  readonly replyOf: (replies: readonly Reply[]) => Reply | Promise<Reply>;
}

interface Plan {
  readonly keys: Set<string>;
  readonly queued: Queued[];
  readonly parts: Call[];
}

const CALLS_PER_TURN = 8192;

/**
 * The way of the commands between MULTI and EXEC. They must all use one key, which changes atomically. Commands without a key,
 * such as PUBLISH, run after the commit. Throws RedisError.
 */
export function routeOfTransaction(calls: readonly Call[], watch: Watch | undefined, context: CommandContext): Route {
  const lastCall = calls.findLastIndex(({ command }) => callsFunction(command));
  if (lastCall === -1) return routeOfCalls(calls, watch, context, NO_LIBRARIES);
  if (calls.slice(0, lastCall).some(({ command, args }) => changesLibraries(command.name, args)))
    throw new RedisError('ERR libraries change after the commit, too late for this FCALL; send FUNCTION before MULTI');
  const meanwhile = { keys: [], order: 'alone' } as const;
  return routeWithLibraries(context, meanwhile, (libraries) => routeOfCalls(calls, watch, context, libraries));
}

function routeOfCalls(
  calls: readonly Call[],
  watch: Watch | undefined,
  shared: CommandContext,
  libraries: Libraries,
): Route {
  if (watch?.hasFailed) return { keys: [], order: undefined, start: () => NULL_ARRAY };
  const context = { ...shared, mayBeStale: false, onLookup: () => {} };
  const keys = new Set(watch === undefined ? [] : [watch.key]);
  const plan: Plan = { keys, queued: [], parts: [] };
  const add = (call: Call): void => {
    const one = queuedOf(call, keys, context, libraries);
    plan.queued.push(one);
    for (const part of one.parts) plan.parts.push(part);
  };
  if (calls.length <= CALLS_PER_TURN) {
    calls.forEach(add);
    return routeOfPlan(calls, plan, watch, context);
  }
  const start = async (): Promise<Reply> => {
    for (let at = 0; at < calls.length; at += CALLS_PER_TURN) {
      calls.slice(at, at + CALLS_PER_TURN).forEach(add);
      await context.database.pause();
    }
    return routeOfPlan(calls, plan, watch, context).start();
  };
  return { keys: [], order: 'alone', start };
}

function routeOfPlan(
  calls: readonly Call[],
  { keys, queued, parts }: Plan,
  watch: Watch | undefined,
  context: CommandContext,
): Route {
  if (keys.size > 1) throw transactionError();
  const commit = planOnOneKey([...keys], parts, watch, context);
  const start = async (): Promise<Reply> => {
    const committed = await commit.run();
    if (committed === undefined) return NULL_ARRAY;
    const replies: Reply[] = [];
    let at = 0;
    for (const { parts, replyOf } of queued) {
      const reply = afterCommit(() => replyOf(committed.slice(at, at + parts.length)));
      replies.push(reply instanceof Promise ? await reply : reply);
      at += parts.length;
      if (replies.length % CALLS_PER_TURN === 0) await context.database.pause();
    }
    if (replyValueBytes(replies) <= context.replyBytesMax) return replies;
    return new RedisError(
      `ERR the transaction was run, but its replies exceed ${context.replyBytesMax / 2 ** 20} MiB and are left out`,
    );
  };
  const waits =
    // The watched key may guard what earlier commands read from other keys.
    (watch !== undefined && !isAtomicDatabase(context.selected)) ||
    calls.some(({ command }) => command.order !== undefined && !command.usesKeys);
  if (calls.some(({ command }) => command.name === 'function')) return { keys: [...keys], order: 'alone', start };
  return { keys: [...keys], order: waits ? 'after' : commit.hasPhases ? 'hold' : undefined, start };
}

/** Invalid arguments become that command's reply, and the others still run. Adds the command's keys to `keys`. */
function queuedOf(call: Call, keys: Set<string>, context: CommandContext, libraries: Libraries): Queued {
  const { command, args } = call;
  // UNWATCH, and SELECT of the same database.
  if (isAboutConnection(command)) return { parts: [], replyOf: () => OK };
  try {
    if (callsFunction(command)) return queuedOf(bindFunction(call, libraries), keys, context, libraries);
    const own = keysOfCall(call, context);
    if (own.length === 0)
      return { parts: [], replyOf: () => command.serve?.(args, context) ?? runWithoutKey(call, context) };
    command.script?.(args, context.local.scripts);
    if (!isAtomicDatabase(context.selected)) command.plain?.(args, context.nowMs);
    for (const key of own) keys.add(key);
    return { parts: [call], replyOf: ([reply]) => reply };
  } catch (error) {
    // The other commands count on one that would have worked in Redis.
    if (!(error instanceof RedisError) || isCrossSlot(error)) throw error;
    return { parts: [], replyOf: () => error };
  }
}

/** A failure after the commit is the reply of its command. As the reply to EXEC it would say that nothing was done. */
function afterCommit(replyOf: () => Reply | Promise<Reply>): Reply | Promise<Reply> {
  const failure = (error: unknown): Reply => {
    if (error instanceof MemDbError) return new RedisError(`ERR ${error.message}`);
    if (error instanceof RedisError) return error;
    throw error;
  };
  try {
    const reply = replyOf();
    return reply instanceof Promise ? reply.catch(failure) : reply;
  } catch (error) {
    return failure(error);
  }
}

interface Commit {
  readonly hasPhases: boolean;
  /** Resolves with the reply of each part; with undefined if a watched key has changed. */
  readonly run: () => Promise<readonly Reply[] | undefined>;
}

function planOnOneKey(
  [key]: readonly string[],
  parts: readonly Call[],
  watch: Watch | undefined,
  context: CommandContext,
): Commit {
  if (key === undefined) return { hasPhases: false, run: async () => [] };
  if (watch === undefined && parts.length <= KEYS_IN_FLIGHT_MAX) return planOnKey(key, parts, context, undefined);
  const run = async (): Promise<readonly Reply[] | undefined> => {
    // Request deadlines count from the start of the event loop turn, and parsing a long transaction may take long.
    if (parts.length > KEYS_IN_FLIGHT_MAX) await context.database.pause();
    const guard = await watch?.guard;
    // If WATCH has failed, the client already has its error. The key may have changed.
    if (watch !== undefined && guard === undefined) return undefined;
    const replies = await planOnKey(key, parts, context, guard).run();
    return replies.length === 0 ? undefined : replies;
  };
  return { hasPhases: true, run };
}
