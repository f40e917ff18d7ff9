import { startManager } from '@memdb/clustermanager';
import test from 'ava';
import { OwnProcess } from '../../src/platform/process/own-process.js';
import { JsonTelemetry } from '../../src/platform/telemetry/json-telemetry.js';
import { managerApp, TOKEN } from '../harness/support/manager-app.js';
import { RealNode, until } from '../harness/support/real-node.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { type Connection, connectionAt } from '../redis/support/connection.js';
import { type Document, ManagerApi } from '../system/e2e/manager-api.js';
import { ProgramTeardown } from '../system/e2e/teardown.js';

const teardown = new ProgramTeardown();
const { context, audit } = managerApp({});
let node: RealNode;
let api: ManagerApi;
let redis: Connection;

test.before(async () => {
  const process = new OwnProcess('1.2.3', new JsonTelemetry({ level: 'error', format: 'json' }), () => {});
  node = await RealNode.start({}, undefined, { process });
  teardown.teardown(() => node.stop());
  const access = { seeds: [node.node.address], adminKeys: [TEST_KEYS.admin], clientKeys: [TEST_KEYS.client] };
  const manager = await startManager({ ...context.options, ...access });
  teardown.teardown(() => manager.close());
  await manager.connected;
  api = new ManagerApi(`http://127.0.0.1:${manager.address.port}`, TOKEN);
  redis = await connectionAt(teardown, node);
});
test.after.always(() => teardown.end());

