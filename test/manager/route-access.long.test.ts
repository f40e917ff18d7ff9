import { once } from 'node:events';
import { connect } from '@memdb/client';
import { encodeCursor } from '@memdb/client/parts/databases/ranges/range-cursor.js';
import { rangeTermsOf } from '@memdb/client/parts/databases/ranges/range-options.js';
import { KeyValue } from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import { APPLICATION_VIEWERS_MAX } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';
import { Redis } from 'ioredis';
import { WebSocket } from 'ws';
import { RawSpace } from '../harness/support/raw-space.js';
import { startDev } from '../system/e2e/dev-process.js';
import { type Document, ManagerApi } from '../system/e2e/manager-api.js';
import { runMemDb, temporaryDirectory } from '../system/e2e/memdb-process.js';

/** The neighbours' names sort before and after `shop`, and one begins with it. All that is theirs has the word `foreign`. */
const NEIGHBOURS = ['foreign', 'shopforeign', 'zforeign'];
const FOREIGN = /foreign/;

/**
 * What the session of the application `shop` gets from a route:
 * - `own`: an answer that matches `shows` if APP is shop, and 403 if APP is another name or none.
 * - `narrowed`: an answer that matches `shows`.
 * - `closed`: 403, whatever it names.
 * - `keyed`: an answer if KEY is one of shop, and a refusal if it is a neighbour's.
 * - `tested below`: the route has steps of its own.
 */
type Row =
  | readonly [access: 'own' | 'narrowed', request: string, shows: RegExp, body?: unknown]
  | readonly [access: 'keyed', request: string, shows?: RegExp | undefined, body?: unknown]
  | 'closed'
  | 'tested below';

const ELEMENT = { type: 'hash', after: { field: { value: 'f' }, value: { value: 'v' } } };
const INDEX = { prefix: 'row:', fields: ['owner'], unique: false };
const APP = 'application=APP';

