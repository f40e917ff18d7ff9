import type { Redis } from 'ioredis';

export const LIBRARY = "#!lua name=sums\nredis.register_function('one', function() return 1 end)";
const numbers = (count: number, words: (at: number) => (string | number)[] = (at) => [at]): (string | number)[] =>
  Array.from({ length: count }, (_, at) => words(at)).flat();

export async function hasCommand(redis: Redis, name: string): Promise<boolean> {
  return ((await redis.call('command', 'info', name)) as unknown[])[0] !== null;
}

/** Fills a Redis with keys of every type and encoding that it has, with consumer groups, and with a library. */
export async function fillWithEveryType(redis: Redis): Promise<void> {
  const integers = [0, 127, 128, -4096, 4096, -32_769, 8_388_608, -2_147_483_649, '-9223372036854775808', '007'];
  const lengths = [63, 64, 126, 4095, 4096, 16_378, 16_379, 20_000].map((length) => 'x'.repeat(length));
  const commands: (string | number | Buffer)[][] = [
    ...integers.map((number) => ['set', `integer ${number}`, number]),
    ['set', Buffer.of(0, 255), Buffer.of(254), 'px', 3_600_000],
    ['set', 'compressed', 'ab'.repeat(40_000)],
    ['rpush', 'list', ...integers, ...lengths],
    ['rpush', 'long list', ...numbers(4100)],
    ['pexpireat', 'long list', 4_102_444_800_000],
    ...[1, 2 ** 20, 2 ** 40].map((step) => ['sadd', `intset ${step}`, -step, step]),
    ['sadd', 'set', '', 'ä'],
    ['sadd', 'long set', ...numbers(2100, (at) => [`m${at}`])],
    ['zadd', 'zset', '-inf', 'a', 0.1, 'b', 1e300, 'c', 7, 'd'],
    ['zadd', 'long zset', 'inf', 'top', ...numbers(2100, (at) => [at / 7, `m${at}`])],
    ['hset', 'hash', 'a', 1, 'b', '', 'c', 3],
    ['hset', 'long hash', ...numbers(4200)],
    ...numbers(2100).map((at) => [
      'xadd',
      'stream',
      `${1 + (Number(at) >> 2)}-${Number(at) & 3}`,
      ...(at === 7 ? ['other', 1] : []),
      'n',
      at,
    ]),
    ...lengths.filter(({ length }) => length !== 16_378).map((value) => ['xadd', 'stream', '*', 'n', value]),
    ['xdel', 'stream', '9-0'],
    ['xgroup', 'create', 'stream', 'readers', 0],
    ['xreadgroup', 'group', 'readers', 'first', 'count', 3, 'streams', 'stream', '>'],
    ['xreadgroup', 'group', 'readers', 'second', 'count', 2, 'streams', 'stream', '>'],
    ['xack', 'stream', 'readers', '1-1'],
    ['xgroup', 'create', 'empty stream', 'waiting', '$', 'mkstream'],
  ];
  if (await hasCommand(redis, 'function')) commands.push(['function', 'load', LIBRARY]);
  if (await hasCommand(redis, 'hpexpireat')) {
    commands.push(
      ['hpexpireat', 'hash', 4_102_444_800_000, 'fields', 1, 'a'],
      ['hexpire', 'hash', 3600, 'fields', 1, 'c'],
    );
    commands.push(['hexpire', 'long hash', 3600, 'fields', 2, 0, 4198], ['hexpire', 'long hash', 7200, 'fields', 1, 2]);
  }
  await Promise.all(commands.map(([name, ...given]) => redis.call(`${name}`, ...given)));
}
