import { MemDbError } from '@memdb/client';
import test from 'ava';
import { DATA_TOKEN, type ManagerApp, managerApp, TOKEN } from '../harness/support/manager-app.js';

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, object>>>>;
}

/** All operations of the OpenAPI document, each with a matching path. */
async function operationsOf(app: ManagerApp): Promise<{ method: string; path: string }[]> {
  const { paths } = (await (await app.send(new Request('http://manager/openapi.json'))).json()) as OpenApi;
  return Object.entries(paths).flatMap(([path, operations]) =>
    Object.keys(operations).map((method) => ({
      method: method.toUpperCase(),
      path: path.replaceAll(/\{\w+\}/g, '1'),
    })),
  );
}

async function codeOf(response: Response): Promise<string> {
  return `${response.status} ${((await response.json()) as { code: string }).code}`;
}

const stamp = { counter: 7, node: 2 };

test('data routes require a bearer token, and accept none in a cookie or URL', async (t) => {
  const app = managerApp({});
  const operations = (await operationsOf(app)).filter(({ path }) => !path.startsWith('/api/'));
  t.true(operations.length >= 16);
  for (const { method, path } of operations) {
    for (const [url, headers] of [
      [path, {}],
      [path, { Cookie: `token=${DATA_TOKEN}`, Authorization: `Basic ${DATA_TOKEN}` }],
      [`${path}?token=${DATA_TOKEN}`, {}],
      [path, { Authorization: 'Bearer wrong' }],
    ] as const) {
      // An EventSource sends no headers.
      if (/^\/v1\/(watch|changes)\?/.test(url)) continue;
      const response = await app.send(new Request(`http://manager${url}`, { method, headers }));
      t.is(await codeOf(response), '401 not-authenticated', `${method} ${url}`);
      t.is(response.headers.get('WWW-Authenticate'), 'Bearer');
    }
  }
});

test('a client key grants access to data routes but not to admin routes', async (t) => {
  const app = managerApp({ getVersion: async () => ({ bytes: Buffer.from('v'), stamp }) });
  const login = await app.call('POST', '/login', { clientKey: `app:${app.clientKey}` }, { Authorization: '' });
  const { token, name } = (await login.json()) as { token: string; name: string };
  t.is(name, 'app');
  const ask = (method: string, path: string): Promise<Response> =>
    app.ask(method, path, undefined, { Authorization: `Bearer ${token}` });
  t.is(await (await ask('GET', '/v1/kv/k')).text(), 'v');
  const administration = (await operationsOf(app)).filter(({ path }) => /^\/api\/(?!v1\/log(in|out))/.test(path));
  t.true(administration.length > 20);
  for (const { method, path } of administration) t.is(await codeOf(await ask(method, path)), '403 not-permitted', path);
  t.is((await app.ask('GET', '/v1/kv/k', undefined, { Authorization: `Bearer ${TOKEN}` })).status, 200);

  const wrong = { Authorization: '' };
  t.is(await codeOf(await app.call('POST', '/login', { adminKey: app.clientKey }, wrong)), '401 wrong-key');
  t.is(await codeOf(await app.call('POST', '/login', { clientKey: app.adminKey }, wrong)), '401 wrong-key');
  t.is(await codeOf(await app.call('POST', '/login', {}, wrong)), '400 bad-request');
});

test('a manager without a client key refuses data requests with advice, and serves admin routes', async (t) => {
  const app = managerApp({ set: async () => {} }, { hasClientKey: false });
  const response = await app.ask('GET', '/v1/kv/k');
  t.is(response.status, 501);
  t.regex(await response.text(), /no key of role client.*memdb keygen --role client/);
  t.is((await app.call('PUT', '/keys/k', { value: 'v' })).status, 200);
});

test('the HTTP status shows whether a failed request may have been applied, and when to retry', async (t) => {
  let error = new MemDbError('unavailable', 'no majority');
  const fail = (): Promise<never> => Promise.reject(error);
  const app = managerApp({ set: fail, getVersion: fail, contains: fail, relayChange: fail, change: fail });
  const put = (): Promise<Response> => app.ask('PUT', '/v1/kv/k', 'v');
  const refused = await put();
  t.is(refused.headers.get('Retry-After'), '1');
  t.is(refused.headers.get('Content-Type'), 'application/problem+json');
  t.like(await refused.json(), { status: 503, code: 'unavailable', outcome: 'not-applied', retryable: true });
  error = new MemDbError('connection-lost', 'the node is gone', { outcome: 'unknown' });
  const unknown = await put();
  t.is(unknown.headers.get('Retry-After'), null);
  t.like(await unknown.json(), { status: 504, code: 'connection-lost', outcome: 'unknown' });
  // A read that times out has no effect.
  error = new MemDbError('timeout', 'no answer', { outcome: 'not-applied' });
  t.is(await codeOf(await app.ask('GET', '/v1/kv/k')), '503 timeout');
  error = new MemDbError('value-too-large', 'too long');
  t.is(await codeOf(await put()), '413 value-too-large');

  error = new MemDbError('timeout', 'no answer', { outcome: 'unknown' });
  const command = await app.ask('POST', '/', '["SET","k","v"]');
  t.is(command.status, 504);
  t.regex(((await command.json()) as { error: string }).error, /^INDOUBT /);
  const refusedCommand = await app.ask('POST', '/pipeline', '{}');
  t.is(refusedCommand.status, 400);
  t.regex(((await refusedCommand.json()) as { error: string }).error, /array/);
});