/** Every route of the manager, by its operation id. */
const ROUTES: Readonly<Record<string, Row>> = {
  login: 'tested below',
  logout: 'tested below',
  live: 'tested below',

  listApplications: ['narrowed', 'GET /api/v1/applications', /"name":"shop"/],
  listDatabases: ['narrowed', 'GET /api/v1/databases', /"application":"shop"/],
  readTreeLevel: ['own', 'GET /api/v1/applications/APP/tree', /"shop-key"/],
  listApplicationCounters: ['own', 'GET /api/v1/applications/APP/counters', /shop-counter/],
  listApplicationLocks: ['own', 'GET /api/v1/applications/APP/locks', /shop-lock/],
  getUsage: ['own', `GET /api/v1/usage?${APP}`, /shop-key/],
  getActivity: ['own', `GET /api/v1/activity?${APP}`, /"application":"shop"/],
  listSlowRequests: ['own', `GET /api/v1/slow-requests?${APP}`, /"application":"shop"/],
  listConnections: ['own', `GET /api/v1/connections?${APP}`, /"application":"shop"/],
  browseKeys: ['own', `GET /api/v1/keys?${APP}`, /shop-key/],
  readKey: ['own', `GET /api/v1/keys/k/content?${APP}&database=1`, /of shop/],
  listElements: ['own', `GET /api/v1/keys/hash/elements?${APP}`, /of shop/],
  editElement: ['own', `POST /api/v1/keys/hash/elements?${APP}`, /"applied":true/, ELEMENT],
  setKey: ['own', `PUT /api/v1/keys/k?${APP}`, /"stored":true/, { value: 'new' }],
  compareAndSet: ['own', `POST /api/v1/keys/k/cas?${APP}`, /"actual"/, { expected: null, next: null }],
  setExpiry: ['own', `PUT /api/v1/keys/k/expiry?${APP}`, /"applied":true/, { ttlMs: 3_600_000 }],
  countPrefix: ['own', `GET /api/v1/prefixes/k?${APP}`, /"keys":1\b/],
  deletePrefix: ['own', `DELETE /api/v1/prefixes/k?${APP}`, /"keys":1\b/],
  deleteKey: ['own', `DELETE /api/v1/keys/k?${APP}&database=1`, /"stored":false/],
  dropSpaceOfStore: ['own', `DELETE /api/v1/spaces/dropped?${APP}`, /"applied":true/],
  listIndexesOfSpace: ['own', `GET /api/v1/spaces/work/indexes?${APP}`, /"entries":1\b/],
  queryIndexOfSpace: ['own', `POST /api/v1/spaces/work/query?${APP}`, /of shop/, { index: INDEX, values: [] }],
  listQueues: ['own', `GET /api/v1/queues?${APP}`, /^{"queues":\[{"queue":"mails"[^{]*"failed":2,"held":1\b/],
  listJobs: ['own', `GET /api/v1/jobs?${APP}&queue=mails&state=failed`, /"space":"work".*of shop/],
  countJobs: ['own', `GET /api/v1/jobs/count?${APP}&queue=mails&state=failed`, /"jobs":2\b/],
  deleteJobs: ['own', `DELETE /api/v1/jobs?${APP}&queue=mails&state=failed&id=${'31'.repeat(16)}`, /"jobs":1\b/],
  retryJobs: ['own', `POST /api/v1/jobs/retry?${APP}&queue=mails`, /"jobs":1\b/],
  resumeJobs: ['own', `POST /api/v1/jobs/resume?${APP}&queue=mails&space=work`, /"jobs":1\b/],
  getCounter: ['own', `GET /api/v1/counters/count?${APP}`, /"value":"7"/],
  addToCounter: ['own', `POST /api/v1/counters/count/add?${APP}`, /"added":"1"/, { amount: '1' }],

  readClusterTreeLevel: 'closed',
  listCounters: 'closed',
  listLocks: 'closed',
  getCluster: 'closed',
  getRing: 'closed',
  getMetricsSummary: 'closed',
  listEvents: 'closed',
  listConflicts: 'closed',
  explainKey: 'closed',
  resolveOperation: 'closed',
  createApplication: 'closed',
  // An earlier secret must not learn its successor.
  showApplication: 'closed',
  setApplication: 'closed',
  rotateApplication: 'closed',
  finishRotation: 'closed',
  removeApplication: 'closed',
  listNodes: 'closed',
  getNode: 'closed',
  killNode: 'closed',
  leaveNode: 'closed',
  removeNode: 'closed',
  replaceNode: 'closed',
  deleteNode: 'closed',
  closeConnection: 'closed',
  previewChange: 'closed',
  pauseChange: 'closed',
  resumeChange: 'closed',
  abortChange: 'closed',
  rebalance: 'closed',
  compact: 'closed',
  getCompaction: 'closed',

  putValue: ['keyed', 'PUT /v1/kv/KEY', undefined, 1],
  getValue: ['keyed', 'GET /v1/kv/KEY'],
  quorumGet: ['keyed', 'GET /v1/quorum/KEY'],
  getKey: ['keyed', 'GET /key/KEY'],
  get: ['keyed', 'GET /get?key=KEY'],
  addToValue: ['keyed', 'POST /v1/kv/KEY/add', undefined, {}],
  getCounterValue: ['keyed', 'GET /v1/counters/KEY'],
  addToCounterValue: ['keyed', 'POST /v1/counters/KEY/add', undefined, {}],
  tryAddToCounter: ['keyed', 'POST /v1/counters/KEY/try-add', undefined, { max: 100 }],
  deleteCounter: ['keyed', 'DELETE /v1/counters/KEY'],
  deleteValue: ['keyed', 'DELETE /v1/kv/KEY'],
  removeKey: ['keyed', 'DELETE /key/KEY'],
  delete: ['keyed', 'POST /delete', undefined, { key: 'KEY' }],
  deleteNamed: ['keyed', 'DELETE /delete', undefined, { key: 'KEY' }],
  createKey: ['keyed', 'POST /key', undefined, { KEY: 1 }],
  set: ['keyed', 'POST /set', undefined, { key: 'KEY', value: 1 }],
  runBatch: ['keyed', 'POST /v1/batch', undefined, { operations: [{ do: 'set', key: 'KEY', value: '1' }] }],
  getSpace: ['keyed', 'GET /v1/spaces/KEY'],
  expireSpace: ['keyed', 'POST /v1/spaces/KEY/expire', undefined, { ttl: '1h' }],
  dropSpace: ['keyed', 'DELETE /v1/spaces/KEY'],
  changes: ['keyed', 'GET /v1/changes?space=KEY:s'],
  listIndexes: ['keyed', 'GET /v1/indexes?space=KEY:s'],
  queryIndex: ['keyed', 'POST /v1/indexes/query?space=KEY:s', /"rows"/, INDEX],
  countIndex: ['keyed', 'POST /v1/indexes/count?space=KEY:s', /"count"/, INDEX],
  enqueueJob: ['keyed', 'POST /v1/jobs/shop:posts?space=KEY:s', /^$/, { data: 1, delay: '1h' }],
  takeJobs: ['keyed', 'POST /v1/jobs/KEY/take', /"jobs"/, { wait: '0s' }],
  renewJob: 'tested below',
  finishJob: 'tested below',
  failJob: 'tested below',
  listSpaces: ['narrowed', 'GET /v1/spaces', /"spaces"/],
  listKeys: ['narrowed', 'GET /v1/kv', /shop-key/],
  range: ['narrowed', 'GET /v1/range', /shop-key/],
  watch: ['narrowed', 'GET /v1/watch?collections=true', /shop-key/],
  runCommand: ['narrowed', 'POST /', /shop-key/, ['KEYS', '*']],
  runCommands: ['narrowed', 'POST /pipeline', /shop-key/, [['KEYS', '*']]],
  runTransaction: ['narrowed', 'POST /multi-exec', /of shop/, [['GET', 'shop-key']]],
  runCommandInDatabase: ['narrowed', 'POST /2', /out of range/, ['KEYS', '*']],
  runCommandsInDatabase: ['narrowed', 'POST /16/pipeline', /out of range/, [['KEYS', '*']]],
  runTransactionInDatabase: ['narrowed', 'POST /1/multi-exec', /of shop/, [['GET', 'shop-key']]],
};

test("an application's session gets its own data from every route, and nothing of a neighbour", async (t) => {
  const environment = { MEMDB_LIMITS_REQUEST_TIMEOUT: '30s' };
  const dev = await startDev(t, temporaryDirectory(t), { words: ['--nodes', '1'], environment });
  const admin = ManagerApi.of(dev.cluster());
  await runMemDb(t, ['setting', 'log.slow', '1ms'], { directory: dev.directory });
  const everybody = await dev.connect();
  const stock = async (name: string) => {
    const access = (await admin.call('POST', '/applications', { name, memory: '2MiB', databases: 2 })).body;
    const db = await connect(access.clientUrl, { timeoutMs: 60_000, connectTimeoutMs: 60_000 });
    const redis = new Redis(access.redisUrl, { retryStrategy: () => null });
    t.teardown(() => db.close().then(() => redis.disconnect()));
    await redis.client('SETNAME', name);
    for (const store of [db, db.atomic(0), db.atomic(1)]) {
      await store.setMany(['k', `${name}-key`].map((key) => [key, `of ${name}`] as const));
      await store.hash('hash').set('field', `of ${name}`);
    }
    await db.space('dropped').set('inner', `of ${name}`);
    await db.space('work').set('row:1', `{"owner":"of ${name}"}`);
    const work = new RawSpace(everybody, `${name}:work`, `${name}:mails`);
    await work.build('["row:",0,"owner"]');
    for (const [at, state] of ['failed', 'failed', 'held'].entries())
      await work.run(
        'memdb.load',
        work.queue,
        state,
        `${at}`.repeat(16),
        '',
        1,
        Date.now(),
        Date.now(),
        '{}',
        `of ${name}`,
      );
    for (const counter of ['count', `${name}-counter`]) await db.counter(counter).add(7n);
    await db.lock(`${name}-lock`, { leaseMs: 600_000 });
    return { ...access, db };
  };
  const neighbours = [await stock(NEIGHBOURS[0])];
  const shop = await stock('shop');
  for (const name of NEIGHBOURS.slice(1)) neighbours.push(await stock(name));

  const nobody = new ManagerApi(admin.url, '');
  const logIn = async (body: object): Promise<Document> => (await nobody.call('POST', '/login', body)).body;
  const login = await logIn({ applicationKey: shop.clientUrl });
  t.like(login, { role: 'application', application: 'shop', name: shop.keyId });
  t.like(await logIn({ adminKey: new URL(shop.clientUrl).password }), { role: 'application', application: 'shop' });
  t.regex((await logIn({ adminKey: shop.redisUrl })).detail, /A URL for Redis clients does not log in/);
  for (const field of ['adminKey', 'applicationKey'])
    t.is((await logIn({ [field]: dev.cluster().clientUrl })).code, 'wrong-key');

  /** Of a watch it reads the keys that there are. No answer may name a neighbour that its request has not named. */
  const ask = async (request: string, body?: string, token = login.token) => {
    const [method, path] = request.split(' ');
    const headers = { Authorization: `Bearer ${token}`, ...(body && { 'Content-Type': 'application/json' }) };
    const response = await fetch(admin.url + path, { method, headers, body: body ?? null });
    let text = '';
    for await (const chunk of response.body ?? []) {
      text += Buffer.from(chunk);
      if (/event: (synced|changes)/.test(text)) break;
    }
    if (!FOREIGN.test(request + body)) t.notRegex(text, FOREIGN, request);
    return { status: response.status, text };
  };
  const feedOf = (token: string): WebSocket => {
    const socket = new WebSocket(`${admin.url.replace('http', 'ws')}/live?after=x`, [
      'memdb.live.v1',
      `token.${token}`,
    ]);
    t.teardown(() => socket.on('error', () => {}).terminate());
    return socket;
  };
  const feed = feedOf(login.token);
  const messages: Document[] = [];
  feed.on('message', (data) => messages.push(JSON.parse(`${data}`)));
  await once(feed, 'message');

  const { paths } = JSON.parse((await ask('GET /openapi.json')).text);
  const routes = Object.entries<Record<string, { operationId: string }>>(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(
      ([method, { operationId }]) => [operationId, `${method.toUpperCase()} ${path}`] as const,
    ),
  );
  t.deepEqual(Object.keys(ROUTES).sort(), [...routes.map(([id]) => id), 'live'].sort(), 'every route has a row');

  // A neighbour's refused requests for a key of shop must not bring its name into shop's reports.
  const intruder = await logIn({ clientKey: neighbours[0].clientUrl });
  await ask('PUT /v1/kv/shop:k?foreign', '1', intruder.token);
  await everybody.set('shop:by-another-key', 'x'.repeat(100_000));
  for (const report of ['slow-requests', 'connections']) {
    const { text } = await ask(`GET /api/v1/${report}?application=shop`);
    t.deepEqual([...new Set(text.match(/(?<="clientKey":")[^"]*/g))], [shop.keyId], report);
  }
  await admin.until('/applications/shop/counters', ({ isSearching }) => !isSearching);
  await admin.until('/applications/shop/locks', ({ locks }) => locks.length > 0);

  for (const [id, row] of Object.entries(ROUTES)) {
    if (row === 'tested below') continue;
    if (row === 'closed') {
      const request = new Map(routes)
        .get(id)
        ?.replace('{name}', 'shop')
        .replaceAll(/\{\w+\}/g, '1');
      for (const query of ['', '?application=shop']) t.is((await ask(request + query)).status, 403, id + query);
      continue;
    }
    const [access, request, shows = /^/, body] = row;
    const askFor = (name: string) =>
      ask(request.replace(/APP|KEY/, name), JSON.stringify(body)?.replace(/\bKEY\b/, name));
    const own = await askFor(access === 'keyed' ? 'shop:plain' : 'shop');
    t.regex(own.text, shows, id);
    t.notRegex(own.text, /not-permitted/, id);
    if (access === 'keyed') t.regex((await askFor('foreign:k')).text, /not-permitted/, id);
    if (access !== 'own') continue;
    const refusal = await askFor('absent');
    t.is(refusal.status, 403, id);
    for (const name of NEIGHBOURS) t.deepEqual(await askFor(name), refusal, `${id} does not tell that ${name} exists`);
    if (!request.includes(APP)) continue;
    for (const query of [
      '',
      'application=',
      'application=shop&application=foreign',
      'application=shop&%61pplication=foreign',
    ])
      t.deepEqual(await ask(request.replace(APP, query), JSON.stringify(body)), refusal, `${id}?${query}`);
  }

  // Inside a space, a name gets no prefix of the application.
  for (const [request, body] of [
    ['GET /keys/foreign:k/content?'],
    ['GET /keys/foreign:hash/elements?'],
    ['GET /applications/shop/tree?prefix=foreign:&'],
    ['GET /keys?prefix=foreign:&'],
    ['PUT /keys/foreign:k/expiry?', { ttlMs: 1 }],
    ['POST /keys/foreign:k/cas?', { expected: { value: 'of foreign' }, next: null }],
    ['POST /keys/foreign:hash/elements?', ELEMENT],
    ['PUT /keys/foreign:k?', { value: 'new' }],
    ['DELETE /keys/foreign:k?'],
    ['DELETE /prefixes/foreign:?'],
  ] as const) {
    const query = request.includes('/tree') ? 'space=foreign:dropped' : 'space=foreign:dropped&application=shop';
    const { status, text } = await ask(request.replace(' ', ' /api/v1') + query, JSON.stringify(body));
    t.true([200, 404].includes(status), `${request}: ${text}`);
    t.notRegex(text, /of foreign|foreign-key/, request);
  }
  for (const request of [
    'GET /queues?',
    'POST /jobs/retry?queue=foreign:mails&',
    'DELETE /jobs?state=held&queue=foreign:mails&',
  ])
    t.regex(
      (await ask(`${request.replace(' ', ' /api/v1')}space=foreign:work&application=shop`)).text,
      /^{"(queues":\[]|jobs":0),/,
    );
  // A neighbour's lease grants nothing.
  await ask('POST /v1/jobs/foreign:posts?space=foreign:leased', '{"data":1}', intruder.token);
  const [{ lease }] = JSON.parse((await ask('POST /v1/jobs/foreign:posts/take', '{}', intruder.token)).text).jobs;
  for (const [verb, body] of Object.entries({ renew: { lease }, fail: { lease, error: 'no' }, finish: { lease } }))
    t.regex((await ask(`POST /v1/jobs/foreign:posts/${verb}`, JSON.stringify(body))).text, /not-permitted/, verb);
  t.is((await ask('POST /v1/jobs/foreign:posts/finish', JSON.stringify({ lease }), intruder.token)).status, 204);
  const { db: theirs } = neighbours[0];
  t.deepEqual(
    [await theirs.get('k'), await theirs.hash('hash').get('f'), (await theirs.space('dropped').size()).keys],
    ['of foreign', undefined, 1],
  );

  for (const { name, input } of KeyValue.methods.filter(({ methodKind }) => methodKind === 'unary')) {
    const key = btoa('foreign:k');
    const given = Object.entries({ key, name: key, keys: [key], entries: [{ key }], max: 1 });
    const body = given.filter(([field]) => input.fields.some((one) => one.name === field));
    const path = `/${KeyValue.typeName}/${name}${body.length > 0 ? '?foreign' : ''}`;
    const { text } = await ask(`POST ${path}`, JSON.stringify(Object.fromEntries(body)));
    if (body.length > 0) t.regex(text, /permission_denied/, name);
    else t.false(text.includes(btoa('foreig')), name);
  }
  for (const path of ['/metrics', '/readyz', '/']) t.is((await ask(`GET ${path}`)).status, 200);

  // Names, databases and cursors that point beyond the application.
  t.regex((await ask('GET /api/v1/keys/..%2Fforeign:k/content?application=shop')).text, /"type":"none"/);
  t.is((await ask('GET /api/v1/keys/k/content?application=shop&database=2')).status, 400);
  for (const [position, reverse] of [['a', false] as const, ['zz', true] as const]) {
    const cursor = encodeCursor(position, rangeTermsOf({ prefix: 'shop:', delimiter: '', reverse }, ''), 0);
    t.is((await ask(`GET /api/v1/applications/shop/tree?delimiter=&reverse=${reverse}&cursor=${cursor}`)).status, 200);
  }
  const large = JSON.stringify({ value: 'x'.repeat(1_000_000) });
  const statuses = [];
  for (const at of [1, 2, 3, 4])
    statuses.push((await ask(`PUT /api/v1/keys/large${at}?application=shop`, large)).status);
  t.deepEqual([statuses[0], statuses[3]], [200, 507], 'the limit holds for its session too');
  const dataToken = (await logIn({ clientKey: shop.clientUrl })).token;
  t.is((await ask('GET /api/v1/keys?application=shop', undefined, dataToken)).status, 403);
  t.is((await ask(`GET /v1/watch?token=${login.token}`)).status, 403);

  for (const { name, db } of neighbours) {
    const data = [db.get('k'), db.atomic(1).get('k'), db.hash('hash').size(), db.counter('count').get()];
    t.deepEqual(await Promise.all(data), [`of ${name}`, `of ${name}`, 1, 7n]);
    t.is((await db.getVersion('k')).expiresAt, undefined);
    t.deepEqual(await new RawSpace(everybody, `${name}:work`, `${name}:mails`).counts(), { failed: 2, held: 1 });
  }

  await admin.call('PATCH', '/applications/foreign', { memory: '3MiB' });
  await once(feed, 'message');
  for (const { type, cluster, ...rest } of messages)
    t.deepEqual([type, Object.keys(cluster), rest], ['health', ['name', 'health', 'atMs'], {}]);
  for (let open = 1; open < APPLICATION_VIEWERS_MAX; open++) await once(feedOf(login.token), 'open');
  await t.throwsAsync(once(feedOf(login.token), 'open'), { message: /503/ });
  await once(feedOf((await logIn({ applicationKey: neighbours[0].clientUrl })).token), 'open');

  const rotated = (await admin.call('POST', '/applications/shop/rotate')).body;
  const [kept, left] = [await logIn({ adminKey: rotated.clientUrl }), await logIn({ adminKey: rotated.clientUrl })];
  const statusOf = async ({ token }: Document) => (await ask('GET /api/v1/applications', undefined, token)).status;
  t.is((await ask('POST /api/v1/logout', undefined, left.token)).status, 204);
  t.deepEqual([await statusOf(login), await statusOf(kept), await statusOf(left)], [200, 200, 401]);
  const closed = once(feed, 'close');
  await shop.db.close();
  await admin.call('POST', '/applications/shop/rotate/finish');
  t.deepEqual([(await closed)[0], await statusOf(login), await statusOf(kept)], [4401, 401, 200]);
  await admin.call('DELETE', '/applications/shop');
  t.is(await statusOf(kept), 401);
});
