import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { Code, ConnectError, createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { type ManagerAccess, startManager } from '@memdb/clustermanager';
import { encodeLease } from '@memdb/clustermanager/parts/api/data/job-lease.js';
import { KeyValue, WatchResponse_Kind } from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import test, { type ExecutionContext } from 'ava';
import { WebSocket } from 'ws';
import { formatSecret, type KeyRing } from '../../src/config/key-ring.js';
import { keysOfManager } from '../../src/daemon/manager-access.js';
import type { Access } from '../../src/model/rights.js';
import { OwnProcess } from '../../src/platform/process/own-process.js';
import { JsonTelemetry } from '../../src/platform/telemetry/json-telemetry.js';
import { HttpCommands } from '../../src/remote-redis/http-commands.js';
import { DATA_TOKEN, managerApp, TOKEN } from '../harness/support/manager-app.js';
import { RealNode } from '../harness/support/real-node.js';
import {
  AREAS,
  distinctAreas,
  KINDS,
  type Kind,
  keyOf,
  keysOfAllKinds,
  may,
} from '../harness/support/restricted-keys.js';
import { realScripts } from '../redis/support/entry-points.js';

/** `list` shows only what the key may read. In a request, `KEY` stands for the name of a key. */
type Need = Access | 'list' | 'range';
type HttpRow = readonly [need: Need, request: string, body?: unknown];

/** Each data route, by its operation id. Those that end in `InDatabase` use database 16. */
const HTTP_ROWS: Readonly<Record<string, HttpRow>> = {
  putValue: ['write', 'PUT /v1/kv/KEY', 1],
  getValue: ['read', 'GET /v1/kv/KEY'],
  quorumGet: ['read', 'GET /v1/quorum/KEY'],
  getCounterValue: ['read', 'GET /v1/counters/KEY'],
  addToCounterValue: ['write', 'POST /v1/counters/KEY/add', {}],
  tryAddToCounter: ['write', 'POST /v1/counters/KEY/try-add', { max: 100 }],
  deleteCounter: ['write', 'DELETE /v1/counters/KEY'],
  getKey: ['read', 'GET /key/KEY'],
  get: ['read', 'GET /get?key=KEY'],
  addToValue: ['write', 'POST /v1/kv/KEY/add', {}],
  deleteValue: ['write', 'DELETE /v1/kv/KEY'],
  removeKey: ['write', 'DELETE /key/KEY'],
  delete: ['write', 'POST /delete', { key: 'KEY' }],
  deleteNamed: ['write', 'DELETE /delete', { key: 'KEY' }],
  createKey: ['write', 'POST /key', { KEY: 1 }],
  set: ['write', 'POST /set', { key: 'KEY', value: 1 }],
  runBatch: ['write', 'POST /v1/batch', { operations: [{ do: 'set', key: 'KEY', value: '1' }] }],
  runCommand: ['write', 'POST /', ['SET', 'KEY', 1]],
  runCommands: ['read', 'POST /pipeline', [['GET', 'KEY']]],
  runTransaction: [
    'write',
    'POST /multi-exec',
    [
      ['SET', 'shop:k', 1],
      ['SET', 'KEY', 1],
    ],
  ],
  runCommandInDatabase: ['write', 'POST /16', ['EVAL', "redis.call('set', ARGV[1], 1)", 0, 'KEY']],
  runCommandsInDatabase: ['read', 'POST /16/pipeline', [['GET', 'KEY']]],
  runTransactionInDatabase: ['write', 'POST /16/multi-exec', [['SET', 'KEY', 1]]],
  listKeys: ['list', 'GET /v1/kv'],
  range: ['range', 'GET /v1/range'],
  watch: ['list', 'GET /v1/watch'],
  listSpaces: ['range', 'GET /v1/spaces'],
  getSpace: ['read', 'GET /v1/spaces/KEYs'],
  changes: ['read', 'GET /v1/changes?space=KEYs&live=false'],
  listIndexes: ['read', 'GET /v1/indexes?space=KEYs'],
  queryIndex: ['read', 'POST /v1/indexes/query?space=KEYs', { table: 't', fields: ['f'] }],
  countIndex: ['read', 'POST /v1/indexes/count?space=KEYs', { table: 't', fields: ['f'] }],
  enqueueJob: ['write', 'POST /v1/jobs/KEY?space=KEYs', { data: 1 }],
  takeJobs: ['write', 'POST /v1/jobs/KEY/take', { wait: '0s' }],
  renewJob: ['write', 'POST /v1/jobs/q/renew', { lease: 'LEASE' }],
  finishJob: ['write', 'POST /v1/jobs/q/finish', { lease: 'LEASE' }],
  failJob: ['write', 'POST /v1/jobs/q/fail', { lease: 'LEASE', error: 'e' }],
  expireSpace: ['write', 'POST /v1/spaces/KEYs/expire', {}],
  dropSpace: ['write', 'DELETE /v1/spaces/KEYs'],
};
/** The routes whose status is 200 also if a part was refused. */
const ROUTES_WITH_PARTS = ['runBatch', 'runCommands', 'runCommandsInDatabase'];
/** The routes of the admin API that a viewer may use. */
const VIEWER_ROUTES = [
  'listApplications',
  'listDatabases',
  'getCluster',
  'getRing',
  'getMetricsSummary',
  'listEvents',
  'listNodes',
  'getNode',
  'getUsage',
  'getActivity',
  'listSlowRequests',
  'listConnections',
  'listQueues',
];

type Grpc = ReturnType<typeof createClient<typeof KeyValue>>;
type GrpcRow = readonly [need: Need, call: (db: Grpc, key: Uint8Array, options: object) => Promise<unknown>];

const spaceBeside = (key: Uint8Array): Buffer => Buffer.concat([key, Buffer.from('s')]);

const GRPC_ROWS: Readonly<Record<keyof Grpc, GrpcRow>> = {
  get: ['read', (db, key, options) => db.get({ key }, options)],
  quorumGet: ['read', (db, key, options) => db.quorumGet({ key }, options)],
  getCounter: ['read', (db, name, options) => db.getCounter({ name }, options)],
  addToCounter: ['write', (db, name, options) => db.addToCounter({ name }, options)],
  tryAddToCounter: ['write', (db, name, options) => db.tryAddToCounter({ name, max: 100n }, options)],
  deleteCounter: ['write', (db, name, options) => db.deleteCounter({ name }, options)],
  getMany: ['read', (db, key, options) => db.getMany({ keys: [key] }, options)],
  delete: ['write', (db, key, options) => db.delete({ key }, options)],
  add: ['write', (db, key, options) => db.add({ key }, options)],
  change: ['write', (db, key, options) => db.change({ key, effect: { case: 'set', value: key } }, options)],
  set: ['write', (db, key, options) => db.set({ key }, options)],
  setMany: ['write', (db, key, options) => db.setMany({ entries: [{ key }] }, options)],
  changes: [
    'read',
    async (db, key, options) => (await Array.fromAsync(db.changes({ space: spaceBeside(key) }, options))).length,
  ],
  scan: ['list', async (db, _key, options) => (await db.scan({}, options)).keys.map((key) => `${Buffer.from(key)}`)],
  range: [
    'range',
    async (db, _key, options) => (await db.range({}, options)).rows.map(({ key }) => `${Buffer.from(key)}`),
  ],
  listSpaces: [
    'range',
    async (db, _key, options) => (await db.listSpaces({}, options)).names.map((name) => `${Buffer.from(name)}`),
  ],
  getSpace: ['read', (db, key, options) => db.getSpace({ name: spaceBeside(key) }, options)],
  expireSpace: ['write', (db, key, options) => db.expireSpace({ name: spaceBeside(key) }, options)],
  dropSpace: ['write', (db, key, options) => db.dropSpace({ name: spaceBeside(key) }, options)],
  watch: [
    'list',
    async (db, _key, options) => {
      const keys: string[] = [];
      const abort = new AbortController();
      for await (const { kind, key } of db.watch({}, { ...options, signal: abort.signal })) {
        if (kind === WatchResponse_Kind.SYNCED) break;
        keys.push(`${Buffer.from(key)}`);
      }
      abort.abort();
      return keys;
    },
  ],
};

const accessOf = (keys: KeyRing): ManagerAccess => ({ ...keysOfManager(keys), token: TOKEN, dataToken: DATA_TOKEN });

async function start(t: ExecutionContext, keys: KeyRing = keysOfAllKinds()) {
  const process = new OwnProcess('1.2.3', new JsonTelemetry({ level: 'error', format: 'json' }), () => {});
  const node = await RealNode.start({ requestTimeoutMs: 60_000 }, undefined, { keys, process, partitions: 4 });
  t.teardown(() => node.stop());
  const scripts = realScripts(t);
  const manager = await startManager({
    ...managerApp({}).context.options,
    ...accessOf(keys),
    seeds: [node.node.address],
    grpcListen: { host: '127.0.0.1', port: 0 },
    commands: (db, keyCount, database, keyId) => {
      const rights = () => (keyId === undefined ? undefined : keys.rights(keyId));
      return new HttpCommands(db, { nowMs: Date.now, local: scripts, keyCount, database, rights });
    },
  });
  t.teardown(() => manager.close());
  await manager.connected;
  const url = `http://127.0.0.1:${manager.address.port}`;
  /** Of a watch it reads the keys that there are. */
  const ask = async (token: string, request: string, body?: unknown, key = '', more = {}) => {
    const [method, path] = request.replaceAll('KEY', key).split(' ');
    const headers = {
      Authorization: `Bearer ${token}`,
      ...more,
      ...(body !== undefined && { 'Content-Type': 'application/json' }),
    };
    const policy = { attempts: 1, backoffMs: 0 };
    const lease = encodeLease('q', { space: `${key}s`, id: new Uint8Array(16), token: 1, leaseMs: 1000, policy });
    const sent = JSON.stringify(body)?.replace('KEY', key).replace('LEASE', lease);
    const response = await fetch(url + path, { method, headers, body: sent });
    let text = '';
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk);
      if (text.includes('event: synced')) break;
    }
    return { status: response.status, text };
  };
  const logIn = async (field: string, id: Kind | 'viewer') =>
    JSON.parse((await ask('', 'POST /api/v1/login', { [field]: formatSecret(keyOf(id).secret) })).text);
  const document = JSON.parse((await ask('', 'GET /openapi.json')).text);
  const routes = Object.entries<Record<string, { operationId: string }>>(document.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { operationId }]) => ({ method: method.toUpperCase(), path, operationId })),
  );
  const db = createClient(KeyValue, createGrpcTransport({ baseUrl: `http://127.0.0.1:${manager.grpcAddress?.port}` }));
  return { manager, url, ask, logIn, routes, db };
}

