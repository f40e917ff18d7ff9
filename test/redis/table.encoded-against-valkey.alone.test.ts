import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { RealNode } from '../harness/support/real-node.js';
import { startRedisOnSocket, whyNoRedis } from '../system/e2e/redis-process.js';
import { clientAt, PASSWORD } from './support/node-client.js';
import { encodedConversations } from './support/random-encoded-commands.js';
import { functionConversations } from './support/random-function-commands.js';
import { comparableGroupReply } from './support/random-group-commands.js';
import { partsOf, RawRedis, type Words } from './support/raw-redis.js';
import { isSameCollectionReply } from './support/same-collection-reply.js';
import { type Answers, answersTo } from './support/same-reply.js';

const COMMANDS = Number(process.env.REDIS_COMMANDS ?? 400);
/** The approximate number of commands in one conversation. */
const COMMANDS_EACH = 35;

/** Undefined, with a note, if there is no Valkey. */
async function bothServers(t: ExecutionContext): Promise<readonly RawRedis[] | undefined> {
  let why = whyNoRedis();
  if (why === undefined) {
    const valkey = await RawRedis.connect({ path: await startRedisOnSocket(t, PASSWORD) });
    t.teardown(() => valkey.close());
    const [, info] = await valkey.send([['auth', PASSWORD], ['info']]);
    if (info.includes('valkey_version:9')) {
      const node = await RealNode.start({ requestTimeoutMs: 60_000 });
      t.teardown(() => node.stop());
      return [await clientAt(t, node.redisPort), valkey];
    }
    why = 'the reference server is not Valkey 9';
  }
  t.log(`skipped: ${why}`);
  t.pass();
  return undefined;
}

/** Valkey's sorting is not stable, so places at the same distance may come in any order, or miss a COUNT. */
function differsOnlyInTies({ command, memdb, redis }: Answers): boolean {
  const [ours, theirs] = [memdb, redis].map((reply) => partsOf(reply).toSorted().join());
  return /^geo/i.test(command[0]) && command.some((word) => /^(asc|desc|count)$/i.test(word)) && ours === theirs;
}

/** Only Valkey's PFCOUNT stores its result in the header of a HyperLogLog. */
function withoutCount(reply: string): string {
  return reply.replace(/^(\$\d+\r\nHYLL.{4}).{8}/s, '$1');
}

function isSame(answers: Answers): boolean {
  const { command, memdb, redis } = answers;
  if (withoutCount(memdb) === withoutCount(redis)) return true;
  if (/^x/i.test(command[0]) && comparableGroupReply(command, memdb) === comparableGroupReply(command, redis))
    return true;
  // MemDB checks all arguments before it looks for the key or the member.
  if (/^geo/i.test(command[0]) && memdb.startsWith('-ERR') && redis.startsWith('-ERR member')) return true;
  if (/^georadiusbymember/i.test(command[0]) && /^-ERR .*(unit|radius)/.test(memdb) && /^(-ERR|[*:]0)/.test(redis))
    return true;
  return isSameCollectionReply(answers) || (memdb.startsWith('*') && differsOnlyInTies(answers));
}

async function compare(servers: readonly RawRedis[], begin: readonly Words[], commands: readonly Words[]) {
  await Promise.all(servers.map((server) => server.sendInTurn([...begin, ['flushdb']])));
  const [ours, theirs] = await Promise.all(servers.map((server) => server.send(commands)));
  const difference = answersTo(commands, ours, theirs).find((answers) => !isSame(answers));
  if (difference === undefined) return;
  const shortened = (_: string, value: unknown): unknown => (typeof value === 'string' ? value.slice(0, 400) : value);
  throw new Error(JSON.stringify(difference, shortened));
}

for (const database of ['0', '16']) {
  for (const [subject, conversations] of Object.entries({
    ...encodedConversations(database === '16'),
    functions: functionConversations,
  })) {
    test.serial(`database ${database} answers random commands on ${subject} as Valkey does`, async (t) => {
      const servers = await bothServers(t);
      if (servers === undefined) return;
      const property = fc.property(fc.constantFrom('2', '3'), conversations, (version, commands) =>
        compare(
          servers,
          [
            ['hello', version],
            ['select', database],
          ],
          commands,
        ),
      );
      await fc.assert(property, { numRuns: Math.ceil(COMMANDS / COMMANDS_EACH) });
      t.pass();
    });
  }
}
