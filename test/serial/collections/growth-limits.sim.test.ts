import test from 'ava';
import { DRAINING_COMMANDS } from '../../../src/redis/commands/core/draining-commands.js';
import { findSentCommand } from '../../../src/redis/commands/table.js';
import { GrowthLimits } from '../../../src/serial/collections/growth-limits.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

const reserve = (bytes: number, first = '') => [
  'EVAL',
  `${first} return redis.call('hset', 'reserved', redis.call('lpop', 'jobs'), string.rep('x', ${bytes}))`,
  '0',
];

async function fullDatabase(settings: Record<string, string>, fillBytes: number): Promise<RedisStage> {
  const stage = new RedisStage({ nodes: 1, hasUsualFuel: true });
  const jobs = Array.from({ length: 30 }, (_, at) => `job${at}`);
  await stage.call(
    'n1',
    ['SELECT', '16'],
    ['RPUSH', 'jobs', ...jobs],
    ['MSET', 'lock1', 'me', 'lock2', 'me'],
    ['SADD', 's', 'm', 'n'],
    ['HSET', 'h', 'f', '1'],
  );
  await stage.call('n1', ['SET', 'fill', 'x'.repeat(fillBytes)]);
  const node = stage.cluster.node('n1');
  for (const [name, value] of Object.entries(settings)) {
    node.reconfigurer?.submit({ kind: 'set', name: `database.16.${name}`, value }, false);
    await stage.until(() => node.topology?.settings.some((setting) => setting.name.endsWith(name)) === true);
  }
  return stage;
}

for (const [what, settings, fillBytes] of [
  ['at its limit', {}, 102_400],
  ['far above a lowered limit', {}, 250_000],
  ['that has nothing to evict', { eviction: 'volatile-lru' }, 102_400],
] as const)
  test(`a database ${what} takes what drains it, up to 64 KiB more`, async (t) => {
    const stage = await fullDatabase({ max_memory: '100KiB', ...settings }, fillBytes);
    const call = async (words: string[]) => `${await stage.call('n1', words)}`;
    t.regex(await call(['RPUSH', 'jobs', 'another']), /^-OOM/);
    t.regex(await call(reserve(100, "redis.call('incr', 'id')")), /^-OOM/);
    t.is(await call(reserve(100, 'for n = 1, 5e6 do end')), ':1\r\n');
    for (const line of ['SMOVE s done m', 'RENAME s garbage', 'LMOVE jobs active LEFT LEFT'])
      t.notRegex(await call(line.split(' ')), /^-/, line);
    const replies = await stage.call('n1', ...Array.from({ length: 10 }, () => reserve(10_000)));
    t.is(replies.map((reply) => reply?.[0]).join(''), '::::::----');
    t.regex(await call(reserve(10_000)), /^-OOM/);
    t.notRegex(await call('HEXPIRE h 600 FIELDS 1 f'.split(' ')), /^-/);
  });

test('each command that drains is a write of the table', (t) => {
  t.deepEqual(
    [...DRAINING_COMMANDS].filter((name) => findSentCommand(name)?.isWrite !== true),
    [],
  );
});

test('a script drains if it begins with a conditional deletion', async (t) => {
  const stage = await fullDatabase({ max_memory: '100KiB' }, 102_400);
  t.is(`${await stage.call('n1', reserve(100, "redis.call('delifeq', 'lock1', 'me')"))}`, ':1\r\n');
  t.is(`${await stage.call('n1', reserve(100, "redis.call('delex', 'lock2')"))}`, ':1\r\n');
});

/** Returns a function that gives the bytes by which a write has grown a node that stays full. */
function fullNode(): (bytes: number, isDraining: boolean) => number {
  const parts = [{ wouldExceedMemoryLimit: () => true }, { evictorOf: () => undefined }];
  const limits = new GrowthLimits(...(parts as unknown as ConstructorParameters<typeof GrowthLimits>));
  return (bytes, isDraining) => (limits.refusalOf(bytes, false, { isDraining }, 0, undefined) ? 0 : bytes);
}

test('a full node grows by its excess only, although producers use what workers free', (t) => {
  const write = fullNode();
  let grown = 0;
  for (let job = 0; job < 5000; job++) grown += write(1024, true) + write(-1024, true) + write(1024, false);
  t.is(grown, 1024 * 1024);
});

test('a worker that frees what it has reserved never runs out of excess', (t) => {
  const write = fullNode();
  let grown = 0;
  for (let job = 0; job < 5000; job++) grown += write(10_000, true) + write(-10_000, true);
  t.is(grown, 0);
});
