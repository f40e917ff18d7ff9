import test from 'ava';
import * as fc from 'fast-check';
import { startRedisOnSocket, whyNoRedis } from '../system/e2e/redis-process.js';
import { PASSWORD, startNodeClient } from './support/node-client.js';
import { conversations, type Known, NEW_COMMANDS } from './support/random-commands.js';
import { partsOf, RawRedis, type Words } from './support/raw-redis.js';
import { firstDifference } from './support/same-reply.js';

const COMMANDS = Number(process.env.REDIS_COMMANDS ?? 2000);
/** The approximate number of commands in one generated sequence. */
const COMMANDS_EACH = 35;

/** Sends commands as a pipeline, or one at a time. */
function ask(server: RawRedis, commands: readonly Words[], isPipelined: boolean): Promise<readonly string[]> {
  return isPipelined ? server.send(commands) : server.sendInTurn(commands);
}

/** Which of the newer commands a server has. */
async function knownCommands(redis: RawRedis): Promise<Known> {
  const [, reply] = await redis.send([
    ['auth', PASSWORD],
    ['command', 'info', ...NEW_COMMANDS],
  ]);
  return new Set(partsOf(reply).flatMap((part, at) => (partsOf(part).length === 0 ? [] : [NEW_COMMANDS[at]])));
}

test('MemDB answers random commands as Redis does', async (t) => {
  const why = whyNoRedis();
  if (why !== undefined) {
    t.log(`skipped: ${why}`);
    t.pass();
    return;
  }
  const redis = await RawRedis.connect({ path: await startRedisOnSocket(t, PASSWORD) });
  t.teardown(() => redis.close());
  const servers = [await startNodeClient(t), redis];
  const known = await knownCommands(redis);
  let sent = 0;
  const property = fc.property(
    fc.constantFrom('2', '3'),
    fc.boolean(),
    conversations(known),
    async (version, isPipelined, conversation) => {
      const begin = [['reset'], ['hello', version, 'auth', 'default', PASSWORD], ['flushall']];
      await Promise.all(servers.map((server) => ask(server, begin, false)));
      const commands = conversation.flat();
      const [ours, theirs] = await Promise.all(servers.map((server) => ask(server, commands, isPipelined)));
      const difference = firstDifference(commands, ours, theirs, known.size > 0);
      if (difference !== undefined) throw new Error(JSON.stringify(difference));
      sent += commands.length;
    },
  );
  await fc.assert(property, { numRuns: Math.ceil(COMMANDS / COMMANDS_EACH) });
  t.log(`${sent} commands`);
  t.pass();
});
