import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { fillWithEveryType, LIBRARY } from './every-type.js';
import { freePorts } from './free-ports.js';
import { type Program, temporaryDirectory } from './memdb-process.js';
import {
  eventually,
  lacksRedis,
  managedUrl,
  SOURCE_WORDS,
  startFollower,
  startLink,
  stopFollower,
  untilInStep,
} from './moving.js';
import { linesOf, startNode } from './node-with-cli.js';
import { startRedis } from './redis-process.js';

async function sides(t: ExecutionContext, ...words: string[]) {
  const port = await freePorts(t, 2);
  const [redis, { node, run }, link] = await Promise.all([
    startRedis(t, port, [...SOURCE_WORDS, ...words]),
    startNode(t),
    startLink(t, port),
  ]);
  const follow = async (url: string, ...more: string[]) => {
    const follower = startFollower(t, node.url, url, more);
    await untilInStep(follower);
    return follower;
  };
  const finish = async (follower: Program, ...more: string[]) => {
    const { code, stderr } = await stopFollower(follower);
    t.is(code, 0, stderr);
    t.regex((await run(['compare', '--with', link.url, '--timeout', '60s', ...more])).stdout, /^\d+ .*no difference/);
  };
  return { port, redis, node, run, link, follow, finish };
}

test.serial('neither WAIT nor FAILOVER counts the import, and SHUTDOWN does not wait for it', async (t) => {
  if (lacksRedis(t)) return;
  const { redis, run, link, follow } = await sides(t, '--shutdown-timeout', '3600');
  const follower = await follow(link.url);
  t.regex(follower.stderr, /min-replicas-to-write/);
  await redis.set('a', '1');
  await eventually(async () => (await run(['get', 'a'])).code === 0);
  t.is(await redis.wait(1, 500), 0);
  await redis.call('failover', 'timeout', 500);
  t.is(await redis.set('a', '2'), 'OK');
  redis.shutdown('NOSAVE').catch(() => {});
  await follower.printed(/behind.*no link to the source/);
});

for (const words of [[], ['--no-psync']])
  test.serial(`a flush is followed, and a source that has lost its keys stops the import ${words}`, async (t) => {
    if (lacksRedis(t)) return;
    const { redis, run, link, follow } = await sides(t, '--notify-keyspace-events', 'KA');
    await redis.set('flushed', '1');
    const follower = await follow(link.url, ...words, '--mirror', '--yes');
    await redis.multi().flushall().mset('a', 1, 'b', 2, 'c', 3).exec();
    await eventually(
      async () =>
        linesOf((await run(['keys'])).stdout)
          .sort()
          .join() === 'a,b,c',
    );
    link.cut();
    await redis.pipeline().flushall().set('a', 'new').call('debug', 'change-repl-id').exec();
    link.mend();
    const { code, stderr } = await follower.ended;
    t.is(code, 1);
    t.regex(stderr, /lacks 2 of 3 sampled keys.*last copy.*--mirror/);
    t.is((await run(['get', 'a'])).stdout.trim(), '1');
  });

test.serial(
  'a source that forbids PSYNC and CONFIG is followed, also across a broken link and in what it does not announce',
  async (t) => {
    if (lacksRedis(t)) return;
    const { redis, run, link, follow, finish } = await sides(t, '--notify-keyspace-events', 'KEAm');
    await fillWithEveryType(redis);
    await redis
      .pipeline()
      .set('gone', 1)
      .xadd('jobs:new', '1-1', 'f', 'v')
      .xgroup('CREATE', 'jobs:new', 'g', 0)
      .xgroup('CREATECONSUMER', 'jobs:new', 'g', 'c')
      .exec();
    const chosen = ['--atomic', '--all-databases'];
    const follower = await follow(await managedUrl(redis, link.url), ...chosen);
    t.regex(follower.stderr, /notify-keyspace-events.*one by one/s);
    link.cut();
    await redis.del('gone');
    link.mend();
    await follower.printed(/may have been missed.*in step/s);
    await redis.pipeline().set('moved', 1).move('moved', 3).exec();
    await eventually(async () => (await run(['redis', 'exists', 'moved', '--database', '19'])).stdout === '1\n');
    await redis.xreadgroup('GROUP', 'g', 'c', 'STREAMS', 'jobs:new', '>');
    await redis.call('function', 'load', 'replace', LIBRARY.replace('return 1', 'return 2'));
    await finish(follower, ...chosen);
    t.notRegex(follower.stderr, /once more/);
  },
);

