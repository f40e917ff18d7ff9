import { once } from 'node:events';
import type { SetOptions } from '@memdb/client';
import { JSON_COMMAND_ITEMS_MAX, JSON_VALUE_ITEMS_MAX } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';
import { DATA_TOKEN, managerApp, TOKEN } from '../harness/support/manager-app.js';
import { managerServer, untilEnded } from '../harness/support/manager-server.js';

const stamp = { counter: 7, node: 2 };
const NOW_MS = 1_800_000_000_000;
const DAY_MS = 86_400_000;
const RPC = '/memdb.v1.KeyValue';

/** A client that records each write as key, value and expiry. */
function recorder() {
  const writes: [string, string, unknown][] = [];
  type Bytes = Uint8Array | string;
  const note = (key: Bytes, value: Bytes, expiry: unknown) =>
    writes.push([`${Buffer.from(key)}`, `${Buffer.from(value)}`, expiry]);
  const client = {
    set: async (key: Bytes, value: Bytes, { ttlMs, expiresAt }: SetOptions) =>
      void note(key, value, expiresAt ?? ttlMs),
    compareAndSet: async (key: Bytes, { next }: { next: Bytes }, { expiresAt }: SetOptions) => {
      note(key, next, expiresAt);
      return { applied: true, stamp };
    },
    change: async (
      key: Bytes,
      { then, expiry }: Record<string, { set?: Bytes; add?: bigint; at?: Date; ttlMs?: number }>,
    ) => {
      note(key, then.set ?? `${then.add}`, typeof expiry === 'string' ? expiry : (expiry?.at ?? expiry?.ttlMs));
      return { applied: true, stamp, sum: 1n };
    },
    delete: async (key: Bytes) => void note(key, '', 'deleted'),
    contains: async () => true,
    getVersion: async () => ({ bytes: Buffer.from('v'), stamp, expiresAt: new Date(NOW_MS + 5000 * DAY_MS) }),
  };
  return { writes, client };
}

function manager() {
  const { writes, client } = recorder();
  const app = managerApp(client);
  /** `line` is method and path. Resolves with the status and the body. */
  const ask = async (line: string, text: string | Buffer = '', more = {}): Promise<string> => {
    const [method, path] = line.split(' ');
    const body = Buffer.from(text);
    const type = { 'Content-Type': 'application/json', 'Content-Length': `${body.length}` };
    const headers = { Authorization: `Bearer ${TOKEN}`, ...type, ...more };
    const response = await app.send(
      new Request(`http://m${path}`, { method, headers, body: text === '' ? null : body }),
    );
    return `${response.status} ${await response.text()}`;
  };
  return { writes, ask };
}

