import { EventEmitter, once } from 'node:events';
import { type ClientHttp2Stream, connect, constants } from 'node:http2';
import { Agent, request } from 'node:https';
import { Code, ConnectError, createClient, type Interceptor, type Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { MemDbError } from '@memdb/client';
import {
  Health,
  HealthCheckResponse_ServingStatus as Status,
} from '@memdb/clustermanager/parts/grpc/generated/grpc/health/v1/health_pb.js';
import {
  Consistency,
  type Failure,
  FailureSchema,
  KeyValue,
  Outcome,
} from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import {
  BATCH_OPERATIONS_MAX,
  BUDGET_BYTES_MAX,
  CALL_TIMEOUT_MS_MAX,
  DRAIN_REQUESTS_MS,
  KEEP_ALIVE_MS,
} from '@memdb/clustermanager/parts/limits.js';
import { ErrorCode, type ErrorCodeName } from '@memdb/protocol';
import test from 'ava';
import { grpcServer } from '../harness/support/grpc-server.js';
import { DATA_TOKEN, TOKEN, VALUE_BYTES_MAX } from '../harness/support/manager-app.js';
import { makeTlsPair } from '../harness/support/tls-pair.js';

const key: Uint8Array = Buffer.from('k');
const stamp = { counter: 7, node: 2 };

function withToken(token: string): Interceptor {
  return (next) => (request) => {
    request.header.set('Authorization', `Bearer ${token}`);
    return next(request);
  };
}

function transportTo(port: number, token: string = DATA_TOKEN): Transport {
  return createGrpcTransport({ baseUrl: `http://127.0.0.1:${port}`, interceptors: [withToken(token)] });
}

/** How a call failed: its code, and the detail that comes with it. */
async function failureOf(call: Promise<unknown>): Promise<{ readonly code: Code; readonly failure: Failure }> {
  const error = await call.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  if (!(error instanceof ConnectError)) throw new Error(`the call did not fail as it should: ${error}`);
  const [failure] = error.findDetails(FailureSchema);
  if (failure === undefined) throw new Error(`no detail: ${error.message}`);
  return { code: error.code, failure };
}

test('gRPC errors carry their outcome, and an unknown outcome never gets a code that clients retry', async (t) => {
  let failure = new MemDbError('timeout', 'late');
  const set = (): Promise<void> => Promise.reject(failure);
  const { port } = await grpcServer(t, { set });
  const db = createClient(KeyValue, transportTo(port));
  const names = Object.keys(ErrorCode) as ErrorCodeName[];
  t.true(names.length > 25);
  for (const name of names) {
    for (const outcome of ['unknown', 'not-applied'] as const) {
      failure = new MemDbError(name, 'why', { outcome });
      const { code, failure: reported } = await failureOf(db.set({ key }));
      const expected = outcome === 'unknown' ? Outcome.UNKNOWN : Outcome.NOT_APPLIED;
      t.deepEqual([reported.code, reported.outcome, reported.message], [name, expected, 'why']);
      if (outcome === 'unknown') t.is(code, Code.DeadlineExceeded, name);
      else t.false([Code.DeadlineExceeded, Code.Internal, Code.Unknown].includes(code), `${name}: ${Code[code]}`);
    }
  }
  failure = new TypeError('a planted defect') as unknown as MemDbError;
  const { code, failure: reported } = await failureOf(db.set({ key }));
  t.deepEqual([code, reported.code, reported.outcome], [Code.Internal, 'internal', Outcome.UNKNOWN]);
  t.is((await failureOf(db.setMany({ entries: [{ key }] }))).code, Code.Internal);
  const { results } = await db.setMany({ entries: [{ key }], returnPartialSuccess: true });
  t.is(results[0]?.failure?.code, 'internal');
});

test('gRPC data calls require a token, health checks do not', async (t) => {
  const { port } = await grpcServer(t, { getVersion: async () => ({ bytes: key, stamp }) });
  for (const token of ['', 'wrong']) {
    const db = createClient(KeyValue, transportTo(port, token));
    const calls = [db.get({ key }), db.set({ key }), db.scan({}), db.getMany({ keys: [key] }), db.add({ key })];
    for (const call of calls) {
      const { code, failure } = await failureOf(call);
      t.deepEqual([code, failure.code], [Code.Unauthenticated, 'not-authenticated']);
    }
  }
  for (const token of [DATA_TOKEN, TOKEN]) {
    const { value, stamp: reported } = await createClient(KeyValue, transportTo(port, token)).get({ key });
    t.deepEqual([value, reported?.counter, reported?.node], [new Uint8Array(key), 7n, 2]);
  }
  t.is((await createClient(Health, transportTo(port, '')).check({})).status, Status.NOT_SERVING);
});

test('the deadline, consistency and TTL of a gRPC call are passed to the operation', async (t) => {
  const given: object[] = [];
  const set = async (_key: unknown, _value: unknown, options: object): Promise<void> => void given.push(options);
  const { port } = await grpcServer(t, { set });
  const db = createClient(KeyValue, transportTo(port));
  await db.set({ key, consistency: Consistency.ALL, ttl: { seconds: 1n, nanos: 500_000_000 } });
  t.deepEqual(given, [{ consistency: 'all', ttlMs: 1500 }]);
  await db.set({ key }, { timeoutMs: 20_000 });
  const { timeoutMs } = given[1] as { readonly timeoutMs: number };
  t.true(timeoutMs > 0 && timeoutMs <= 20_000);
  await db.set({ key }, { timeoutMs: 3_600_000 });
  t.like(given[2], { consistency: 'quorum', timeoutMs: CALL_TIMEOUT_MS_MAX });
  await db.set({ key }, { headers: { 'grpc-timeout': '99999999H' } });
  t.like(given[3], { timeoutMs: CALL_TIMEOUT_MS_MAX });
  const { code } = await failureOf(db.set({ key, consistency: 9 as Consistency }));
  t.is(code, Code.InvalidArgument);
});

test('gRPC requests have the same size limits as HTTP requests', async (t) => {
  const { port } = await grpcServer(t, { set: async () => {} });
  const db = createClient(KeyValue, transportTo(port));
  const keys = Array.from({ length: BATCH_OPERATIONS_MAX + 1 }, () => key);
  t.is((await failureOf(db.getMany({ keys }))).code, Code.InvalidArgument);
  await db.set({ key, value: new Uint8Array(VALUE_BYTES_MAX) });
  const tooLong = await failureOf(db.set({ key, value: new Uint8Array(4 * VALUE_BYTES_MAX) }));
  t.deepEqual([tooLong.code, tooLong.failure.code], [Code.ResourceExhausted, 'body-too-large']);
});

test('gRPC and HTTP share one memory budget for large values', async (t) => {
  const long = new Uint8Array(VALUE_BYTES_MAX);
  const { port, app } = await grpcServer(t, { getVersion: async () => ({ bytes: long, stamp }), set: async () => {} });
  const db = createClient(KeyValue, transportTo(port));
  const other = Object.assign(new EventEmitter(), { destroy: () => {} });
  app.data.budget.reserveIfLarge(other, BUDGET_BYTES_MAX - VALUE_BYTES_MAX / 2);
  for (const call of [db.get({ key }), db.set({ key, value: long })]) {
    const { code, failure } = await failureOf(call);
    t.deepEqual([code, failure.code, failure.outcome], [Code.Unavailable, 'overloaded', Outcome.NOT_APPLIED]);
  }
  other.emit('close');
  t.is((await db.get({ key })).value?.length, VALUE_BYTES_MAX);
});

test('a gRPC add counts once per idempotency key, and the key is refused for other requests', async (t) => {
  let sum = 0n;
  const change = async (_key: unknown, { then }: { then: { add: bigint } }) => {
    sum += then.add;
    return { sum };
  };
  const { port } = await grpcServer(t, { change });
  const db = createClient(KeyValue, transportTo(port));
  t.is((await db.add({ key })).sum, 1n);
  t.is((await db.add({ key, amount: -3n })).sum, -2n);
  const once = { key, amount: 10n, idempotencyKey: 'order-17' };
  t.deepEqual([(await db.add(once)).sum, (await db.add(once)).sum, sum], [8n, 8n, 8n]);
  const { code, failure } = await failureOf(db.add({ ...once, amount: 11n }));
  t.deepEqual([code, failure.code], [Code.InvalidArgument, 'idempotency-key-reused']);
});

test('gRPC health follows readiness, and its watch ends when the manager stops', async (t) => {
  const { port, app } = await grpcServer(t, {});
  const health = createClient(Health, transportTo(port, ''));
  const seen: Status[] = [];
  for await (const { status } of health.watch({ service: KeyValue.typeName })) {
    seen.push(status);
    if (seen.length === 1) Object.assign(app.context.readiness, { reason: () => undefined });
    else app.stop();
  }
  t.deepEqual(seen, [Status.NOT_SERVING, Status.SERVING]);
});

test('closing the gRPC listener lets a call in flight finish', async (t) => {
  let finish = (): void => {};
  let began = (): void => {};
  const hasBegun = new Promise<void>((resolve) => {
    began = resolve;
  });
  const set = (): Promise<void> =>
    new Promise((resolve) => {
      finish = resolve;
      began();
    });
  const { port, listener } = await grpcServer(t, { set });
  const call = createClient(KeyValue, transportTo(port)).set({ key });
  await hasBegun;
  const closed = listener.close();
  finish();
  await t.notThrowsAsync(call);
  await closed;
});

test('a gRPC call is closed if its upload stalls, its response is not read, or it is refused early', async (t) => {
  const long = new Uint8Array(VALUE_BYTES_MAX);
  const { port } = await grpcServer(t, { getVersion: async () => ({ bytes: long, stamp }) });
  // The flow-control window is smaller than the value.
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 1000 } });
  t.teardown(() => session.destroy());
  const call = (token: string): ClientHttp2Stream => {
    const headers = { ':method': 'POST', ':path': '/memdb.v1.KeyValue/Get', 'content-type': 'application/grpc' };
    return session
      .request({ ...headers, authorization: `Bearer ${token}` }, { endStream: false })
      .on('error', () => {});
  };
  const [stalled, unread, refused] = [call(DATA_TOKEN), call(DATA_TOKEN), call('wrong')];
  stalled.write(Buffer.from([0, 0, 0]));
  unread.end(Buffer.from([0, 0, 0, 0, 3, 10, 1, 107]));
  refused.write(Buffer.from([0, 0, 0]));
  const trailers = once(refused, 'trailers');
  refused.resume();
  t.is((await trailers)[0]['grpc-status'], `${Code.Unauthenticated}`);
  await once(refused, 'close');
  t.is(refused.rstCode, constants.NGHTTP2_NO_ERROR);
  await Promise.all([stalled, unread].map((stream) => once(stream, 'close')));
  t.deepEqual([stalled.rstCode, unread.rstCode], [constants.NGHTTP2_CANCEL, constants.NGHTTP2_CANCEL]);
});