const times = (count: number, line: (at: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => line(at));
const bodyOf = async (method: string, path: string, body?: object): Promise<Document> =>
  (await api.call(method, path, body)).body;

/** The answers to a request and to its repeats with each cursor. */
async function pagesOf(method: string, path: string): Promise<Document[]> {
  const pages = [await bodyOf(method, path)];
  while (typeof pages.at(-1).cursor === 'string')
    pages.push(await bodyOf(method, `${path}&cursor=${pages.at(-1).cursor}`));
  return pages;
}

for (const database of [0, 3, 16]) {
  const select = `SELECT ${database}`;
  const query = `?database=${database}`;

  test.serial(`database ${database}: keys are listed in pages, and a prefix is counted and deleted`, async (t) => {
    await redis.ask(select, ...times(230, (at) => `SET a*:${at} x`), 'SET ab:1 four PX 9999999', 'RPUSH a*:list 1 2');
    await redis.ask(`SELECT ${database + 1}`, 'SET a*:1 elsewhere', select);
    const serialKeys = Number(node.node.store?.serial.keys);
    const pages = await pagesOf('GET', `/keys${query}&prefix=a*`);
    const keys = pages.flatMap((page) => page.keys);
    t.deepEqual([keys.length, new Set(keys.map(({ key }) => key)).size], [231, 231]);
    t.true(pages.every((page) => page.keys.length <= 100));
    // The number falls when the deletions of an earlier test are purged. The listing has 230 plain keys.
    t.true(Number(node.node.store?.serial.keys) <= serialKeys, 'looking at a key does not make it serial');
    const bytes = await redis.ask('MEMORY USAGE a*:list');
    const list = { database, key: 'a*:list', type: 'list', bytes, elements: 2, expiresAt: null };
    t.deepEqual(
      keys.find(({ type }) => type === 'list'),
      list,
    );
    const expiresAt = new Date(Number(await redis.ask('PEXPIRETIME ab:1'))).toISOString();
    t.deepEqual((await bodyOf('GET', `/keys${query}&prefix=ab`)).keys, [
      { database, key: 'ab:1', type: 'string', bytes: 4, expiresAt },
    ]);

    await redis.ask('SET t#:acme-eu#:user x');
    for (const prefix of ['t%23:acme', 't'])
      t.is((await api.call('DELETE', `/prefixes/${prefix}${query}`)).status, 400);
    t.is(await redis.ask('DEL t#:acme-eu#:user'), 1);
    for (const method of ['GET', 'DELETE']) {
      const steps = await pagesOf(method, `/prefixes/a*${query}`);
      t.is(
        steps.reduce((sum, step) => sum + step.keys, 0),
        231,
        method,
      );
    }
    t.deepEqual(await redis.ask('KEYS a*'), ['ab:1']);
    t.like(audit.at(-1), { action: 'delete prefix', outcome: 'done' });
    t.is(await redis.ask(`SELECT ${database + 1}`, 'GETDEL a*:1'), 'elsewhere');
  });

  test.serial(`database ${database}: a string is shown, stored, compared and deleted`, async (t) => {
    const path = `/keys/text${query}`;
    await api.call('PUT', path, { value: 'one', ttlMs: 9_999_999 });
    await api.call('PUT', path, { value: 'two', keepExpiry: true });
    t.true(Number(await redis.ask(select, 'PTTL text')) > 0);
    const shown = await bodyOf('GET', path);
    t.like(shown, { key: 'text', keyBase64: undefined, found: true, value: 'two' });
    t.is(shown.replicas.length, 1);
    const swap = (value: string) =>
      bodyOf('POST', `/keys/text/cas${query}`, { expected: { value }, next: { value: 'three' }, keepExpiry: true });
    t.like(await swap('one'), { applied: false, actual: { value: 'two' } });
    t.like(await swap('two'), { applied: true });
    t.is(await redis.ask('GET text'), 'three');
    t.true(Number(await redis.ask('PTTL text')) > 0);
    await api.call('DELETE', path);
    t.like(await bodyOf('GET', path), { found: false });
  });

  test.serial(
    `database ${database}: with ifUnchanged, an edit replaces only the element that it has seen`,
    async (t) => {
      const edit = async (type: string, before?: object, after?: object) =>
        (await bodyOf('POST', `/keys/seen-${type}/elements${query}`, { type, before, after, ifUnchanged: true }))
          .applied;
      const [a, b, empty] = [{ value: 'a' }, { value: 'b' }, { value: '' }];
      await redis.ask(select, 'HSET seen-hash a a', 'HPEXPIREAT seen-hash 4102444800000 FIELDS 1 a');
      await redis.ask('ZADD seen-zset 0.1 a', 'SADD seen-set a');
      const cases: [string, object | undefined, object | undefined, boolean][] = [
        ['hash', undefined, { field: a, value: b }, false],
        ['hash', { field: a, value: b }, { field: a, value: b }, false],
        ['hash', { field: a, value: a }, { field: empty, value: empty }, true],
        ['hash', undefined, { field: b, value: b }, true],
        ['hash', { field: b, value: b }, { field: empty, value: b }, false],
        ['hash', { field: b, value: empty }, undefined, false],
        ['hash', { field: b }, undefined, true],
        ['zset', { value: a, score: '2' }, { value: a, score: '3' }, false],
        ['zset', { value: a, score: '0.1' }, { value: b, score: '3' }, true],
        ['set', { value: b }, { value: empty }, false],
        ['set', { value: a }, { value: b }, true],
      ];
      for (const [type, before, after, applied] of cases)
        t.is(await edit(type, before, after), applied, JSON.stringify([type, before, after]));
      const [field, ...others] = (await bodyOf('GET', `/keys/seen-hash/elements${query}`)).elements;
      t.deepEqual(
        [field.field.value, field.value.value, field.expiresAt, others],
        ['', '', '2100-01-01T00:00:00.000Z', []],
      );
      t.deepEqual(await redis.ask('ZRANGE seen-zset 0 -1 WITHSCORES'), ['b', '3']);
      t.deepEqual(await redis.ask('SMEMBERS seen-set'), ['b']);
      await redis.ask('DEL seen-hash seen-zset seen-set');
    },
  );

  test.serial(`database ${database}: collections are paged through and edited`, async (t) => {
    const edit = (type: string, before?: object, after?: object) =>
      bodyOf('POST', `/keys/${type}/elements${query}`, { type, before, after });
    const [a, b] = [{ value: 'a' }, { valueBase64: btoa('b') }];
    await edit('hash', undefined, { field: a, value: a });
    t.deepEqual(await bodyOf('PUT', `/keys/hash/expiry${query}`, { ttlMs: 9_999_999 }), { applied: true });
    await redis.ask(select, 'HPEXPIREAT hash 4102444800000 FIELDS 1 a');
    await edit('hash', { field: a }, { field: b, value: a });
    t.is((await bodyOf('GET', `/keys/hash/elements${query}`)).elements[0].expiresAt, '2100-01-01T00:00:00.000Z');
    t.deepEqual(await redis.ask(select, 'HGETALL hash'), ['b', 'a']);
    t.true(Number(await redis.ask('PTTL hash')) > 0, 'renaming the only field keeps the expiry');
    await api.call('PUT', `/keys/hash/expiry${query}`, { ttlMs: null });
    t.is(await redis.ask('PTTL hash'), -1);

    await edit('zset', undefined, { value: a, score: '1.5' });
    for (const score of ['high', '1e400', '1e-400'])
      t.like(await edit('zset', { value: a }, { value: b, score }), { status: 400 });
    for (const score of ['1e+200', '0e-400', '-inf', '1.5'])
      t.deepEqual(await edit('zset', { value: a }, { value: a, score }), { applied: true });
    t.deepEqual(await redis.ask('ZRANGE zset 0 -1 WITHSCORES'), ['a', '1.5']);
    await redis.ask('SADD set a b', 'RPUSH list a b a b');
    await edit('set', { value: a });
    t.deepEqual(await redis.ask('SMEMBERS set'), ['b']);
    t.deepEqual(await edit('list', { index: 1, value: a }), { applied: false });
    t.deepEqual(await edit('list', { index: 2, value: a }), { applied: true });
    await edit('list', { index: 1, value: b }, { value: { value: 'c' } });
    t.deepEqual(await redis.ask('LRANGE list 0 -1'), ['a', 'c', 'b']);
    await edit('stream', undefined, { field: a, value: b });
    const [entry] = (await bodyOf('GET', `/keys/stream/elements${query}`)).elements;
    t.is(entry.value.value, 'a b');
    await redis.ask('XGROUP CREATE stream g 0', 'XREADGROUP GROUP g ann STREAMS stream >');
    const [group] = (await bodyOf('GET', `/keys/stream/elements${query}`)).groups;
    t.like(group, { name: { value: 'g' }, consumers: 1, pending: 1, lastDeliveredId: entry.field.value, lag: 0 });
    await edit('stream', { field: { value: entry.field.value } });
    t.is(await redis.ask('XLEN stream'), 0);
    const wrongType = { type: 'set', after: { value: a } };
    t.like(await bodyOf('POST', `/keys/list/elements${query}`, wrongType), { code: 'wrong-type' });

    const writes = {
      hash: 'HSET hash # v',
      set: 'SADD set #',
      zset: 'ZADD zset # #',
      list: 'RPUSH list #',
      stream: 'XADD stream * f #',
    };
    for (const [type, write] of Object.entries(writes)) {
      await redis.ask(`DEL ${type}`, ...times(151, (at) => write.replaceAll('#', `${at}`)));
      const pages = await pagesOf('GET', `/keys/${type}/elements${query}`);
      const elements = pages.flatMap((page) => page.elements.map((element: object) => JSON.stringify(element)));
      t.deepEqual([pages[0].type, pages[0].size, elements.length, new Set(elements).size], [type, 151, 151, 151]);
      t.true(pages.length > 1, type);
    }
  });
}

test.serial('a malformed database or cursor is refused', async (t) => {
  for (const path of [
    '/keys?database=256',
    '/keys?cursor=x',
    '/keys?database=16&cursor=1.1.',
    '/keys/list/elements?cursor=x',
    '/usage?database=-1',
  ])
    t.like(await bodyOf('GET', path), { status: 400, code: 'bad-request' }, path);
});

test.serial('usage groups keys by the part after a prefix, and sizes them as MEMORY USAGE does', async (t) => {
  await redis.ask('SELECT 20', `SET u:big:1 ${'x'.repeat(5000)}`, 'SET u:loose 1', 'SELECT 5', 'HSET u:small/1 f v');
  const small = await redis.ask('MEMORY USAGE u:small/1');
  const big = await redis.ask('SELECT 20', 'MEMORY USAGE u:big:1');
  const usage = await bodyOf('GET', '/usage?prefix=u:');
  t.like(usage, { keys: 3, isExact: true, other: { keys: 1 } });
  t.deepEqual(usage.prefixes, [
    { database: 20, key: 'u:big:', keys: 1, bytes: big, expiring: 0 },
    { database: 5, key: 'u:small/', keys: 1, bytes: small, expiring: 0 },
  ]);
  t.deepEqual(usage.largest[0], { database: 20, key: 'u:big:1', type: 'string', bytes: big, expiresAt: null });
  for (const [database, keys] of [
    [5, 1],
    [20, 2],
  ])
    t.like(await bodyOf('GET', `/usage?database=${database}`), { keys });
});

test.serial('activity, slow requests and connections are served, and a connection is closed', async (t) => {
  const victim = await connectionAt(t, node);
  await victim.ask('CLIENT SETNAME victim', 'GET watched');
  t.is((await bodyOf('GET', '/activity')).clients[0].clientKey, 'app');
  t.like(await bodyOf('GET', '/slow-requests'), { thresholdMs: 100, missing: [] });
  const { connections } = await bodyOf('GET', '/connections');
  const listed = connections.find(({ clientName }: Document) => clientName === 'victim');
  t.like(listed, { node: 1, protocol: 'redis', clientKey: 'app', lastOperation: 'get', requests: 3 });
  const path = `/nodes/1/connections/${encodeURIComponent(listed.address)}`;
  t.is((await api.call('DELETE', path)).status, 200);
  await until(() => node.node.redis?.connections === 1);
  t.like(audit.at(-1), { action: 'disconnect', client: listed.address });
  t.is((await api.call('DELETE', path)).status, 404);
});