test('every route refuses a request whose data would be altered or misread', async (t) => {
  const { writes, ask } = manager();
  const latin1 = (text: string): Buffer => Buffer.from(text, 'latin1');
  const batch = (fields: string): string => `{"operations":[{"do":"set","key":"k",${fields}}]}`;
  const change = (fields: string): string => `{"key":"aw==","set":"dg==",${fields}}`;
  const refusals: [RegExp, string, (string | Buffer)?, object?][] = [
    [/UTF-8/, 'POST /set', latin1('{"key":"Müller","value":"v"}')],
    [/UTF-8/, 'POST /', latin1('["SET","k","café"]')],
    [/UTF-8/, 'PUT /api/v1/keys/k', latin1('{"value":"café"}')],
    [/UTF-8/, `POST ${RPC}/Add`, latin1('{"key":"aw==","idempotencyKey":"é"}')],
    [/UTF-8/, 'DELETE /delete?key=M%FCller'],
    [/UTF-8/, 'GET /v1/watch?prefix=M%FC'],
    [/surrogate/, 'POST /set', '{"key":"\\ud800","value":1}'],
    [/surrogate/, 'POST /set', '{"key":"k","value":"\\uDC00"}'],
    [/surrogate/, 'POST /key', '{"\\ud800":1}'],
    [/surrogate/, 'POST /v1/batch', batch('"value":"\\ud800"')],
    [/surrogate/, 'POST /multi-exec', '[["SET","k","1"],["SET","k","\\ud800"]]'],
    [/surrogate/, 'POST /api/v1/keys/k/cas', '{"expected":null,"next":{"value":"\\ud800"}}'],
    [/twice/, 'POST /set', '{"key":"a","k\\u0065y":"b","value":1}'],
    [/twice/, 'POST /key', '{"a":1,"a":2}'],
    [/twice/, 'POST /v1/batch', batch('"value":"1","value":"2"')],
    [/twice/, `POST ${RPC}/Change`, change('"ifPresent":true,"ifPresent":false')],
    [/twice/, 'PUT /v1/kv/k?ttl=1s&ttl=1h', 'v'],
    [/one key/, 'POST /key', '{"__proto__":1,"a":2}'],
    [/different keys/, 'POST /delete?key=a', '{"key":"b"}'],
    [/in quotes/, 'POST /v1/kv/k/add', '{"amount":1.00000000000000000001}'],
    [/in quotes/, `POST ${RPC}/Add`, '{"key":"aw==","amount":1152921504606847000}'],
    [/not base64/, 'POST /v1/batch', batch('"valueBase64":"a b!"')],
    [/calendar/, `POST ${RPC}/Change`, change('"expiresAt":"2030-02-30T00:00:00Z"')],
    [/its zone/, `POST ${RPC}/Change`, change('"expires_at":"2030-02-01 00:00"')],
    [/its unit/, `POST ${RPC}/Change`, change('"ttl":"5s and more"')],
    [/positive/, `POST ${RPC}/Change`, change('"ttl":"0s"')],
    [/its unit/, 'PUT /v1/kv/k?ttl=1M', 'v'],
    [/No version/, `POST ${RPC}/Change`, change('"ifStamp":{"counter":"7","node":65538}')],
    [/No version/, 'PUT /v1/kv/k', 'v', { 'If-Match': '"7-65538"' }],
    [/If-Match/, 'PUT /api/v1/keys/k', '{"value":"v"}', { 'If-Match': '"1-1"' }],
    [/resumed/, 'PUT /v1/kv/k', '6789', { 'Content-Range': 'bytes 6-9/10' }],
    [/^415 .*Content-Encoding/, 'PUT /v1/kv/k', 'v', { 'Content-Encoding': 'gzip' }],
    [/chunked/, 'PUT /v1/kv/k', 'v', { 'Transfer-Encoding': 'gzip, chunked' }],
  ];
  for (const [expected, line, body, headers] of refusals) {
    const answer = await ask(line, body, headers);
    t.regex(answer, /^4(00|15) /, `${line} ${body}`);
    t.regex(answer, expected, `${line} ${body}`);
  }
  t.deepEqual(writes, []);
});

test('a JSON value is stored as its exact source text', async (t) => {
  const { writes, ask } = manager();
  const deep = '['.repeat(20_000) + ']'.repeat(20_000);
  const numbers = ['12345678901234567890', '0.10000000000000000001', '1.10', '6.02e+23', '1e400', '1e-400'];
  for (const value of [...numbers, '{"b": "\\ud800", "2":1,"2":2}', deep]) {
    await ask('POST /set', `\ufeff{"key":"k", "value": ${value} }`);
    await ask('POST /key', `{"k":${value}}`);
    await ask('POST /', `["SET","k",${value}]`);
    t.deepEqual(writes.splice(0), Array(3).fill(['k', value, undefined]));
  }
  await ask('POST /key', '{"__proto__":"\\ud83d\\ude00"}');
  await ask('POST /', '["SET","k","v","EX",60.0]');
  await ask('POST /v1/batch', '{"operations":[{"do":"set","keyBase64":"aw","valueBase64":"Pz8_"}]}');
  await ask(`POST ${RPC}/Add`, '{"key":"aw==","amount":1152921504606846976}');
  await ask('POST /delete?key=100%');
  t.deepEqual(writes, [
    ['__proto__', '😀', undefined],
    ['k', 'v', 60_000],
    ['k', '???', undefined],
    ['k', '1152921504606846976', undefined],
    ['100%', '', 'deleted'],
  ]);
});