const isOfAdminApi = ({ path }: { path: string }): boolean => path.startsWith('/api/v1/');

test('each route and gRPC call is allowed or refused as the rights of the key that logged in say', async (t) => {
  const { ask, logIn, routes, db } = await start(t);
  const dataRoutes = routes.filter((route) => !isOfAdminApi(route)).map(({ operationId }) => operationId);
  t.deepEqual(Object.keys(HTTP_ROWS).sort(), dataRoutes.sort(), 'every data route has a row');
  t.deepEqual(Object.keys(GRPC_ROWS).sort(), KeyValue.methods.map(({ localName }) => localName).sort());
  for (const area of AREAS) {
    await ask(DATA_TOKEN, 'PUT /v1/kv/KEY', 1, `${area}k`);
    await ask(DATA_TOKEN, 'PUT /v1/kv/a?space=KEY', 1, `${area}k-listed`);
  }

  for (const kind of [...KINDS, 'viewer'] as const) {
    const { token } = await logIn(kind === 'viewer' ? 'viewerKey' : 'clientKey', kind);
    const check = (what: string, need: Need, name: string, database: number, text: string): boolean => {
      const isRefused = /not-permitted|NOPERM/.test(text);
      const isListing = need === 'list' || need === 'range';
      const mayUse = kind !== 'viewer' && may(kind, isListing ? 'read' : need, name, database);
      const isShown = isListing ? text.includes(name) : !isRefused;
      t.is(isShown, mayUse, `${what} of ${name} by ${kind}: ${text}`);
      const readsNothing = kind === 'viewer' || !AREAS.some((area) => may(kind, 'read', `${area}k`, 0));
      if (isListing) t.is(isRefused, need === 'list' ? kind === 'viewer' : readsNothing, `${what} by ${kind}: ${text}`);
      if (isRefused) t.regex(text, /has no right to/, what);
      return isRefused;
    };
    for (const name of distinctAreas(kind === 'viewer' ? 'nothing' : kind).map((area) => `${area}k`)) {
      for (const [operation, [need, request, body]] of Object.entries(HTTP_ROWS)) {
        const { status, text } = await ask(token, request, body, name);
        const number = operation.endsWith('InDatabase') ? 16 : 0;
        const isRanged = kind === 'ranged' && /^run(Command|Transaction)/.test(operation);
        if (isRanged && number === 16) {
          t.regex(text, /DB index is out of range/, operation);
          continue;
        }
        const isRefused = check(operation, need, name, isRanged ? 16 : number, text);
        if (isRefused && !ROUTES_WITH_PARTS.includes(operation))
          t.deepEqual([status, JSON.parse(text).outcome], [403, 'not-applied'], operation);
        t.true(status < 500, `${operation}: ${text}`);
      }
      for (const [method, [need, call]] of Object.entries(GRPC_ROWS)) {
        const text = await call(db, Buffer.from(name), { headers: { Authorization: `Bearer ${token}` } }).then(
          (reply) => JSON.stringify(reply, (_field, value) => (typeof value === 'bigint' ? `${value}` : value)),
          (error) => {
            t.is(ConnectError.from(error).code, Code.PermissionDenied, `${method}: ${error}`);
            return `not-permitted: ${error}`;
          },
        );
        check(method, need, name, 0, text);
      }
    }
    if (kind === 'ranged') {
      await ask(token, 'POST /1', ['SET', 'own', 'of-ranged']);
      t.regex((await ask(DATA_TOKEN, 'POST /17', ['GET', 'own'])).text, /of-ranged/);
    }
    for (const { method, path, operationId } of routes.filter(isOfAdminApi)) {
      if (operationId === 'login' || operationId === 'logout') continue;
      const { status } = await ask(token, `${method} ${path.replaceAll(/\{\w+\}/g, '1')}`);
      t.is(status, kind === 'viewer' && VIEWER_ROUTES.includes(operationId) ? 200 : 403, `${operationId} by ${kind}`);
    }
  }
});

