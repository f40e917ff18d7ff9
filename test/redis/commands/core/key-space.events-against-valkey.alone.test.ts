import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import { RealNode } from '../../../harness/support/real-node.js';
import { startRedisOnSocket, whyNoRedis } from '../../../system/e2e/redis-process.js';
import { COMMAND_EXAMPLES, linesOf } from '../../support/command-examples.js';
import { clientAt, PASSWORD } from '../../support/node-client.js';
import { ATOMIC_CONVERSATIONS } from '../../support/random-atomic-commands.js';
import { encodedConversations } from '../../support/random-encoded-commands.js';
import { partsOf, RawRedis, type Words } from '../../support/raw-redis.js';

const COMMANDS = Number(process.env.REDIS_COMMANDS ?? 300);
const COMMANDS_EACH = 60;
/** What random commands seldom reach. */
const CASES = [
  'SET a 1 EX 100, SET a 2 KEEPTTL, SET a 3 NX, GETSET a 4, SETEX a 100 5, GETEX a PERSIST, GETEX a PERSIST, GETEX a EX 9',
  'SET a 1, SET a 2 EXAT 1, SET a 2 EXAT 1, PSETEX a 9999 1, GETEX a EXAT 1, SET a 1, GETDEL a, SET a 1, EXPIRE a 0',
  'MSET a 1 a 2, DECR a, DECRBY a 0, INCRBYFLOAT a 1, APPEND a x, SETRANGE a 9 x, DELIFEQ a 1, SET a 1, DELIFEQ a 1',
  'SET a 1, PEXPIRE a 9999, PERSIST a, PERSIST a, RENAME a a, RENAME a b, COPY b a, RENAME a b, UNLINK b a',
  'RPUSH a 1 2 3 4 5 6, LTRIM a 0 -1, BLPOP b a 1, BLMOVE a a LEFT RIGHT 1, BRPOPLPUSH a b 1, BLMPOP 1 2 c a RIGHT COUNT 9',
  'RPUSH a 1, LMOVE a a LEFT LEFT, LMOVE a b LEFT RIGHT, MULTI, BLMPOP 1 1 b LEFT, EXEC, SET c 1, SORT a STORE c',
  'SADD a 1 2, SADD b 1, SMOVE a b 1, SMOVE a b 2, SPOP b, SPOP b 5, HSET h f 1, HSET h f 1, HINCRBY h f 0, HGETDEL h FIELDS 1 f',
  'ZADD a 1 m 2 n, ZADD a 1 m, ZINCRBY a 0 m, ZADD a XX INCR 1 m, BZPOPMAX a 1, ZRANGESTORE b a 0 -1, BZMPOP 1 1 a MIN',
  'HSETEX h EX 99 FIELDS 2 f 1 g 2, HSETEX h KEEPTTL FIELDS 1 f 2, HSETEX h EX 0 FIELDS 1 x 1, HSETEX h EXAT 1 FIELDS 2 f 1 g 1, HSETEX h PX 0 FIELDS 1 f 1',
  'HSET h f 1 g 2, HGETEX h PERSIST FIELDS 1 f, HGETEX h EX 99 FIELDS 1 f, HGETEX h PERSIST FIELDS 1 f, HGETEX h PXAT 1 FIELDS 1 f, HEXPIRE h 0 FIELDS 1 g',
  'XGROUP CREATE a g 0 MKSTREAM, XGROUP SETID a g 0, XGROUP CREATECONSUMER a g c, XGROUP CREATECONSUMER a g c, XGROUP DELCONSUMER a g d, XGROUP DELCONSUMER a g c',
  'XADD a 1 f v, XGROUP CREATE a g 0, XREADGROUP GROUP g c STREAMS a >, XCLAIM a g d 0 1, XAUTOCLAIM a g e 0 0, XACK a g 1, XGROUP DESTROY a g',
  'XADD a 1 f v, XADD a MAXLEN 1 2 f v, XSETID a 2, XSETID a 9, XTRIM a MAXLEN 5, XDEL a 7, XDEL a 2',
];