test.serial(
  'the import names the setting that it needs, and misses no write of a source that announces only some',
  async (t) => {
    if (lacksRedis(t)) return;
    const { redis, node, link, follow, finish } = await sides(t);
    const advice = /Add the letters EA to its setting notify-keyspace-events/;
    t.regex((await startFollower(t, node.url, link.url, ['--no-psync']).ended).stderr, advice);
    const url = await managedUrl(redis, link.url);
    const unaware = await follow(url);
    await redis.set('a', '1');
    t.regex((await unaware.ended).stderr, advice);
    t.deepEqual(await redis.config('GET', 'notify-keyspace-events'), ['notify-keyspace-events', '']);
    await redis.config('SET', 'notify-keyspace-events', 'E$');
    const follower = await follow(url);
    await redis.multi().set('a', '2').sadd('unannounced', 'x').exec();
    await follower.printed(/has run SADD without a notification/);
    await finish(follower);
  },
);

test.serial('the import goes on following a source that changes to the other kind of channel', async (t) => {
  if (lacksRedis(t)) return;
  const { redis, run, link, follow, finish } = await sides(t, '--notify-keyspace-events', 'KA');
  const follower = await follow(link.url, '--no-psync');
  for (const setting of ['KA', 'EA']) {
    await redis.config('SET', 'notify-keyspace-events', setting);
    await redis.set(setting, '1');
    await eventually(async () => (await run(['redis', 'exists', setting])).stdout === '1\n');
  }
  await finish(follower);
});

test.serial('small writes fetch no whole key', async (t) => {
  if (lacksRedis(t)) return;
  const { redis, link, follow, finish } = await sides(t);
  const many = Array.from({ length: 3000 }, (_, at) => at);
  await redis
    .pipeline()
    .rpush('waiting', ...many)
    .sadd('open', ...many)
    .exec();
  const hasRedis8 = ((await redis.call('command', 'info', 'xackdel')) as unknown[])[0] !== null;
  if (hasRedis8) await redis.call('vadd', 'vectors', 'values', 1, 1, 'a');
  const follower = await follow(link.url, '--skip-other-types');
  await redis
    .pipeline()
    .rpoplpush('waiting', 'active')
    .lmove('waiting', 'active', 'LEFT', 'RIGHT')
    .smove('open', 'done', 7)
    .exec();
  for (const policy of hasRedis8 ? ['keepref', 'delref', 'acked'] : []) {
    const ids = [1, 2, 3, 4, 5, 6, 7, 8];
    for (const id of ids) await redis.xadd(policy, `${id}-0`, 'f', 'v');
    for (const [group, count] of [
      ['g', 6],
      ['h', 4],
    ] as const)
      await redis
        .pipeline()
        .xgroup('CREATE', policy, group, 0)
        .xreadgroup('GROUP', group, 'c', 'COUNT', count, 'STREAMS', policy, '>')
        .exec();
    await redis.pipeline().xack(policy, 'h', 1, 2).xack(policy, 'g', 2).exec();
    await redis.call('xackdel', policy, 'g', policy, 'ids', 4, 1, 3, 5, 7);
    await redis.call('xdelex', policy, 'ids', 4, 2, 4, 6, 8, policy);
    await redis.pipeline().call('vadd', 'vectors', 'values', 1, 2, policy).expire('vectors', 600).exec();
  }
  await stopFollower(follower);
  t.notRegex(await redis.info('commandstats'), /cmdstat_dump/);
  await finish(follower, '--skip-other-types');
});

test.serial('--mirror removes nothing without a source, and one database can be chosen from a dump', async (t) => {
  if (lacksRedis(t)) return;
  const directory = temporaryDirectory(t);
  const { redis, run } = await sides(t, '--dir', directory);
  await run(['set', 'kept', '1']);
  await redis.pipeline().set('zero', 0).select(2).set('two', 2).save().exec();
  const [dump, empty] = ['dump.rdb', 'empty'].map((name) => join(directory, name));
  writeFileSync(empty, '\n');
  t.regex((await run(['import', empty, '--mirror', '--yes'])).stderr, /has no entry, so nothing is removed/);
  t.regex(
    (await run(['import', dump, '--from-database', '1', '--database', '0', '--mirror', '--yes'])).stderr,
    /may be 0, 2/,
  );
  t.is((await run(['import', dump, '--from-database', '2', '--database', '0'])).code, 0);
  t.deepEqual(linesOf((await run(['keys'])).stdout).sort(), ['kept', 'two']);
});

test.serial('an export for any Valkey 9 leaves out a stream on which one of them would crash', async (t) => {
  const { run } = await startNode(t);
  await run(['redis', 'xadd', 's', '1-1', 'f', 'y'.repeat(16_378)]);
  const [any, older, newer] = await Promise.all(
    ['9', '9.0', '9.1'].map((version) => run(['export', '--format', 'rdb', '--for', `valkey-${version}`])),
  );
  t.regex(any.stderr, /left out.*--for valkey-9.0 or --for valkey-9.1/);
  t.deepEqual([any.code, any.stdout.includes('yyy'), older.code, newer.code], [1, false, 0, 0]);
  t.true(older.stdout.includes('yyy\0'));
  t.true(newer.stdout.includes('yyy\x7f'));
});