test('a viewer logs in with the field of the dashboard, and gets the live feed', async (t) => {
  const { url, logIn } = await start(t);
  const { token, role } = await logIn('adminKey', 'viewer');
  t.is(role, 'viewer');
  const live = new WebSocket(`${url.replace('http', 'ws')}/live`, { headers: { Authorization: `Bearer ${token}` } });
  t.teardown(() => live.terminate());
  t.like(JSON.parse(`${(await once(live, 'message'))[0]}`), { type: 'hello' });
  t.is((await logIn('clientKey', 'viewer')).code, 'wrong-key');
});

test('a token follows the rights of its key, and the fixed tokens may do everything although no client key may', async (t) => {
  const keys = keysOfAllKinds();
  const { manager, ask, logIn } = await start(t, keys);
  const { token } = await logIn('clientKey', 'full');
  const put = async (bearer: string): Promise<number> => (await ask(bearer, 'PUT /v1/kv/other:k', 1)).status;
  t.is(await put(token), 204);
  keys.replaceWith(keysOfAllKinds({ full: { write: ['shop:'] } }));
  manager.setAccess(accessOf(keys));
  while ((await put(token)) === 204) await setTimeout(20);
  t.deepEqual([await put(token), await put(DATA_TOKEN), await put(TOKEN)], [403, 204, 204]);
});