test('plain gRPC refuses a malformed request, and runs none that was cancelled before its end', async (t) => {
  const stored: string[] = [];
  const { port, listener } = await grpcServer(t, { set: async (name: Buffer) => void stored.push(`${name}`) });
  const session = connect(`http://127.0.0.1:${port}`);
  t.teardown(() => session.destroy());
  const headers = { ':method': 'POST', ':path': '/memdb.v1.KeyValue/Set', 'content-type': 'application/grpc' };
  const begin = (more = {}): ClientHttp2Stream =>
    session.request({ ...headers, authorization: `Bearer ${DATA_TOKEN}`, ...more }).on('error', () => {});
  const statusOf = async (body: number[], more = {}): Promise<number> =>
    Number((await once(begin(more).end(Buffer.from(body)).resume(), 'trailers'))[0]['grpc-status']);
  const whole = [0, 0, 0, 0, 3, 10, 1, 107];
  const cancelled = begin();
  cancelled.write(Buffer.from([...whole.slice(0, -1), 99]));
  const [compressed, malformed] = [[1, ...whole.slice(1)], whole.with(6, 9)];
  // Each of these methods has another way through the manager.
  for (const method of ['Set', 'GetMany', 'Watch']) {
    const path = { ':path': `/memdb.v1.KeyValue/${method}` };
    for (const body of [[], [...whole, ...whole]])
      t.is(await statusOf(body, path), Code.Unimplemented, `${method} ${body}`);
    for (const body of [[0, 0], whole.slice(0, -1), compressed, malformed])
      t.is(await statusOf(body, path), Code.Internal, `${method} ${body}`);
  }
  t.is(await statusOf(whole, { 'grpc-timeout': '0n' }), Code.DeadlineExceeded);
  t.is(await statusOf(whole, { 'grpc-timeout': 'soon' }), Code.InvalidArgument);
  cancelled.destroy(new Error('cancelled'));
  t.is(await statusOf(whole), 0);
  const closingAtMs = performance.now();
  await listener.close();
  t.true(performance.now() - closingAtMs < DRAIN_REQUESTS_MS, 'the cancelled call is not waited for');
  t.deepEqual(stored, ['k']);
});