interface Server {
  readonly client: RawRedis;
  readonly subscriber: RawRedis;
}

async function serverOf(connect: () => Promise<RawRedis>): Promise<Server> {
  const [client, subscriber] = [await connect(), await connect()];
  await client.sendInTurn(linesOf('SELECT 16, CONFIG SET notify-keyspace-events AKE'));
  await subscriber.send([['psubscribe', '__keyspace@16__:*']]);
  return { client, subscriber };
}

/** Undefined, with a note, if there is no Valkey. */
async function bothServers(t: ExecutionContext): Promise<readonly Server[] | undefined> {
  let why = whyNoRedis();
  if (why === undefined) {
    const path = await startRedisOnSocket(t, PASSWORD);
    const valkey = await serverOf(async () => {
      const client = await RawRedis.connect({ path });
      t.teardown(() => client.close());
      await client.send([['auth', PASSWORD]]);
      return client;
    });
    if ((await valkey.client.send([['info']]))[0].includes('valkey_version:9')) {
      const node = await RealNode.start({ requestTimeoutMs: 60_000 });
      t.teardown(() => node.stop());
      return [await serverOf(() => clientAt(t, node.redisPort)), valkey];
    }
    why = 'the reference server is not Valkey 9';
  }
  t.log(`skipped: ${why}`);
  t.pass();
  return undefined;
}

/** The events of each command. A marker follows each. */
async function eventsOf({ client, subscriber }: Server, commands: readonly Words[]): Promise<string[]> {
  const pipeline: Words[] = [['flushdb']];
  for (const [at, words] of commands.entries()) {
    pipeline.push(words);
    // Valkey may leave the commands behind a blocking one unanswered.
    if (/^(?:b[lrz]|xread)/i.test(words[0])) await client.send(pipeline.splice(0));
    pipeline.push(['set', `#${at}`, '']);
  }
  await client.send(pipeline);
  const events = commands.map(() => '');
  for (let [heard, at] = ['', -1]; at < commands.length - 1;) {
    const [, , channel, event] = partsOf((await subscriber.receive(1))[0]).map((part) => part.split('\r\n')[1]);
    const key = channel.slice('__keyspace@16__:'.length);
    if (/^#\d+$/.test(key)) {
      at = Number(key.slice(1));
      [events[at], heard] = [heard, ''];
    } else heard += `${event} ${key};`;
  }
  return events;
}

test('commands in an atomic database send the keyspace notifications that Valkey sends', async (t) => {
  const servers = await bothServers(t);
  if (servers === undefined) return;
  const random = fc.oneof({ weight: 6, arbitrary: ATOMIC_CONVERSATIONS }, ...Object.values(encodedConversations(true)));
  // Some examples show what only MemDB refuses.
  const examples = COMMAND_EXAMPLES.filter(([, last]) => !`${last}`.startsWith('-ERR'));
  const [[, dumped]] = await Promise.all(servers.map(({ client }) => client.send(linesOf('RPUSH a 1, DUMP a'))));
  const payload = dumped.slice(dumped.indexOf('\n') + 1, -2);
  const conversations = [
    ['0', '99999999999999', '1', '1'].map((atMs) => ['RESTORE', 'a', atMs, payload, 'REPLACE', 'ABSTTL']),
    ...[...CASES, ...examples.map(([lines]) => lines.replaceAll(/\bR(\d)/g, 'W$1'))].map(linesOf),
    ...(await fc.sample(random, { numRuns: Math.ceil(COMMANDS / COMMANDS_EACH) })),
  ];
  const differences: string[] = [];
  let compared = 0;
  for (const commands of conversations) {
    const [ours, theirs] = await Promise.all(servers.map((server) => eventsOf(server, commands)));
    compared += theirs.filter((events) => events !== '').length;
    for (const [at, words] of commands.entries())
      if (ours[at] !== theirs[at])
        differences.push(`${words.join(' ').slice(-150)}: [${ours[at]}], not [${theirs[at]}]`);
  }
  t.deepEqual(differences, []);
  t.true(compared > 100);
  t.log(`${compared} commands with events`);
});