test('HTTP and gRPC share a limiter, and an idempotency key counts once', async (t) => {
  const { ask, db } = await start(t);
  const http = async (body: object, headers = {}) =>
    JSON.parse((await ask(DATA_TOKEN, 'POST /v1/counters/a/b/try-add', body, '', headers)).text);
  const [name, options] = [Buffer.from('a/b'), { headers: { Authorization: `Bearer ${DATA_TOKEN}` } }];
  const grpc = (more: object) => db.tryAddToCounter({ name, max: 3n, ttl: { seconds: 3600n }, ...more }, options);
  const first = () => http({ max: 3, amount: 2, ttl: '1h' }, { 'Idempotency-Key': 'first' });
  for (const _ of [1, 2]) t.deepEqual(await first(), { added: true, remaining: 1, retryAfterMs: 0 });
  for (const _ of [1, 2]) t.like(await grpc({ idempotencyKey: 'once' }), { added: true, remaining: 0n });
  const [refused, refusedToo] = [await http({ max: 3 }), await grpc({})];
  t.true(!refused.added && refused.retryAfterMs > 3_000_000 && (refusedToo.retryAfter?.seconds ?? 0n) > 3000n);
  t.deepEqual(await http({ max: 3, amount: 4 }), { added: false, remaining: 0 });
  t.is((await grpc({ amount: 4n })).retryAfter, undefined);
  t.is((await http({ max: '9223372036854775807' })).remaining, '9223372036854775803');
  for (const body of [{}, { max: 3, amount: 0 }, { max: -1 }]) t.like(await http(body), { status: 400 });
  await t.throwsAsync(grpc({ max: undefined }), { message: /max is required/ });
  await t.throwsAsync(grpc({ idempotencyKey: 'once', max: 4n }), { message: /another request/ });
});

