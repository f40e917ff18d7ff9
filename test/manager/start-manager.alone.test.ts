import { EventEmitter, once } from 'node:events';
import { connect as connectSocket } from 'node:net';
import { Code, type ConnectError, createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { type ManagerOptions, type SharedKey, startManager } from '@memdb/clustermanager';
import { Health } from '@memdb/clustermanager/parts/grpc/generated/grpc/health/v1/health_pb.js';
import { ServerReflection } from '@memdb/clustermanager/parts/grpc/generated/grpc/reflection/v1/reflection_pb.js';
import { KeyValue, WatchResponse_Kind } from '@memdb/clustermanager/parts/grpc/generated/memdb_pb.js';
import { DRAIN_RESPONSES_MS } from '@memdb/clustermanager/parts/limits.js';
import { realWorld } from '@memdb/clustermanager/parts/platform/world.js';
import test, { type ExecutionContext } from 'ava';
import { WebSocket } from 'ws';
import { OwnProcess } from '../../src/platform/process/own-process.js';
import { JsonTelemetry } from '../../src/platform/telemetry/json-telemetry.js';
import { grpcServer } from '../harness/support/grpc-server.js';
import { DATA_TOKEN, managerApp, TOKEN } from '../harness/support/manager-app.js';
import { managerServer, untilEnded } from '../harness/support/manager-server.js';
import { RealNode } from '../harness/support/real-node.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const loopback = { host: '127.0.0.1', port: 0 };
const key = Buffer.from('k');
const bearer = (token: string) => ({ Authorization: `Bearer ${token}` });
const headers = bearer(DATA_TOKEN);
const access = { adminKeys: [TEST_KEYS.admin], clientKeys: [TEST_KEYS.client], token: TOKEN, dataToken: DATA_TOKEN };
/** A key that the node does not know. */
const spare: SharedKey = { id: 'spare', secret: new Uint8Array(32).fill(9) };

let node: RealNode;
test.before(async () => {
  const process = new OwnProcess('1.2.3', new JsonTelemetry({ level: 'error', format: 'json' }), () => {});
  node = await RealNode.start({}, undefined, { process });
});
test.after.always(() => node.stop());

/** A whole manager in this process. */
async function start(t: ExecutionContext, options: Partial<ManagerOptions> = {}) {
  const clock = { aheadMs: 0 };
  const world = { ...realWorld(), wallMs: () => Date.now() + clock.aheadMs };
  const manager = await startManager(
    {
      ...managerApp({}).context.options,
      ...{ seeds: [node.node.address], grpcListen: loopback, ...access, ...options },
    },
    world,
  );
  t.teardown(() => manager.close());
  if (options.seeds === undefined) await manager.connected;
  const url = `http://127.0.0.1:${manager.address.port}`;
  const transport = createGrpcTransport({ baseUrl: `http://127.0.0.1:${manager.grpcAddress?.port}` });
  const db = createClient(KeyValue, transport);
  const logIn = (field: string, { secret }: SharedKey): Promise<Response> =>
    fetch(`${url}/api/v1/login`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ [field]: Buffer.from(secret).toString('base64url') }),
    });
  const tokenOf = async (field: string, shared: SharedKey): Promise<string> =>
    ((await (await logIn(field, shared)).json()) as { token: string }).token;
  /** Opens an idle watch over HTTP and one over gRPC. `ends` resolves with the error code of each. */
  const watch = async (token: string) => {
    const response = await fetch(`${url}/v1/watch?prefix=idle&from=now`, { headers: bearer(token) });
    const events = db.watch({ prefix: Buffer.from('idle'), from: 'now' }, { headers: bearer(token) });
    const iterator = events[Symbol.asyncIterator]();
    await iterator.next();
    const lastEvent = response.text().then((text) => /failure\ndata: .*"code":"([^"]+)".*\n\n$/.exec(text)?.[1]);
    // The next message would be the progress after ten idle seconds.
    const code = iterator.next().then(
      () => 'went on',
      (error: ConnectError) => error.code,
    );
    return { ends: Promise.all([lastEvent, code]) };
  };
  return { manager, clock, url, transport, db, logIn, tokenOf, watch };
}

// A login dials with its own key. These two run by themselves, since the other tests keep this process too busy for a handshake.
test.serial(
  'removing an access key ends its logins, tokens, watches and live feeds, but not those of other keys',
  async (t) => {
    const both = { adminKeys: [TEST_KEYS.admin, spare], clientKeys: [TEST_KEYS.client, spare] };
    const { manager, url, db, logIn, tokenOf, watch } = await start(t, both);
    const [admin, client] = [await tokenOf('adminKey', spare), await tokenOf('clientKey', spare)];
    const [ofKey, ofFile, ofOther] = [await watch(client), await watch(DATA_TOKEN), await watch(TOKEN)];
    const live = new WebSocket(`${url.replace('http', 'ws')}/live`, { headers: bearer(admin) });
    await once(live, 'message');
    const closed = once(live, 'close');

    manager.setAccess({ ...access, dataToken: 'another' });
    t.is((await closed)[0], 4401);
    for (const { ends } of [ofKey, ofFile]) t.deepEqual(await ends, ['not-authenticated', Code.Unauthenticated]);
    for (const field of ['adminKey', 'clientKey']) t.is((await logIn(field, spare)).status, 401);
    for (const token of [admin, client, DATA_TOKEN]) {
      t.is((await fetch(`${url}/v1/kv`, { headers: bearer(token) })).status, 401);
    }
    await db.set({ key }, { headers: bearer('another') });

    await manager.close();
    t.deepEqual(await ofOther.ends, ['shutting-down', Code.Unavailable]);
  },
);

