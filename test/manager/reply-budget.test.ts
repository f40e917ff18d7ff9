import { EventEmitter, once } from 'node:events';
import { Agent, type ClientRequest, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { createApp } from '@memdb/clustermanager/parts/api/app.js';
import { reportUnexpected } from '@memdb/clustermanager/parts/events/unexpected-errors.js';
import { createCalls } from '@memdb/clustermanager/parts/grpc/calls.js';
import { KeyValue } from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import { createUnaryCalls } from '@memdb/clustermanager/parts/grpc/unary-calls.js';
import {
  BUDGET_BYTES_MAX,
  RESERVATION_BYTES_MIN,
  RESERVATION_EVICTABLE_AFTER_MS,
} from '@memdb/clustermanager/parts/limits.js';
import { GrpcListener } from '@memdb/clustermanager/parts/platform/grpc-listener.js';
import { HttpListener } from '@memdb/clustermanager/parts/platform/http-listener.js';
import { StaticFiles } from '@memdb/clustermanager/parts/platform/static-files.js';
import test, { type ExecutionContext } from 'ava';
import { DATA_TOKEN, type ManagerApp, managerApp, VALUE_BYTES_MAX } from '../harness/support/manager-app.js';

const key: Uint8Array = Buffer.from('k');
const stamp = { counter: 7, node: 2 };
const long = Buffer.alloc(VALUE_BYTES_MAX, 'v');
const headers = { Authorization: `Bearer ${DATA_TOKEN}` };
const loopback = { host: '127.0.0.1', port: 0 };

type Results = readonly { readonly result?: unknown; readonly error?: string }[];

/** A manager on real ports, so that responses reserve memory. `exchanges` emits `begun` with each response. */
async function serve(t: ExecutionContext, client: object) {
  const app = managerApp(client);
  const routes = createApp(app.context, app.data, new StaticFiles('/nonexistent'));
  const exchanges = new EventEmitter();
  const http = new HttpListener({
    onUnexpectedError: reportUnexpected,
    tls: undefined,
    answer: (asked, environment) => {
      exchanges.emit('begun', (environment as { outgoing: ServerResponse }).outgoing);
      return routes.fetch(asked, environment);
    },
    onUpgrade: (_request, socket) => socket.destroy(),
  });
  const grpc = new GrpcListener({
    onUnexpectedError: reportUnexpected,
    tls: undefined,
    calls: new Map(
      [...createCalls(app.data)].map(([path, call]) => [
        path,
        (asked, exchange) => {
          exchanges.emit('begun', exchange);
          return call(asked, exchange);
        },
      ]),
    ),
    unaryCalls: new Map(
      [...createUnaryCalls(app.data)].map(([path, call]) => [
        path,
        (asked, timeout) => {
          exchanges.emit('begun', asked.exchange);
          return call(asked, timeout);
        },
      ]),
    ),
  });
  const url = `http://127.0.0.1:${(await http.listen(loopback)).port}`;
  await grpc.listen(loopback);
  t.teardown(async () => void (await Promise.all([http.close(), grpc.close()])));
  const db = createClient(KeyValue, createGrpcTransport({ baseUrl: `http://127.0.0.1:${grpc.address?.port}` }));
  const post = (path: string, body: unknown): Promise<Response> =>
    fetch(`${url}${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
  return { app, url, db, post, exchanges };
}

/** Reserves all of the memory budget but `leftBytes`, as another request. Throws if less is free. */
function fill(app: ManagerApp, leftBytes: number): EventEmitter {
  const other = Object.assign(new EventEmitter(), { destroy: () => {} });
  app.data.budget.reserveIfLarge(other, BUDGET_BYTES_MAX - leftBytes);
  return other;
}

/** Sends a body in these pieces, without a length. Resolves with the status and the body of the answer. */
async function send(asked: ClientRequest, ...pieces: readonly (string | Uint8Array)[]): Promise<string> {
  for (const piece of pieces) asked.write(piece);
  const [response] = (await once(asked.end(), 'response')) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}

const longValues = {
  getVersion: async () => ({ bytes: long, stamp }),
  set: async () => {},
  change: async () => ({ applied: true, beforeBytes: long, stamp }),
  relayChange: async () => ({ applied: true, before: long, value: long, stamp }),
  relayCommands: async () => ({
    applied: true,
    replies: [Buffer.concat([Buffer.from(`$${long.length}\r\n`), long, Buffer.from('\r\n')])],
    messages: [],
    stamp,
  }),
};

test('with a full memory budget, a write is still answered and a read fails individually', async (t) => {
  const { app, db, post } = await serve(t, longValues);
  fill(app, RESERVATION_BYTES_MIN);
  const pipeline = await post('/pipeline', [
    ['SET', 'o', '1'],
    ['GET', 'k'],
  ]);
  t.is(pipeline.status, 200);
  const [written, read] = (await pipeline.json()) as Results;
  t.deepEqual(written, { result: 'OK' });
  t.regex(read?.error ?? '', /^TRYAGAIN /);
  t.like(await (await post('/', ['GET', 'k'])).json(), { status: 503, code: 'overloaded', outcome: 'not-applied' });
  const { applied, before } = await db.change({ key, effect: { case: 'delete', value: true } }, { headers });
  t.deepEqual([applied, before?.length], [true, long.length]);
});

test('a large write reply may overdraw the memory budget, which blocks further commands', async (t) => {
  const { app, post } = await serve(t, longValues);
  const other = fill(app, RESERVATION_BYTES_MIN);
  const { result } = (await (await post('/', ['GETDEL', 'k'])).json()) as { result?: string };
  t.is(result?.length, long.length);
  app.data.budget.forceReserve(other as never, VALUE_BYTES_MAX);
  t.is((await post('/', ['GETDEL', 'k'])).status, 503);
});

test('a command with very many keys reserves memory before it runs', async (t) => {
  const { app, post } = await serve(t, { getVersion: async () => ({ stamp }) });
  const other = fill(app, VALUE_BYTES_MAX);
  const mget = (keys: number): Promise<Response> => post('/', ['MGET', ...Array(keys).fill('k')]);
  t.is((await mget(1000)).status, 200);
  t.is((await mget(11_000)).status, 503);
  other.emit('close');
  t.is((await mget(11_000)).status, 200);
});

test('the total size of the replies to one request is bounded', async (t) => {
  const { post } = await serve(t, longValues);
  const many = <Item>(item: Item): Item[] => Array.from({ length: 20 }, () => item);
  for (const [path, command, expected] of [
    ['/pipeline', 'GET', /^ERR .*16 MiB/],
    ['/multi-exec', 'GET', /^ERR .*16 MiB/],
    ['/pipeline', 'GETDEL', /^INDOUBT .*was run/],
  ] as const) {
    const results = (await (await post(path, many([command, 'k']))).json()) as Results;
    t.is(results.filter(({ error }) => error === undefined).length, 16, `${path} ${command}`);
    t.regex(results.at(-1)?.error ?? '', expected);
  }
  t.is((await post('/', ['MGET', ...many('k')])).status, 413);
  const batch = await post('/v1/batch', { operations: many({ do: 'get', key: 'k' }) });
  t.is(((await batch.json()) as { results: { status: number }[] }).results.at(-1)?.status, 413);
});

test('a request that offers HTTP/2 is served in HTTP/1.1, and so are those after it', async (t) => {
  const stored: string[] = [];
  const set = async (_key: unknown, value: Uint8Array | string): Promise<void> =>
    void stored.push(`${Buffer.from(value)}`);
  const { url } = await serve(t, { set, getVersion: async () => ({ bytes: key, stamp }) });
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.teardown(() => agent.destroy());
  const offer = { ...headers, Connection: 'Upgrade, HTTP2-Settings', Upgrade: 'h2c', 'HTTP2-Settings': '' };
  const sockets = new Set<unknown>();
  const ask = (method: string, more: object = {}): ClientRequest =>
    request(`${url}/v1/kv/k`, { method, agent, headers: { ...offer, ...more } }).on('socket', (one) =>
      sockets.add(one),
    );
  t.is(await send(ask('GET')), '200 k');
  t.is(await send(ask('PUT', { 'Content-Length': long.length }), long), '204 ');
  t.is(await send(ask('PUT'), 'in ', 'pieces'), '204 ');
  t.is(await send(ask('GET')), '200 k');
  t.deepEqual([stored[0]?.length, stored[1], sockets.size], [long.length, 'in pieces', 1]);
});

test('a chunked body reserves memory as it arrives', async (t) => {
  const stored: unknown[] = [];
  const set = async (_key: unknown, value: Uint8Array | string): Promise<void> => void stored.push(Buffer.from(value));
  const { app, url } = await serve(t, { set, change: async () => ({ sum: 1n }) });
  const ask = (method: string, path: string): ClientRequest =>
    request(`${url}${path}`, { method, agent: false, headers: { ...headers, 'Transfer-Encoding': 'chunked' } });
  const other = fill(app, 0);
  t.is(await send(ask('POST', '/set'), '{"key":"k",', '"value":"v"}'), '204 ');
  t.is(await send(ask('POST', '/v1/kv/k/add')), '200 1');
  t.regex(await send(ask('PUT', '/v1/kv/k'), long.subarray(0, RESERVATION_BYTES_MIN)), /^503 /);
  other.emit('close');
  t.is(await send(ask('PUT', '/v1/kv/k'), long), '204 ');
  t.regex(await send(ask('PUT', '/v1/kv/k'), long, 'v'), /^413 /);
  t.true(stored.length === 2 && long.equals(stored[1] as Buffer));
});

for (const protocol of ['HTTP', 'gRPC']) {
  test(`a client that disconnects before its value arrives holds no memory: ${protocol}`, async (t) => {
    const reads = new EventEmitter();
    const { app, url, db, exchanges } = await serve(t, {
      getVersion: () => new Promise((resolve) => reads.emit('asked', resolve)),
    });
    const leaving = new AbortController();
    const options = { headers, signal: leaving.signal };
    const events = Promise.all([once(exchanges, 'begun'), once(reads, 'asked')]);
    const call = protocol === 'HTTP' ? fetch(`${url}/v1/kv/k`, options) : db.get({ key }, options);
    const [[exchange], [answer]] = await events;
    const left = Promise.allSettled([call, once(exchange, 'close')]);
    leaving.abort();
    await left;
    answer({ bytes: long, stamp });
    await new Promise(setImmediate);
    t.notThrows(() => fill(app, 0));
  });
}

test('an idle gRPC watch holds no memory budget, so it is not evicted', async (t) => {
  const changes = new EventEmitter();
  async function* batches(): AsyncGenerator<readonly never[]> {
    yield [];
    await once(changes, 'change');
    yield [];
  }
  const { app, db } = await serve(t, { watch: () => ({ batches, token: 't', return: async () => {} }) });
  const events = db.watch({ prefix: key }, { headers })[Symbol.asyncIterator]();
  await events.next();
  app.nowMs += RESERVATION_EVICTABLE_AFTER_MS;
  fill(app, 0);
  changes.emit('change');
  t.is((await events.next()).value?.token, 't');
  await t.throwsAsync(events.next());
});
