import test from 'ava';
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

test('a script that the proposer lacks, a long step and long replies keep their places in a pipeline', async (t) => {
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

test('WATCH notices a write that travels in its frame', async (t) => {
  const stage = await stageInDatabase16();
  const other = stage.connect('n2');
  // A pipeline that arrives in pieces travels in several frames.
  Object.assign(stage.world.network.behaviour, { splitChance: 0, retainChance: 0 });
  await stage.call(other, ['SELECT', '16']);
  for (let round = 0; round < 20; round++) {
    const watched = stage.send('n2', [
      ['SET', 'k', 'own'],
      ['WATCH', 'k'],
    ]);
    const written = stage.send(other, [['SET', 'k', 'other']]);
    await stage.until(() => watched.length + written.length === 3);
    const [, , executed] = await stage.call('n2', ['MULTI'], ['GET', 'k'], ['EXEC']);
    t.true(executed === '*-1\r\n' || executed === `*1\r\n${bulk('own')}`, executed);
  }
});

test('in a full database only the steps that would grow it are refused', async (t) => {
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

test('the steps of a frame count once, and keep their replies, when the proposer dies at any moment', async (t) => {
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