test('an add with an Idempotency-Key counts once, and its retries get the same response', async (t) => {
  let sum = 0n;
  let error: MemDbError | undefined;
  const change = async (_key: Uint8Array, { then }: { then: { add: bigint } }): Promise<object> => {
    if (error !== undefined) throw error;
    sum += then.add;
    return { applied: true, sum, stamp };
  };
  const app = managerApp({ change });
  const add = (body: string, key = 'once'): Promise<Response> =>
    app.ask('POST', '/v1/kv/visits/add', body, { 'Idempotency-Key': key });
  t.is(await (await add('{"amount":5}')).text(), '5');
  // Behind a load balancer the repeat has another host.
  const headers = { Authorization: `Bearer ${DATA_TOKEN}`, 'Idempotency-Key': 'once', 'Content-Length': '12' };
  const repeat = new Request('http://other/v1/kv/visits/add', { method: 'POST', headers, body: '{"amount":5}' });
  t.is(await (await app.send(repeat)).text(), '5');
  t.is(await codeOf(await add('{"amount":6}')), '422 idempotency-key-reused');
  t.is(await (await app.ask('POST', '/v1/kv/visits/add')).text(), '6');
  // A request that was not applied runs again, and one with an unknown outcome is repeated under its id.
  error = new MemDbError('unavailable', 'no majority');
  t.is((await add('{}', 'later')).status, 503);
  const lost = new MemDbError('timeout', 'no answer', { outcome: 'unknown' });
  error = lost;
  t.is((await add('{}', 'lost')).status, 504);
  error = undefined;
  t.is(await (await add('{}', 'later')).text(), '7');
  t.is(await (await add('{}', 'lost')).text(), '8');
});

test('data routes accept common request variants, and refuse malformed ones with advice', async (t) => {
  const stored: unknown[] = [];
  const set = async (key: string | Uint8Array, value: string | Uint8Array, options: object): Promise<void> => {
    stored.push([`${Buffer.from(key)}`, `${Buffer.from(value)}`, options]);
  };
  const app = managerApp({ set, change: async () => ({ applied: false, stamp }) });
  const last = (): unknown => stored.at(-1);
  // curl labels a body as a form by default.
  const form = { 'Content-Type': 'application/x-www-form-urlencoded' };
  t.is((await app.ask('POST', '/set', '{"key":"k","value":{"a":[1,true]},"ttl":"5m"}', form)).status, 204);
  t.deepEqual(last(), ['k', '{"a":[1,true]}', { ttlMs: 300_000 }]);
  t.is((await app.ask('PUT', '/v1/kv/photos/cat.jpg?ttl=500ms&consistency=one', 'x', form)).status, 204);
  t.deepEqual(last(), ['photos/cat.jpg', 'x', { ttlMs: 500, consistency: 'one' }]);
  t.is((await app.ask('PUT', '/v1/kv/a%2Fb%20c', '')).status, 204);
  t.deepEqual(last(), ['a/b c', '', { consistency: 'quorum' }]);
  t.is((await app.ask('PUT', '/v1/kv/_w?encoding=base64url', 'x')).status, 204);
  for (const [method, path, body, headers, expected] of [
    ['PUT', '/v1/kv/k?ttl=30', 'x', {}, /ttl: .*its unit, such as 500ms, 30s/],
    [
      'PUT',
      '/v1/kv/k?tll=30s',
      'x',
      {},
      /it takes encoding, space, consistency, ttl, expiresAt; there is no \\"tll\\"/,
    ],
    ['PUT', '/v1/kv/%FF', 'x', {}, /encoding=base64url/],
    ['PUT', '/v1/kv/k', 'x', { 'If-Match': 'nonsense' }, /one ETag/],
    ['PUT', '/v1/kv/k?consistency=one', 'x', { 'If-Match': '*' }, /at consistency serial/],
    ['POST', '/set', '{"key":"k"}', {}, /value: it is missing/],
    ['POST', '/v1/kv/k/add', '{"amount":9007199254740993}', {}, /in quotes/],
    ['POST', '/set', 'key=k', {}, /Malformed JSON/],
    ['POST', '/key', '{"a":1,"b":2}', {}, /one key with its value, such as/],
    ['GET', '/get', undefined, {}, /Name the key: \?key=/],
    ['POST', '/delete', '{}', {}, /Name the key/],
    ['GET', '/v1/kv?cursor=x', undefined, {}, /cursor/],
    ['POST', '/v1/batch', '{"operations":[{"do":"set","key":"k"}]}', {}, /operations.0: give value or valueBase64/],
    ['POST', '/v1/kv/k/add', '{"amount":1.5}', {}, /amount/],
  ] as const) {
    const response = await app.ask(method, path, body, headers);
    t.is(response.status, 400, path);
    t.regex(await response.text(), expected);
  }
  t.is(stored.length, 4);
  t.is(await codeOf(await app.ask('PUT', '/v1/kv/k', 'x', { 'If-Match': 'W/"7-2"' })), '412 condition-failed');
  t.is(await codeOf(await app.ask('POST', '/key', '{"k":"v"}')), '409 key-exists');
  t.is(await codeOf(await app.ask('PUT', '/v1/kv/k', 'x'.repeat(1024 * 1024 + 1))), '413 body-too-large');
});

