import { textBytes } from '@memdb/protocol';
import test from 'ava';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import { LIBRARIES_KEY } from '../../src/model/libraries-key.js';
import { Rights } from '../../src/model/rights.js';
import type { Database } from '../../src/redis/commands/core/command-context.js';
import { Libraries, NO_LIBRARIES } from '../../src/redis/commands/functions/libraries.js';
import { StoredLibraries } from '../../src/redis/commands/functions/stored-libraries.js';
import { RealNode, until } from '../harness/support/real-node.js';
import { type Kind, nativeClientOf, redisClientOf } from '../harness/support/restricted-keys.js';
import { httpEntryPoint } from './support/entry-points.js';
import { REFUSAL, run, start } from './support/rights-matrix.js';

const library = (step: number): string => `#!lua name=counting
  local calls = 0
  redis.register_function('add', function(keys) calls = calls + 1 return redis.call('incrby', keys[1], calls * ${step}) end)
  redis.register_function('spin', function(keys) redis.call('del', keys[1]) while true do end end)`;
const load = (step: number): string[] => ['function', 'load', 'replace', library(step)];

test('functions keep their place in a pipeline and a transaction, and run with the rights of their caller', async (t) => {
  const { node } = await start(t);
  for (const database of [0, 16]) {
    const [full, shop] = [
      await redisClientOf(t, node, 'full', database),
      await redisClientOf(t, node, 'shop', database),
    ];
    const add = 'fcall ADD 1 shop:n';
    const replies = await run(full, load(1), add, add, 'get shop:n', load(10), add);
    t.deepEqual(replies, ['counting', 1, 2, '2', 'counting', 12]);
    t.deepEqual((await run(shop, 'multi', add, 'fcall none 0', add, 'exec'))[4], [22, '-ERR Function not found', 32]);
    t.regex(`${await run(full, 'multi', load(5), add, 'exec')}`, /send FUNCTION before MULTI$/);
    t.regex(`${await run(shop, 'fcall add 1 catalog:n')}`, REFUSAL);
    t.regex(`${await run(shop, ['eval', library(10), '0'])}`, /Unknown lua shebang option/);
  }
});

test('no scan, count or flush meets the libraries, and no restricted key can overwrite them', async (t) => {
  const { node } = await start(t);
  const full = await redisClientOf(t, node, 'full', 0);
  t.deepEqual(await run(full, load(1), 'keys *', 'dbsize', 'flushall'), ['counting', [], 0, '+OK']);
  t.notRegex(`${await run(full, 'info keyspace')}`, /db0/);
  t.is(node.node.store?.stats().keys, 0);
  t.true((await (await nativeClientOf(t, node, 'full')).keysBytes().next()).done);
  t.deepEqual(await run(await redisClientOf(t, node, 'tenant', 1), 'fcall add 1 n'), [1]);
  t.false(new Rights('all of database 0', { databases: [0] }).allowsKey('write', textBytes(LIBRARIES_KEY)));
  t.false(Rights.ofViewer('viewer').allowsKey('read', textBytes(LIBRARIES_KEY)));
});

test('libraries are loaded, dumped, restored and called over HTTP', async (t) => {
  const node = await RealNode.start({ requestTimeoutMs: 60_000 });
  t.teardown(() => node.stop());
  await until(() => node.node.replication?.sets.format === FORMAT_HIGHEST);
  const [one, other] = [await httpEntryPoint(t, node), await httpEntryPoint(t, node, Date.now, 16)];
  t.is(await one(load(3)), 'counting');
  const payload = `${await other(['function', 'dump'])}`;
  t.is(await one(['function', 'delete', 'counting']), '+OK');
  t.is(await other(['fcall', 'add', '1', 'n']), '-ERR Function not found');
  t.is(await one(['function', 'restore', payload]), '+OK');
  for (const ask of [one, other]) t.is(await ask(['fcall', 'add', '1', 'n']), 3);
});

test('FUNCTION KILL ends a function without effect, if the key may', async (t) => {
  const { node } = await start(t);
  const connect = (kind: Kind) => redisClientOf(t, node, kind, 16);
  const [full, caller, same, other] = await Promise.all([
    connect('full'),
    connect('shop'),
    connect('shop'),
    connect('writer'),
  ]);
  await run(full, load(1), 'set shop:n 1');
  const spinning = run(caller, 'fcall spin 1 shop:n');
  while (!`${await run(full, 'function stats')}`.includes('name,spin,command,fcall,spin,1,shop:n,'));
  t.regex(`${await run(other, 'function kill')}`, /^-NOTBUSY/);
  t.regex(`${await run(full, 'script kill')}`, /^-NOTBUSY/);
  t.deepEqual(await run(same, 'function kill', 'get shop:n'), ['+OK', '1']);
  t.deepEqual(await spinning, ['-ERR Script killed by user with FUNCTION KILL, and nothing was changed']);
});

test('connections that find the libraries changed fetch their code once for all', async (t) => {
  const code = '#!lua name=l';
  const { version } = new Libraries([{ name: 'l', code, functions: [] }]);
  const sent: string[] = [];
  const database: Pick<Database, 'execute' | 'pause'> = {
    pause: () => new Promise(() => {}),
    execute: async (_key, [[name]]) => {
      sent.push(name);
      return {
        replies: [name === 'hget' ? Buffer.from(version) : [Buffer.from('l'), Buffer.from(`[]\n${code}`)]],
        messages: [],
      };
    },
  };
  const cache = { libraries: NO_LIBRARIES };
  const read = await Promise.all([1, 2, 3].map(() => new StoredLibraries(database, cache).read()));
  t.true(read.every((libraries) => libraries.version === version));
  t.deepEqual(sent, ['hget', 'hget', 'hget', 'hgetall']);
});
