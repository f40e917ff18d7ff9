import { setTimeout } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { TcpTransport } from '../../../../src/platform/network/tcp-transport.js';
import { RealNode, type RealNodeOptions } from '../../../harness/support/real-node.js';
import { type EntryPoint, httpEntryPoint, portEntryPoint } from '../../support/entry-points.js';
import { clientAt, nativeClientAt, startCluster } from '../../support/node-client.js';

async function started(t: ExecutionContext, options: RealNodeOptions = {}) {
  const node = await RealNode.start({}, new TcpTransport(), options);
  t.teardown(() => node.stop());
  return { node, ask: lines(await portEntryPoint(t, node)) };
}

/** Runs commands that are separated by commas, and returns the last reply. */
function lines(entryPoint: EntryPoint) {
  return async (text: string): Promise<unknown> => {
    let reply: unknown;
    for (const line of text.split(', ')) reply = await entryPoint(line.split(' '));
    return reply;
  };
}

/** The fields of INFO, or of a line of CLIENT LIST. */
function fieldsOf(text: unknown, pattern = /^(\w+):(.*)\r$/gm): Record<string, string> {
  return Object.fromEntries([...`${text}`.matchAll(pattern)].map(([, name, value]) => [name, value]));
}
const CLIENT_FIELD = /([\w-]+)=(\S*)/g;

const pairs = (prefix: string, count: number): string =>
  Array.from({ length: count }, (_, at) => `${prefix}${at} v`).join(' ');

test('INFO and CONFIG GET report the effective limits and eviction policy', async (t) => {
  const plain = await started(t);
  t.like(fieldsOf(await plain.ask('INFO memory')), { maxmemory: '0', maxmemory_policy: 'noeviction' });
  const { node, ask } = await started(t, { storage: { memoryBytesMax: 2 ** 27, entriesMax: 100, eviction: 'lru' } });
  t.like(fieldsOf(await ask('INFO')), {
    maxmemory: '134217728',
    maxmemory_human: '128.00M',
    maxmemory_policy: 'allkeys-lru',
    maxclients: '5000',
    tcp_port: `${node.redisPort}`,
    evicted_keys: '0',
  });
  t.deepEqual(await ask('CONFIG GET MAXMEM* proto-max-bulk-len appendonly'), [
    ...['maxmemory', '134217728', 'maxmemory-policy', 'allkeys-lru'],
    ...['proto-max-bulk-len', '1048576', 'appendonly', 'no'],
  ]);
  t.deepEqual(
    await lines(await httpEntryPoint(t, node))('CONFIG GET maxmem* appendonly'),
    [],
    'a manager does not know them',
  );
  await ask(`MSET ${pairs('k', 105)}`);
  while ((node.node.store?.keys ?? 0) > 100) await setTimeout(10);
  t.is(fieldsOf(await ask('INFO stats')).evicted_keys, '5');
});

test('INFO counts read hits and misses on the fast and slow paths', async (t) => {
  const { ask } = await started(t);
  await ask('SET a 1, GET a, GET b, MGET a b b, STRLEN a, EXISTS a b, DEL b, INCRBYFLOAT a 1');
  t.like(fieldsOf(await ask('INFO stats')), { keyspace_hits: '4', keyspace_misses: '4' });
});

test('INFO and DBSIZE count the values of each database, and no deleted or expired keys or counters', async (t) => {
  const [node] = await startCluster(t, 3);
  const ask = lines(await portEntryPoint(t, node));
  await (await nativeClientAt(t, node)).counter('counter').add(1n);
  await ask('MSET a 1 b 1 gone 1, DEL gone, SET b 1 EX 100, INCR serial, EXPIRE serial 300, SETNX c 1, GETDEL c');
  await ask('SET brief 1 PX 1, SELECT 15, SET a 1, SELECT 2, SET brief 1 PX 1');
  while ((await ask('EXISTS brief')) === 1) await setTimeout(1);
  const { db0, ...others } = fieldsOf(await ask('INFO keyspace'));
  t.regex(db0, /^keys=3,expires=2,avg_ttl=(19\d{4}|20000\d)$/);
  t.deepEqual(others, { db15: 'keys=1,expires=0,avg_ttl=0' });
  t.deepEqual([await ask('DBSIZE'), await ask('SELECT 15, DBSIZE'), await ask('SELECT 0, DBSIZE')], [0, 1, 3]);
});

