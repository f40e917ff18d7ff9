import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { asText } from '../../terminal/value-text.js';
import { hasKeyPrefix } from '../cluster/client-views.js';
import { addDataOptions, withClient } from '../cluster/connection.js';
import { noteKeyElsewhere } from '../cluster/other-places.js';
import { Place, type PlaceOptions } from '../cluster/place.js';
import { type CommandReply as Reply, runRedisCommand } from '../cluster/server-call.js';
import type { CliContext } from '../context/cli-context.js';
import { addPlaceOptions, spaceOption } from './database-option.js';

/** How commands answer for an absent key. */
const EMPTY_REPLY = /^(null|0|-2|"none"|\[(null,?)*\])$/;

/** `memdb redis COMMAND…`: runs one Redis command, also on a cluster whose Redis endpoint is off. */
export function registerRedis(program: Command, context: CliContext): void {
  const command = program
    .command('redis')
    .description('run a Redis command, to show or edit a key of any type and database')
    .argument('<words...>', 'such as HSET user:1 name Ada');
  addPlaceOptions(command, { app: "in this application's Redis store", database: 'the Redis database (default: 0)' });
  addDataOptions(command.addOption(spaceOption())).action(async (words: readonly string[], options: PlaceOptions) => {
    await withClient(context, options, async (client) => {
      const place =
        hasKeyPrefix(client) && options.space === undefined ? await Place.of(client, options.database ?? 0) : undefined;
      context.mayWrite = true;
      const reply = await runRedisCommand(
        client,
        context,
        options.database ?? 0,
        words.map((word) => Buffer.from(word)),
        options.space,
      );
      if (reply instanceof Error) throw new CliError('command-failed', ExitCode.failed, reply.message);
      const [result, key] = [jsonOf(reply), words[1]];
      const toMainStore = 'use memdb get, set or delete, without --database';
      const elsewhere =
        place &&
        key &&
        EMPTY_REPLY.test(JSON.stringify(result)) &&
        (await noteKeyElsewhere(context, place, key, { toMainStore }));
      context.report.result({ result, ...elsewhere }, Buffer.concat(linesOf(reply)));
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