test('a call that outlasts its deadline says so, and the messages of all calls keep their punctuation', async (t) => {
  const refusal = new MemDbError('unavailable', 'Too few, 50 %; né', { outcome: 'not-applied' });
  let tookMs = 0;
  const refuse = (): never => {
    app.nowMs += tookMs;
    throw refusal;
  };
  const { app, port } = await grpcServer(t, { set: refuse, watch: refuse });
  const session = connect(`http://127.0.0.1:${port}`);
  t.teardown(() => session.destroy());
  const trailersOf = async (method: string) => {
    const headers = { ':method': 'POST', ':path': `/memdb.v1.KeyValue/${method}`, 'content-type': 'application/grpc' };
    const stream = session.request({ ...headers, authorization: `Bearer ${DATA_TOKEN}`, 'grpc-timeout': '20S' });
    return (await once(stream.end(Buffer.from([0, 0, 0, 0, 3, 10, 1, 107])).resume(), 'trailers'))[0];
  };
  for (const method of ['Set', 'Watch']) {
    const trailers = await trailersOf(method);
    t.is(Number(trailers['grpc-status']), Code.Unavailable, method);
    // This is how @grpc/grpc-js reads it.
    t.is(decodeURI(trailers['grpc-message']), refusal.message, method);
  }
  tookMs = 20_000;
  const { code, failure } = await failureOf(
    createClient(KeyValue, transportTo(port)).set({ key }, { timeoutMs: 20_000 }),
  );
  t.deepEqual([code, failure.outcome], [Code.DeadlineExceeded, Outcome.NOT_APPLIED]);
});