test('DBSIZE stays accurate when there are too many keys to count with a scan', async (t) => {
  const { node, ask } = await started(t);
  const overHttp = lines(await httpEntryPoint(t, node));
  const client = await clientAt(t, node.redisPort);
  await client.send(Array.from({ length: 11_000 }, (_, at) => ['SET', `brief${at}`, 'v', 'PX', '1']));
  while ((await ask('EXISTS brief10999')) === 1) await setTimeout(1);
  await ask(`MSET ${pairs('k', 10_500)}, SELECT 1, MSET ${pairs('k', 3)}`);
  t.is(await ask('DBSIZE'), 3);
  t.is(await ask('SELECT 0, DBSIZE'), 10_500);
  t.is(await overHttp('DBSIZE'), 10_500);
});

test('CLIENT INFO has the fields that clients parse, and CLIENT LIST applies its filters', async (t) => {
  const { node, ask } = await started(t);
  const [subscriber, queuing] = [lines(await portEntryPoint(t, node)), lines(await portEntryPoint(t, node))];
  const ids = [await ask('CLIENT ID'), await subscriber('CLIENT ID'), await queuing('CLIENT ID')].map(String);
  await subscriber('GET a, PSUBSCRIBE __keyspace@0__:*');
  await queuing('SELECT 4, MULTI, GET a, GET b');
  const own = fieldsOf(await ask('CLIENT SETNAME me, CLIENT INFO'), CLIENT_FIELD);
  t.like(own, { id: ids[0], name: 'me', flags: 'N', multi: '-1', user: 'app', cmd: 'client' });
  for (const name of [
    'age',
    'idle',
    'db',
    'sub',
    'psub',
    'qbuf',
    'qbuf-free',
    'obl',
    'argv-mem',
    'oll',
    'omem',
    'tot-mem',
  ]) {
    t.regex(own[name], /^\d+$/, name);
  }
  const list = async (filter: string) =>
    (`${await ask(`CLIENT LIST${filter}`)}`.match(/^id=.*/gm) ?? []).map((line) => fieldsOf(line, CLIENT_FIELD));
  t.like(await list(''), [
    { flags: 'N' },
    { flags: 'P', psub: '1', sub: '0' },
    { flags: 'x', multi: '2', db: '4', cmd: 'get' },
  ]);
  for (const [filter, listed] of [
    ['TYPE normal', [ids[0], ids[2]]],
    ['TYPE PubSub', [ids[1]]],
    ['TYPE replica', []],
    [`ID ${ids[2]} 999`, [ids[2]]],
  ] as const) {
    t.deepEqual(
      (await list(` ${filter}`)).map(({ id }) => id),
      [...listed],
      filter,
    );
  }
  t.is(await ask('CLIENT LIST TYPE other'), "-ERR Unknown client type 'other'");
  t.is(await ask('CLIENT LIST ID x'), '-ERR Invalid client ID');
  t.is(await ask('CLIENT LIST ID'), '-ERR syntax error');
});

test('COMMAND LIST applies its filters', async (t) => {
  const { ask } = await started(t);
  t.deepEqual(await ask('COMMAND LIST FILTERBY PATTERN FLUSH*'), ['flushdb', 'flushall']);
  t.deepEqual(await ask('COMMAND LIST FILTERBY ACLCAT transaction'), ['multi', 'exec', 'discard', 'watch', 'unwatch']);
  t.deepEqual(
    await ask('COMMAND LIST FILTERBY ACLCAT hash'),
    ((await ask('COMMAND LIST FILTERBY PATTERN h*')) as string[]).filter((name) => name !== 'hello'),
  );
  t.deepEqual(await ask('COMMAND LIST FILTERBY ACLCAT stream'), await ask('COMMAND LIST FILTERBY PATTERN x*'));
  t.deepEqual(await ask('COMMAND LIST FILTERBY ACLCAT hyperloglog'), ['pfadd', 'pfcount', 'pfmerge']);
  t.deepEqual(await ask('COMMAND LIST FILTERBY MODULE json'), []);
  t.is(await ask('COMMAND LIST FILTERBY COLOUR red'), '-ERR syntax error');
});
