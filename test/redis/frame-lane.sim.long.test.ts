import test from 'ava';
import type { ReplicationComponents } from '../../src/server/replication-components.js';
import type { Store } from '../../src/storage/store.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import type { SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import type { Words } from './support/raw-redis.js';

const NODES = ['n1', 'n2', 'n3'];
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

/** The proposer of database 16 is n1. */
async function stageInDatabase16(options: Partial<SimClusterOptions> = {}): Promise<RedisStage> {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true, ...options });
  for (const node of NODES) await stage.call(node, ['SELECT', '16']);
  await stage.call('n1', ['SET', 'first', '1']);
  return stage;
}

const lastLsn = (stage: RedisStage): number => (stage.cluster.node('n1').store as Store).lastLsn;

test('a pipeline that writes and reads in turn keeps its order, and takes few rounds', async (t) => {
  const stage = await stageInDatabase16();
  const values = Array.from({ length: 500 }, (_, at) => `${at}`);
  const before = lastLsn(stage);

  const replies = await stage.call(
    'n2',
    ...values.flatMap((value): Words[] => [
      ['SET', 'k', value],
      ['GET', 'k'],
    ]),
  );

  t.deepEqual(
    replies,
    values.flatMap((value) => ['+OK\r\n', bulk(value)]),
  );
  t.true(lastLsn(stage) - before < 30, `${lastLsn(stage) - before} records`);
});

test('a script that the proposer lacks, a long transaction and long replies keep their places in a pipeline', async (t) => {
  const stage = await stageInDatabase16();
  const [long, script] = ['x'.repeat(200_000), "return redis.call('append', 'log', ARGV[1])"];
  const append = (text: string): Words => ['APPEND', 'log', text];
  const commands = [
    append('a'),
    ['EVAL', script, '0', 'b'],
    append('c'),
    ['SET', 'long', long],
    ['GET', 'long'],
    append('d'),
    ['GET', 'long'],
    ['EVAL', script, '0', 'e'],
  ];

  const replies = await stage.call('n2', ...commands, ['GET', 'log']);

  t.deepEqual(replies, [
    ':1\r\n',
    ':2\r\n',
    ':3\r\n',
    '+OK\r\n',
    bulk(long),
    ':4\r\n',
    bulk(long),
    ':5\r\n',
    bulk('abcde'),
  ]);
});

for (const [what, ballast] of [
  ['a frame', ''],
  ['a long transaction', 'x'.repeat(200_000)],
])
  test(`${what} whose id has grown too old on its way is sent again, and keeps its place`, async (t) => {
    const stage = await stageInDatabase16();
    const { head, remembered } = (stage.cluster.node('n1').replication as ReplicationComponents).serial.coordinator
      .proposer.draft;
    const find = remembered.find.bind(remembered);
    let lookUps = 0;
    remembered.find = (operation, sequence) => {
      if (lookUps++ === 0) head.forgotten = head.forgottenRetries = operation.sequence;
      return find(operation, sequence);
    };
    const counts = [1, 2, 3, 4, 5, 6];
    const replies = counts.map(() =>
      stage.send('n2', [['EVAL', 'return redis.call("INCR", KEYS[1])', '1', 'count', ballast]]),
    );
    await stage.until(() => replies.every(({ length }) => length === 1));
    t.deepEqual(
      replies.flat(),
      counts.map((count) => `:${count}\r\n`),
    );
    t.true(lookUps > 1);
  });

test('in a full database only the transactions that would grow it are refused', async (t) => {
  const stage = await stageInDatabase16({ memoryBytesMax: 2 * 2 ** 20 });
  const push: Words = ['RPUSH', 'jobs', 'j'.repeat(20_000)];
  let length = 0;
  while ((await stage.call('n2', push))[0]?.[0] === ':') length++;

  const replies = await stage.call(
    'n2',
    ['RPUSH', 'jobs', 'j'.repeat(100_000)],
    ['LLEN', 'jobs'],
    ['LTRIM', 'jobs', '1', '-1'],
    ['LLEN', 'jobs'],
  );

  t.regex(replies[0] ?? '', /^-OOM /);
  t.deepEqual(replies.slice(1), [`:${length}\r\n`, '+OK\r\n', `:${length - 1}\r\n`]);
});