test('HTTP and gRPC page through a range, with the same cursors', async (t) => {
  const { ask, db } = await start(t);
  const http = async (query: string) => JSON.parse((await ask(DATA_TOKEN, `GET /v1/range?${query}`)).text);
  const [prefix, options] = [Buffer.from('f/'), { headers: { Authorization: `Bearer ${DATA_TOKEN}` } }];
  for (const name of ['a', 'b/1', 'b/2'])
    await db.set({ key: Buffer.from(`f/${name}`), value: Buffer.from(name) }, options);
  await db.set({ key: Buffer.from('f/\xff', 'latin1'), value: Uint8Array.of(0x80) }, options);
  await ask(DATA_TOKEN, 'POST /', ['HSET', 'f/c', 'field', 'v']);
  const first = await http('prefix=f/&delimiter=/&limit=2&end=&cursor=');
  t.deepEqual(first.rows, [
    { key: 'f/a', value: 'a' },
    { key: 'f/b/', isFolder: true },
  ]);
  const second = await db.range({ prefix, delimiter: Buffer.from('/'), limit: 1, cursor: first.cursor }, options);
  t.like(second.rows, [{ value: undefined, collection: 'hash', isFolder: false }]);
  t.deepEqual(await http(`prefix=f/&delimiter=/&cursor=${second.cursor}`), {
    rows: [{ keyBase64: 'Zi//', valueBase64: 'gA==' }],
    cursor: null,
  });
  t.deepEqual((await http('start=f/b&end=f/c&reverse=true&values=false')).rows, [{ key: 'f/b/2' }, { key: 'f/b/1' }]);
  t.is((await http('start=Zi__&encoding=base64url')).rows.length, 1);
  const bounds = { start: Buffer.from('f/b'), end: Buffer.from('f/c'), reverse: true };
  for (const keysOnly of [false, true]) {
    const { rows, cursor } = await db.range({ ...bounds, keysOnly }, options);
    t.deepEqual(
      [rows.map(({ value }) => value && `${Buffer.from(value)}`), cursor],
      [keysOnly ? [undefined, undefined] : ['b/2', 'b/1'], ''],
    );
  }
  for (const query of [
    'limit=0',
    'limit=1001',
    'reverse=yes',
    'start=b&end=a',
    'cursor=none',
    `cursor=${first.cursor}`,
  ])
    t.like(await http(query), { status: 400, code: 'bad-request' }, query);
  await t.throwsAsync(db.range({ limit: 1001 }, options), { message: /up to 1000 rows/ });
});

test('HTTP and gRPC share counters, and both have quorumGet', async (t) => {
  const { ask, db } = await start(t);
  const http = async (request: string, body?: unknown) => (await ask(DATA_TOKEN, request, body)).text;
  const [name, options] = [Buffer.from('a/b'), { headers: { Authorization: `Bearer ${DATA_TOKEN}` } }];
  await http('POST /v1/counters/a/b/add', { amount: 100, expiresAt: '2001-01-01T00:00:00Z' });
  t.is(await http('POST /v1/counters/a/b/add', { amount: 2, ttl: '1h', consistency: 'serial' }), '2');
  for (const _ of [1, 2]) await db.addToCounter({ name, ttl: { seconds: 3600n }, idempotencyKey: 'once' }, options);
  await db.addToCounter({ name, expiresAt: { seconds: 1n } }, options);
  t.deepEqual([await http('GET /v1/counters/a/b'), (await db.getCounter({ name }, options)).value], ['3', 3n]);
  await db.deleteCounter({ name }, options);
  t.is(await http('POST /v1/counters/a/b/add', { consistency: 'serial' }), '1');
  await http('DELETE /v1/counters/a/b');
  t.is(await http('GET /v1/counters/a/b'), '0');
  await http('PUT /v1/kv/a/b', 7);
  t.like(JSON.parse(await http('GET /v1/quorum/a/b?replies=all')), {
    value: '7',
    agreed: true,
    responses: [{ node: 1, value: '7' }],
  });
  const { value, responses } = await db.quorumGet({ key: name, required: { case: 'all', value: true } }, options);
  t.deepEqual([value?.[0], responses.length], ['7'.charCodeAt(0), 1]);
});