test('values are served as octet streams with ETag and Expires, never as HTML', async (t) => {
  const expiresAt = new Date(Date.UTC(2030, 0, 1));
  const app = managerApp({ getVersion: async () => ({ bytes: Buffer.from('<script>'), stamp, expiresAt }) });
  for (const path of ['/v1/kv/k', '/get?key=k', '/key/k']) {
    const response = await app.ask('GET', path);
    t.is(response.headers.get('Content-Type'), 'application/octet-stream');
    t.is(response.headers.get('X-Content-Type-Options'), 'nosniff');
    t.is(response.headers.get('Cache-Control'), 'no-store');
    t.is(response.headers.get('ETag'), '"7-2"');
    t.is(response.headers.get('Expires'), 'Tue, 01 Jan 2030 00:00:00 GMT');
    t.is(await response.text(), '<script>');
    t.is((await app.ask('GET', path, undefined, { 'If-None-Match': '"1-1", "7-2"' })).status, 304);
  }
});

test('a partly failed multi-key write reports an unknown outcome', async (t) => {
  const refuse = async (key: Uint8Array): Promise<void> => {
    if (`${Buffer.from(key)}` === 'bad') throw new MemDbError('key-too-large', 'too long');
  };
  const admin = { status: async () => ({ applications: { all: [] } }) };
  const keysPage = async (): Promise<object> => ({ keys: [Buffer.from('a'), Buffer.from('bad')] });
  const app = managerApp({
    set: refuse,
    delete: refuse,
    relayChange: (key: Uint8Array) => refuse(key).then(() => ({ applied: true })),
    getVersion: refuse,
    contains: async () => true,
    keysPage,
    admin,
  });
  for (const [path, body, outcome] of [
    ['/', '["MSET","a","1","bad","2"]', 'unknown'],
    ['/', '["DEL","a","bad"]', 'unknown'],
    ['/', '["FLUSHDB"]', 'unknown'],
    ['/', '["SET","bad","2"]', 'not-applied'],
    ['/', '["MGET","bad","bad"]', 'not-applied'],
    ['/multi-exec', '[["SET","bad","1"],["SET","bad","2"]]', 'not-applied'],
  ] as const) {
    const status = outcome === 'unknown' ? 504 : 413;
    t.like(await (await app.ask('POST', path, body)).json(), { status, outcome, code: 'key-too-large' }, body);
  }
});

test('without a majority, Redis commands over HTTP fail as they do on the Redis port', async (t) => {
  const refuse = (): Promise<never> => Promise.reject(new MemDbError('unavailable', 'no majority'));
  const app = managerApp({ getVersion: refuse, set: refuse });
  t.deepEqual(await (await app.ask('POST', '/pipeline', '[["GET","a"],["SET","b",1]]')).json(), [
    { error: 'CLUSTERDOWN no majority' },
    { error: 'NOREPLICAS no majority' },
  ]);
});