test('the transactions of a frame count once, and keep their replies, when the proposer dies at any moment', async (t) => {
  for (let delayMs = 0; delayMs < 6; delayMs += 0.5) {
    const stage = await stageInDatabase16({ replayFuelMax: 3000 });
    const replies = stage.send('n2', Array(40).fill(['INCR', 'count']));
    await stage.world.play(stage.world.nowMs + delayMs);
    stage.cluster.crash('n1');
    await stage.until(() => replies.length === 40);
    t.deepEqual(
      replies,
      replies.map((_, at) => `:${at + 1}\r\n`),
      `after ${delayMs} ms`,
    );
  }
});

/** Sends the commands over one connection with a pause after each, and returns their replies with the times that they took. */
async function sendInTurn(
  stage: RedisStage,
  commands: readonly Words[],
  pauseMs: number,
): Promise<{ readonly replies: (string | undefined)[]; readonly tookMs: number[] }> {
  const { world } = stage;
  const startMs = world.nowMs;
  const sent: (string | undefined)[][] = [];
  const tookMs: number[] = [];
  await stage.until(() => {
    if (sent.length < commands.length && world.nowMs >= startMs + pauseMs * sent.length)
      sent.push(stage.send('n2', [commands[sent.length]]));
    while (sent[tookMs.length]?.length === 1) tookMs.push(world.nowMs - startMs - pauseMs * tookMs.length);
    return tookMs.length === commands.length;
  });
  return { replies: sent.flat(), tookMs };
}

test('a command does not wait for the earlier frame of its connection', async (t) => {
  const stage = await stageInDatabase16();
  const roundTripMs = 40;
  for (const [one, other] of [
    ['n1', 'n2'],
    ['n2', 'n1'],
  ])
    stage.world.network.link(one, other).detour(roundTripMs / 2);
  const commands = Array.from({ length: 100 }, (_, at): Words => (at % 2 === 0 ? ['INCR', 'n'] : ['GET', 'n']));

  const { replies, tookMs } = await sendInTurn(stage, commands, 3);

  t.deepEqual(
    replies,
    commands.map((_, at) => (at % 2 === 0 ? `:${at / 2 + 1}\r\n` : bulk(`${(at + 1) / 2}`))),
  );
  const longestMs = Math.max(...tookMs.slice(50));
  t.true(longestMs < 1.5 * roundTripMs, `${longestMs} ms`);
});

test('frames that overlap keep their order when the proposer ends one early, or dies', async (t) => {
  const slow = "for n = 1, tonumber(ARGV[1]) do end return redis.call('incr', 'n')";
  const commands = Array.from({ length: 60 }, (_, at): Words => {
    if (at % 2 === 1) return ['GET', 'n'];
    return at % 14 === 12 ? ['EVAL', slow, '0', at === 26 ? '3e6' : '2e5'] : ['INCR', 'n'];
  });
  for (const crashMs of [15, 30, 45, 60, 75, 5000]) {
    const stage = await stageInDatabase16();
    for (const node of NODES) stage.world.disk(node).behaviour.syncMsMax = 20;
    stage.world.at(stage.world.nowMs + crashMs, () => stage.cluster.crash('n1'));

    const { replies } = await sendInTurn(stage, commands, 2.5);

    t.deepEqual(
      replies,
      commands.map((_, at) => (at % 2 === 0 ? `:${at / 2 + 1}\r\n` : bulk(`${(at + 1) / 2}`))),
      `after ${crashMs} ms`,
    );
  }
});
