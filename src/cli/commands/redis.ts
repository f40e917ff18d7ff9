import { MemDbError } from '@memdb/protocol';
import type { Command } from 'commander';
import { HttpCommands } from '../../daemon/http-commands.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { SystemTimers } from '../../platform/process/system-time.js';
import { createSystemLuaPort } from '../../platform/script-thread.js';
import { JsonTelemetry } from '../../platform/telemetry/json-telemetry.js';
import { ScriptLibrary } from '../../redis/lua/script-library.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { asText } from '../../terminal/value-text.js';
import { addDataOptions, type DataOptions, withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import { databaseOption } from './database-option.js';

interface RedisOptions extends DataOptions {
  readonly database?: number;
}

type Reply = Awaited<ReturnType<HttpCommands['run']>>[number];

/** The nodes bound each reply, and a command line has only one. */
const NO_REPLY_BOUND = { admitRead: (): void => {}, admitWrite: (): void => {} };

/** `memdb redis COMMAND…`: runs one Redis command, also on a cluster whose Redis endpoint is off. */
export function registerRedis(program: Command, context: CliContext): void {
  const command = program
    .command('redis')
    .description('run a Redis command, to show or edit a key of any type and database')
    .argument('<words...>', 'such as HSET user:1 name Ada')
    .addOption(databaseOption('the Redis database (default: 0)'));
  addDataOptions(command).action(async (words: readonly string[], options: RedisOptions) => {
    await withClient(context, options, async (client) => {
      const { io, report } = context;
      const telemetry = new JsonTelemetry({ format: 'pretty', write: (line) => report.note(line) });
      const scripts = new ScriptLibrary({
        lua: createSystemLuaPort(),
        timers: new SystemTimers(),
        random: new SystemRandom(),
        telemetry,
      });
      const runner = new HttpCommands(client, {
        nowMs: () => io.nowMs(),
        scripts,
        senders: 'the commands of memdb redis',
        keyCount: () => 0,
        database: options.database ?? 0,
      });
      context.mayWrite = true;
      const given = words.map((word) => Buffer.from(word));
      const [reply] = await runner.run([given], NO_REPLY_BOUND, () => {}).finally(() => scripts.shutDown());
      if (reply instanceof Error) {
        throw reply.cause instanceof MemDbError
          ? reply.cause
          : new CliError('command-failed', ExitCode.failed, reply.message);
      }
      report.result({ result: jsonOf(reply) }, Buffer.concat(linesOf(reply)));
    });
  });
}

/** One line for each value, as `redis-cli --raw` prints them. */
function linesOf(reply: Reply): Uint8Array[] {
  if (Array.isArray(reply)) return reply.flatMap(linesOf);
  return [reply instanceof Uint8Array ? reply : Buffer.from(`${jsonOf(reply) ?? ''}`), Buffer.from('\n')];
}

function jsonOf(reply: Reply): JsonValue {
  if (typeof reply === 'bigint') return Number.isSafeInteger(Number(reply)) ? Number(reply) : `${reply}`;
  if (reply === null || typeof reply !== 'object') return reply;
  if (reply instanceof Uint8Array) return asText(reply) ?? { valueBase64: Buffer.from(reply).toString('base64') };
  if (reply instanceof Error) return reply.message;
  return 'status' in reply ? reply.status : reply.map(jsonOf);
}