test('a pipelined command waits for an earlier multi-key command to finish, even if one of its other keys failed', async (t) => {
  const stored: string[] = [];
  const set = async (key: Uint8Array, value: Uint8Array): Promise<void> => {
    if (key.length === 0) throw new MemDbError('key-empty', 'empty');
    if (`${Buffer.from(value)}` === 'slow') await new Promise(setImmediate);
    stored.push(`${Buffer.from(value)}`);
  };
  await managerApp({ set }).ask('POST', '/pipeline', '[["MSET","a","slow","","x"],["SET","a","last"]]');
  t.deepEqual(stored, ['slow', 'last']);
});

test('If-Match and If-None-Match on a write are either enforced or refused, never ignored', async (t) => {
  const levels: unknown[] = [];
  const app = managerApp({
    change: async () => ({ applied: false, stamp }),
    contains: async () => true,
    delete: async (_key: unknown, options: object) => void levels.push(options),
    set: async () => t.fail('it was written'),
  });
  t.is((await app.ask('DELETE', '/key/a', undefined, { 'If-Match': '"1-1"' })).status, 412);
  t.is((await app.ask('DELETE', '/key/a?consistency=all')).status, 204);
  for (const [method, path, body] of [
    ['POST', '/set', '{"key":"a","value":"1"}'],
    ['DELETE', '/delete?key=a', undefined],
    ['POST', '/v1/kv/a/add', undefined],
    ['POST', '/', '["SET","a","1"]'],
  ] as const) {
    for (const name of ['If-Match', 'If-None-Match']) {
      t.is((await app.ask(method, path, body, { [name]: '*' })).status, 400, `${path} ${name}`);
    }
  }
  t.deepEqual(levels, [{ consistency: 'all' }]);
  const change = (body: string): Promise<Response> =>
    app.ask('POST', '/memdb.v1.KeyValue/Change', body, { 'Content-Type': 'application/json' });
  t.is((await change('{"key":"YQ==","set":"YQ==","ifPresent":false}')).status, 200);
  t.is((await change('{"key":"YQ==","set":"YQ==","ifPresnt":false}')).status, 400);
});

test('a key in a path may have line breaks', async (t) => {
  const keys: string[] = [];
  const note = async (key: Uint8Array): Promise<object> => {
    keys.push(`${Buffer.from(key)}`);
    return { bytes: key, stamp, sum: 1n };
  };
  const app = managerApp({ set: note, getVersion: note, change: note });
  for (const key of ['a\nb', 'a\r', '\u2028', 'a/\n/b']) {
    const name = key.split('/').map(encodeURIComponent).join('/');
    await app.ask('PUT', `/v1/kv/${name}`, 'v');
    await app.ask('GET', `/v1/kv/${name}`);
    await app.ask('GET', `/key/${name}`);
    await app.ask('POST', `/v1/kv/${name}/add`);
    t.deepEqual(keys.splice(0), [key, key, key, key]);
    t.is((await app.send(new Request(`http://manager/v1/kv/${name}`))).status, 401);
  }
});

test('operations of a batch on one key keep their order', async (t) => {
  const done: string[] = [];
  const app = managerApp({
    contains: async () => false,
    delete: async () => void done.push('delete'),
    set: async () => void done.push('set'),
  });
  const operations = [
    { do: 'delete', key: 'o' },
    { do: 'set', keyBase64: 'bw==', value: '3' },
  ];
  const response = await app.ask('POST', '/v1/batch', JSON.stringify({ operations }));
  t.like(await response.json(), { results: [{ status: 404 }, { status: 204 }] });
  t.deepEqual(done, ['delete', 'set']);
});

test('a batch fails with its first problem and all results, as 504 if a write may have taken effect', async (t) => {
  const set = async (key: string | Uint8Array): Promise<void> => {
    if (`${key}` === 'full') throw new MemDbError('memory-full', 'Full.', { outcome: 'not-applied' });
  };
  const app = managerApp({ set });
  const store = (...keys: string[]) =>
    app.ask('POST', '/v1/batch', JSON.stringify({ operations: keys.map((key) => ({ do: 'set', key, value: 'v' })) }));
  const [whole, none, partial] = [await store('a'), await store('full'), await store('a', 'full')];
  t.deepEqual([whole.status, none.status, partial.status], [200, 503, 504]);
  t.like(await partial.json(), {
    code: 'memory-full',
    outcome: 'unknown',
    results: [{ status: 204 }, { status: 503 }],
  });
});

test('a request without a body may have a JSON Content-Type', async (t) => {
  const app = managerApp({ change: async () => ({ sum: 1n }), contains: async () => true, delete: async () => {} });
  const json = { 'Content-Type': 'application/json' };
  t.is((await app.ask('POST', '/v1/kv/a/add', undefined, json)).status, 200);
  t.is((await app.ask('DELETE', '/delete?key=a', undefined, json)).status, 204);
  t.is((await app.ask('POST', '/set', undefined, json)).status, 400);
});