test.serial('an idle watch ends when its token expires', async (t) => {
  const { clock, tokenOf, watch } = await start(t, { sessionMs: 3_600_000 });
  const { ends } = await watch(await tokenOf('clientKey', TEST_KEYS.client));
  clock.aheadMs = 3_600_000;
  t.deepEqual(await ends, ['not-authenticated', Code.Unauthenticated]);
});

test('the manager dials with a key that the nodes accept, and serves data only while it has a client key', async (t) => {
  const spareFirst = { adminKeys: [spare, TEST_KEYS.admin], clientKeys: [spare, TEST_KEYS.client] };
  const { manager, url } = await start(t, spareFirst);
  const command = async (): Promise<number> =>
    (await fetch(url, { method: 'POST', headers, body: '["GET","k"]' })).status;
  t.is(await command(), 200);
  manager.setAccess({ ...access, clientKeys: [] });
  t.is(await command(), 501);
  manager.setAccess(access);
  // Each request waits two seconds for the connection.
  let status = await command();
  while (status === 503) status = await command();
  t.is(status, 200);
});

test('a manager that has reached no node makes an EventSource retry', async (t) => {
  const { url } = await start(t, { seeds: [{ host: '127.0.0.1', port: node.redisPort }] });
  t.is((await fetch(`${url}/readyz`)).status, 503);
  const response = await fetch(`${url}/v1/watch?token=${DATA_TOKEN}`);
  t.deepEqual([response.status, response.headers.get('Content-Type')], [200, 'text/event-stream; charset=utf-8']);
  t.regex(await response.text(), /^retry: 1000\n\nevent: failure\ndata: .*"code":"unavailable"/);
});

test('gRPC calls still complete on a channel that carries hundreds of watches with very long deadlines', async (t) => {
  const { db } = await start(t);
  const options = { headers: { ...headers, 'grpc-timeout': '720H' } };
  const prefix = Buffer.from('many');
  await db.get({ key }, { headers });
  const watches = Array.from({ length: 300 }, () => db.watch({ prefix, from: 'now' }, options)[Symbol.asyncIterator]());
  await Promise.all(watches.map((events) => events.next()));
  await db.set({ key: prefix }, { headers });
  let event = await watches[0].next();
  while (event.value.key.length === 0) event = await watches[0].next();
  t.is(`${Buffer.from(event.value.key)}`, 'many');
});

test('over gRPC a collection fails Get, and a Watch reports it as a put only if it asks for collections', async (t) => {
  const { db, url } = await start(t);
  const prefix = Buffer.from('tags');
  t.is((await fetch(url, { method: 'POST', headers, body: '["SADD","tags","a"]' })).status, 200);
  await t.throwsAsync(db.get({ key: prefix }, { headers }), { code: Code.FailedPrecondition });
  const firstChange = async (collections: boolean): Promise<unknown> => {
    for await (const event of db.watch({ prefix, collections }, { headers })) if (event.key.length !== 0) return event;
    return undefined;
  };
  t.like(await firstChange(true), { kind: WatchResponse_Kind.PUT, collection: 'set' });
  t.like(await firstChange(false), { kind: WatchResponse_Kind.COLLECTION, collection: 'set' });
});

test('gRPC reflection is also served as v1alpha', async (t) => {
  const { transport } = await start(t);
  const method = ServerReflection.method.serverReflectionInfo;
  const former = { ...method, parent: { ...ServerReflection, typeName: 'grpc.reflection.v1alpha.ServerReflection' } };
  async function* requests() {
    yield { messageRequest: { case: 'listServices' as const, value: '' } };
  }
  const { message } = await transport.stream(former, undefined, undefined, undefined, requests());
  const answers = [];
  for await (const { messageResponse } of message) answers.push(messageResponse);
  t.regex(JSON.stringify(answers), new RegExp(`${KeyValue.typeName}.*${Health.typeName}`));
});

test('the keep-alive timeout exceeds the 60 s of load balancers', async (t) => {
  const { url } = await managerServer(t);
  const seconds = /timeout=(\d+)/.exec((await fetch(`${url}/livez`)).headers.get('Keep-Alive') ?? '')?.[1];
  t.true(Number(seconds) > 60);
});

test('a stopping manager answers an accepted request, but does not run one pipelined behind it', async (t) => {
  const { manager } = await start(t);
  const socket = connectSocket(manager.address);
  const add = `POST /v1/kv/stops/add HTTP/1.1\r\nHost: m\r\nAuthorization: Bearer ${DATA_TOKEN}\r\nContent-Length: 2\r\n`;
  socket.write(`${add}Expect: 100-continue\r\n\r\n`);
  await once(socket, 'data');
  const closed = manager.close();
  socket.write(`{}${add}\r\n{}`);
  t.regex(await untilEnded(socket), /^HTTP\/1.1 200 .*Connection: close.*\r\n\r\n1$/is);
  await closed;
  t.is(await (await fetch(`${(await start(t)).url}/v1/kv/stops`, { headers })).text(), '1');
});

test('a stopping manager waits for a slow gRPC call', async (t) => {
  const calls = new EventEmitter();
  const { port, app, listener } = await grpcServer(t, { set: () => new Promise((done) => calls.emit('set', done)) });
  const db = createClient(KeyValue, createGrpcTransport({ baseUrl: `http://127.0.0.1:${port}` }));
  const call = db.set({ key }, { headers });
  const [finish] = await once(calls, 'set');
  app.stop();
  const closed = listener.close();
  setTimeout(finish, DRAIN_RESPONSES_MS + 200);
  await t.notThrowsAsync(call);
  await closed;
});