test('the gRPC port with TLS serves all protocols over HTTP/2 and 1.1, and reloads its certificate', async (t) => {
  const [first, second] = [await makeTlsPair('first'), await makeTlsPair('second')];
  if (first === undefined || second === undefined) {
    t.log('skipped: there is no openssl to make a certificate');
    t.pass();
    return;
  }
  const { port, listener } = await grpcServer(t, { getVersion: async () => ({ bytes: key, stamp }) }, first);
  const get = async (kind: typeof createConnectTransport, httpVersion: '1.1' | '2', ca: string): Promise<string> => {
    const nodeOptions = { ca };
    const baseUrl = `https://127.0.0.1:${port}`;
    const transport = kind({ baseUrl, httpVersion, nodeOptions, interceptors: [withToken(DATA_TOKEN)] });
    return Buffer.from((await createClient(KeyValue, transport).get({ key })).value ?? []).toString();
  };
  for (const kind of [createConnectTransport, createGrpcWebTransport]) {
    for (const httpVersion of ['1.1', '2'] as const) t.is(await get(kind, httpVersion, first.cert), 'k');
  }
  t.is(await get(createGrpcTransport as typeof createConnectTransport, '2', first.cert), 'k');
  const asked = request({ host: '127.0.0.1', port, ca: first.cert, agent: new Agent({ keepAlive: true }) }).end();
  const [response] = await once(asked, 'response');
  t.is(response.destroy().headers['keep-alive'], `timeout=${KEEP_ALIVE_MS / 1000}`);
  listener.setTls(second);
  t.is(await get(createConnectTransport, '2', second.cert), 'k');
});
