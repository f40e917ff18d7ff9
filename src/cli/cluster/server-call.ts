import type { Client } from '@memdb/client';
import { MemDbError, type RespValue, textBytes } from '@memdb/protocol';
import type { ServerCall } from '../../migrate/replies.js';
import { SCRIPT_TIMEOUT_MS } from '../../model/limits.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { SystemTimers } from '../../platform/process/system-time.js';
import { createSystemLuaPort } from '../../platform/script-thread.js';
import { JsonTelemetry } from '../../platform/telemetry/json-telemetry.js';
import { RedisExecutor } from '../../redis/proposer/executor.js';
import { HttpCommands } from '../../remote-redis/http-commands.js';
import type { CliContext } from '../context/cli-context.js';
import { ownRights } from './own-rights.js';

export type CommandReply = Awaited<ReturnType<HttpCommands['run']>>[number];

/** The nodes bound each reply, and a command line has only one. */
const NO_REPLY_BOUND = { admitRead: (): void => {}, admitWrite: (): void => {} };

/** Runs any Redis command that needs no connection of its own, also on a cluster whose Redis endpoint is off. */
export async function runRedisCommand(
  client: Client,
  { io, report }: CliContext,
  database: number,
  words: readonly Uint8Array[],
  space?: string,
): Promise<CommandReply> {
  const rights = await ownRights(client);
  const telemetry = new JsonTelemetry({ format: 'pretty', write: (line) => report.note(line) });
  const local = new RedisExecutor({
    scriptTimeoutMs: () => SCRIPT_TIMEOUT_MS,
    lua: createSystemLuaPort(),
    timers: new SystemTimers(),
    random: new SystemRandom(),
    telemetry,
  });
  const runner = new HttpCommands(client, {
    nowMs: () => io.nowMs(),
    local,
    senders: 'the commands of memdb redis',
    keyCount: () => 0,
    database,
    ...(space !== undefined && { space: Buffer.from(space) }),
    rights: () => rights,
  });
  const [reply] = await runner.run([words], NO_REPLY_BOUND, () => {}).finally(() => local.shutDown());
  if (reply instanceof Error && reply.cause instanceof MemDbError) throw reply.cause;
  return reply;
}

export function callOfCluster(client: Client, context: CliContext): ServerCall {
  return async (words) => {
    const bytes = words.map((word) => (word instanceof Uint8Array ? word : textBytes(`${word}`)));
    return respValueOf(await runRedisCommand(client, context, 0, bytes));
  };
}

function respValueOf(reply: CommandReply): RespValue {
  if (reply instanceof Error) return { error: reply.message };
  if (typeof reply === 'string') return Buffer.from(reply);
  return Array.isArray(reply) ? reply.map(respValueOf) : (reply as RespValue);
}