test('a malformed command in an HTTP pipeline does not fail the others', async (t) => {
  const { writes, ask } = manager();
  const answer = await ask('POST /pipeline', '[["SET","a","\\ud800"],["SET","b","Ada"],["GET","b"]]');
  t.regex(answer, /^200 \[\{"error":"ERR [^}]*surrogate[^}]*\},\{"result":"OK"\},\{"result":"v"\}\]$/);
  t.deepEqual(writes, [['b', 'Ada', undefined]]);
});

test('every route accepts common duration formats, and an expiry beyond ten years', async (t) => {
  const { writes, ask } = manager();
  const far = new Date(NOW_MS + 5000 * DAY_MS);
  const expiries = (): unknown[] => writes.splice(0).map(([, , expiry]) => expiry);
  for (const [ttl, expected] of [
    ['5s500ms', 5500],
    ['1.5 Hours', 5_400_000],
    ['5000d', far],
  ] as const) {
    await ask(`PUT /v1/kv/k?ttl=${encodeURIComponent(ttl)}`, 'v');
    await ask(`PUT /v1/kv/k?ttl=${encodeURIComponent(ttl)}`, 'v', { 'If-Match': '*' });
    await ask('POST /set', JSON.stringify({ key: 'k', value: 'v', ttl }));
    await ask('POST /v1/batch', JSON.stringify({ operations: [{ do: 'set', key: 'k', value: 'v', ttl }] }));
    await ask(`POST ${RPC}/SetMany`, JSON.stringify({ entries: [{ key: 'aw==', ttl }] }));
    await ask(`POST ${RPC}/Change`, JSON.stringify({ key: 'aw==', set: '', ttl }));
    t.deepEqual(expiries(), Array(6).fill(expected), ttl);
  }
  await ask('PUT /api/v1/keys/k', '{"value":"v","keepExpiry":true}');
  await ask('POST /api/v1/keys/k/cas', '{"expected":null,"next":{"value":"v"},"keepExpiry":true}');
  await ask(`POST ${RPC}/Change`, JSON.stringify({ key: 'aw==', set: '', expiresAt: far.toUTCString() }));
  await ask(`POST ${RPC}/Set`, '{"key":"aw==","ttl":"1.0001s"}');
  t.deepEqual(expiries(), [far, 'keep', far, 1001]);
});

test('write routes accept expiresAt, but not together with ttl or without a time zone', async (t) => {
  const { writes, ask } = manager();
  const store = (expiry: Record<string, string>): Promise<string[]> =>
    Promise.all([
      ask(`PUT /v1/kv/k?${new URLSearchParams(expiry)}`, 'v'),
      ask(`PUT /v1/kv/k?${new URLSearchParams(expiry)}`, 'v', { 'If-Match': '*' }),
      ask('POST /set', JSON.stringify({ key: 'k', value: 'v', ...expiry })),
      ask('POST /v1/batch', JSON.stringify({ operations: [{ do: 'set', key: 'k', value: 'v', ...expiry }] })),
      ask(`POST ${RPC}/Set`, JSON.stringify({ key: 'aw==', ...expiry })),
      ask(`POST ${RPC}/SetMany`, JSON.stringify({ entries: [{ key: 'aw==', ...expiry }] })),
    ]);
  const expiresAt = '2027-01-31 13:00:00.001+01';
  for (const answer of await store({ expiresAt, ttl: '1s' })) t.regex(answer, /not both/);
  for (const answer of await store({ expiresAt: '2027-01-31 13:00' })) t.regex(answer, /with its zone/);
  await store({ expiresAt });
  t.deepEqual(
    writes.map(([, , expiry]) => expiry),
    Array(6).fill(new Date('2027-01-31T12:00:00.001Z')),
  );
});

test('a GET with If-Match fails with 412 unless the version matches', async (t) => {
  const { ask } = manager();
  for (const line of ['GET /v1/kv/k', 'GET /get?key=k']) {
    t.regex(await ask(line, '', { 'If-Match': '"6-2"' }), /^412 .*condition-failed/);
    for (const etags of ['*', '"6-2", "7-2"', '7-2']) t.is(await ask(line, '', { 'If-Match': etags }), '200 v');
  }
});

test('a request with too many entries is refused before they are decoded', async (t) => {
  const { writes, ask } = manager();
  // Each body is malformed at its end, which a decoder would complain about first.
  const items = (count: number): string => '{},'.repeat(count);
  const entries = Buffer.concat([Buffer.alloc(4000, Buffer.from([0x0a, 0])), Buffer.from([0x0a, 9])]);
  const framed = (message: Buffer): Buffer =>
    Buffer.concat([Buffer.from([0, 0, 0, message.length >> 8, message.length]), message]);
  const [proto, web] = [{ 'Content-Type': 'application/proto' }, { 'Content-Type': 'application/grpc-web' }];
  const requests: [string, string | Buffer, object?][] = [
    ['POST /v1/batch', `{"operations":[${items(10_000)}`],
    ['POST /pipeline', `[${items(1001)}`],
    ['POST /', `["MGET",${items(JSON_COMMAND_ITEMS_MAX)}`],
    ['POST /set', `{"key":"k","value":[${items(JSON_VALUE_ITEMS_MAX / 2)}`],
    ['PUT /api/v1/keys/k', `{"value":[${items(10_000)}`],
    [`POST ${RPC}/SetMany`, `{"entries":[${items(10_000)}`],
    [`POST ${RPC}/SetMany`, entries, proto],
    [`POST ${RPC}/GetMany`, entries, proto],
    [`POST ${RPC}/SetMany`, framed(entries), web],
  ];
  for (const [line, body, headers] of requests) t.regex(await ask(line, body, headers), /at( |%20)most/, line);
  const two = Buffer.concat([framed(Buffer.from([0x0a, 0])), framed(entries)]);
  t.regex(await ask(`POST ${RPC}/SetMany`, two, web), /one%20message/);
  t.deepEqual(writes, []);
  t.regex(await ask(`POST ${RPC}/SetMany`, entries.subarray(0, 2000), proto), /^200 /);
  t.is(writes.length, 1000);
});

test('a path addresses exactly its key, without URL normalization, or is refused', async (t) => {
  const { writes, client } = recorder();
  const server = await managerServer(t);
  Object.assign(server.app.context.link.client ?? {}, client);
  const remove = async (path: string): Promise<string> => {
    const socket = await server.open();
    socket.write(`DELETE ${path} HTTP/1.1\r\nHost: m\r\nAuthorization: Bearer ${TOKEN}\r\nConnection: close\r\n\r\n`);
    return (await untilEnded(socket)).slice(9, 12);
  };
  for (const path of ['a/../b', 'a/%2E%2e/b', 'a/./b', 'a/.', 'a#b', '../../key/b', '../../api/v1/keys/b']) {
    t.is(await remove(`/v1/kv/${path}`), '400', path);
  }
  const kept = ['CORP\\ada', 'a\\..\\b', 'a%2F..%2Fb', 'a//b/', '.../..a', '%252E'];
  for (const path of kept) t.is(await remove(`/v1/kv/${path}`), '204', path);
  t.deepEqual(
    writes.map(([key]) => key),
    kept.map(decodeURIComponent),
  );
});

test('100 Continue is sent only after the headers are accepted', async (t) => {
  const server = await managerServer(t);
  for (const [path, token, length, status] of [
    ['/v1/kv/k', DATA_TOKEN, 1, 100],
    ['/v1/kv/k', 'wrong', 1, 401],
    ['/v1/kv/k', DATA_TOKEN, 1e9, 413],
    ['/api/v1/keys/k', TOKEN, 1, 100],
    ['/api/v1/keys/k', 'wrong', 1, 401],
    ['/api/v1/keys/k', TOKEN, 1e9, 413],
  ] as const) {
    const socket = await server.open();
    socket.write(`PUT ${path} HTTP/1.1\r\nHost: m\r\nAuthorization: Bearer ${token}\r\nContent-Length: ${length}\r\n`);
    socket.write('Content-Type: application/json\r\nExpect: 100-continue\r\n\r\n');
    t.is(`${await once(socket, 'data')}`.slice(9, 12), `${status}`, path);
  }
});
