import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { startRedisOnSocket, whyNoRedis } from '../system/e2e/redis-process.js';
import { clientAt, PASSWORD, startCluster } from './support/node-client.js';
import { ATOMIC_CONVERSATIONS } from './support/random-atomic-commands.js';
import { COLLECTION_CONVERSATIONS, OTHER_TYPES } from './support/random-collection-commands.js';
import { RawRedis, type Words } from './support/raw-redis.js';
import { isSameCollectionReply } from './support/same-collection-reply.js';
import { answersTo } from './support/same-reply.js';

const COMMANDS = Number(process.env.REDIS_COMMANDS ?? 1500);
/** The approximate number of commands in one conversation. */
const COMMANDS_EACH = 75;
const NODES = Number(process.env.REDIS_NODES ?? 1);

async function compare(
  t: ExecutionContext,
  databases: readonly string[],
  conversations: fc.Arbitrary<readonly Words[]>,
): Promise<void> {
  const why = whyNoRedis();
  if (why !== undefined) {
    t.log(`skipped: ${why}`);
    t.pass();
    return;
  }
  const redis = await RawRedis.connect({ path: await startRedisOnSocket(t, PASSWORD) });
  t.teardown(() => redis.close());
  const clients = await Promise.all((await startCluster(t, NODES)).map((node) => clientAt(t, node.redisPort)));
  let sent = 0;
  const property = fc.property(
    fc.record({
      version: fc.constantFrom('2', '3'),
      isPipelined: fc.boolean(),
      node: fc.nat(NODES - 1),
      database: fc.constantFrom(...databases),
    }),
    conversations,
    async ({ version, isPipelined, node, database }, commands) => {
      const servers = [clients[node], redis];
      const begin = [
        ['reset'],
        ['hello', version, 'auth', 'default', PASSWORD],
        ['flushall'],
        ['select', database],
        ...OTHER_TYPES,
      ];
      await Promise.all(servers.map((server) => server.sendInTurn(begin)));
      const [ours, theirs] = await Promise.all(
        servers.map((server) => (isPipelined ? server.send(commands) : server.sendInTurn(commands))),
      );
      const difference = answersTo(commands, ours, theirs).find((answers) => !isSameCollectionReply(answers));
      if (difference !== undefined) throw new Error(JSON.stringify(difference));
      sent += commands.length;
    },
  );
  await fc.assert(property, { numRuns: Math.ceil(COMMANDS / COMMANDS_EACH) });
  t.log(`${sent} commands`);
  t.pass();
}

test.serial('MemDB answers random commands on collections as Redis 7.0 does', (t) =>
  compare(t, ['0', '0', '1'], COLLECTION_CONVERSATIONS),
);

test.serial(
  'an atomic database answers random commands, transactions and scripts on several keys as Redis 7.0 does',
  (t) => compare(t, ['16'], ATOMIC_CONVERSATIONS),
);
