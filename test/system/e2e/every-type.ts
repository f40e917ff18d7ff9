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

/** All that a server has, without the times that depend on when it is asked. */
export async function contentsOf(redis: Redis): Promise<unknown> {
  const contents: Record<string, unknown> = { libraries: await redis.call('function', 'list', 'withcode') };
  const hasExpiries = await hasCommand(redis, 'hpexpiretime');
  const inMinutes = (ms: unknown): number =>
    Number(ms) > 4e12 || Number(ms) < 0 ? Number(ms) : Math.round((Number(ms) - Date.now()) / 600_000);
  for (const key of await redis.keysBuffer('*')) {
    const type = await redis.type(key);
    const facts: unknown[] = [inMinutes(await redis.pexpiretime(key))];
    if (type === 'hash') {
      const fields = Object.entries(await redis.hgetall(key)).sort();
      const times = hasExpiries
        ? await redis.call('hpexpiretime', key, 'fields', fields.length, ...fields.map(([name]) => name))
        : [];
      facts.push(fields, (times as unknown[]).map(inMinutes));
    } else if (type === 'stream') {
      const groups = (await redis.xinfo('GROUPS', key)) as string[][];
      const pending = await Promise.all(groups.map(([, name]) => redis.xpending(key, name, '-', '+', 100)));
      const info = (await redis.xinfo('STREAM', key)) as unknown[];
      const state = ['last-generated-id', 'max-deleted-entry-id', 'entries-added'].map(
        (name) => info[info.indexOf(name) + 1],
      );
      const owners = (pending.flat() as unknown[][]).map((row) => row.toSpliced(2, 1));
      facts.push(await redis.xrange(key, '-', '+'), groups.length === 0 ? state[0] : state, groups, owners);
    } else facts.push(await redis.call('debug', 'digest-value', key));
    contents[key.toString('latin1')] = facts;
  }
  return contents;
}

/** The value of `memdb export --for` that keeps all that this server can hold. */
export async function newestReaderOf(redis: Redis): Promise<string> {
  if (!(await hasCommand(redis, 'hpexpireat'))) return 'redis-7.0';
  return /valkey_version/.test(await redis.info()) ? 'valkey-9' : 'redis-7.4';
}
