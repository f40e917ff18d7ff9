import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { setImmediate as turn } from 'node:timers/promises';
import { VIEWER_BYTES_MAX, VIEWER_SILENCE_MS, VIEWERS_MAX } from '@memdb/clustermanager/parts/limits.js';
import test, { type ExecutionContext } from 'ava';
import { WebSocket } from 'ws';
import { TOKEN } from '../harness/support/manager-app.js';
import { type ManagerServer, managerServer, untilEnded, upgradeRequest } from '../harness/support/manager-server.js';
import { makeTlsPair, type Pair } from '../harness/support/tls-pair.js';

/** Far more than the kernel buffers for one connection. */
const EMITTED_BYTES_MAX = 64 * 1024 * 1024;
const MESSAGE_BYTES = 64 * 1024;

/** Emits events until a viewer is dropped, and returns the bytes emitted. Fails if none is dropped. */
async function emitUntilDropped(t: ExecutionContext, { app, feed }: ManagerServer): Promise<number> {
  const viewers = feed.viewers;
  for (let emitted = MESSAGE_BYTES; emitted <= EMITTED_BYTES_MAX; emitted += MESSAGE_BYTES) {
    app.context.events.add('told', 'info', 'x'.repeat(MESSAGE_BYTES));
    // Lets the sockets do their I/O.
    await turn();
    await turn();
    if (feed.viewers < viewers) return emitted;
  }
  t.fail(`${EMITTED_BYTES_MAX} bytes were told and the viewer that reads none of them is still there`);
  return EMITTED_BYTES_MAX;
}

/** A viewer that reads everything. */
function reader({ url }: ManagerServer, tls: Pair | undefined, after = ''): { socket: WebSocket; bytes: () => number } {
  let bytes = 0;
  const target = `${url.replace(/^http/, 'ws')}/live${after}`;
  const socket = new WebSocket(target, ['memdb.live.v1', `token.${TOKEN}`], tls === undefined ? {} : { ca: tls.cert });
  socket.on('message', (data: Buffer) => {
    bytes += data.length;
  });
  return { socket, bytes: () => bytes };
}

function opened(socket: WebSocket): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('open', resolve);
    socket.once('error', reject);
  });
}

for (const scheme of ['ws', 'wss'] as const) {
  test(`the live feed drops a viewer that does not read, while a second viewer gets every event: ${scheme}`, async (t) => {
    const tls = scheme === 'wss' ? await makeTlsPair('live') : undefined;
    if (scheme === 'wss' && tls === undefined) {
      t.log('skipped: there is no openssl to make a certificate');
      t.pass();
      return;
    }
    const server = await managerServer(t, tls === undefined ? {} : { tls });
    const { app, feed } = server;
    const fast = reader(server, tls);
    await opened(fast.socket);
    const slow = await server.openLive();
    t.is(feed.viewers, 2);
    const emitted = await emitUntilDropped(t, server);
    t.true(emitted > VIEWER_BYTES_MAX, 'not before the bound');
    t.is(feed.viewers, 1);
    slow.destroy();
    while (fast.bytes() < emitted) await turn();
    t.is(fast.socket.readyState, WebSocket.OPEN);

    // It reconnects with its cursor, gets the missed events, and does not read those either.
    const seen = app.context.events.recent.at(-4)?.cursor;
    const again = await server.openLive(seen);
    t.is(feed.viewers, 2);
    await emitUntilDropped(t, server);
    t.is(feed.viewers, 1);
    again.destroy();
    const last = app.context.events.recent.slice(-3);
    const resumed = reader(server, tls, `?after=${app.context.events.recent.at(-4)?.cursor}`);
    const hello = new Promise<string>((resolve) => resumed.socket.once('message', (data) => resolve(String(data))));
    const { complete, events } = JSON.parse(await hello) as { complete: boolean; events: { cursor: string }[] };
    t.true(complete);
    t.deepEqual(
      events.map(({ cursor }) => cursor),
      last.map(({ cursor }) => cursor),
    );
    fast.socket.terminate();
    resumed.socket.terminate();
  });
}

test('the live feed drops a silent viewer, and closes with 4401 when a token expires', async (t) => {
  const server = await managerServer(t);
  const { app, feed } = server;
  const silent = await server.openLive();
  const { token } = (await (await app.call('POST', '/login', { adminKey: app.adminKey })).json()) as { token: string };
  const loggedIn = new WebSocket(`${server.url.replace(/^http/, 'ws')}/live`, ['memdb.live.v1', `token.${token}`]);
  await opened(loggedIn);
  const code = new Promise((resolve) => loggedIn.once('close', resolve));
  t.is(feed.viewers, 2);
  app.nowMs += VIEWER_SILENCE_MS + 1;
  loggedIn.send('here');
  loggedIn.ping();
  // The pong proves that the earlier message has arrived.
  await new Promise((resolve) => loggedIn.once('pong', resolve));
  feed.tick();
  while (feed.viewers > 1) await turn();
  t.is(feed.viewers, 1, 'the one that answered');
  silent.destroy();
  app.nowMs += 60_000;
  feed.tick();
  t.is(await code, 4401);
});

test('the number of live feed viewers is bounded', async (t) => {
  const server = await managerServer(t);
  const viewers = await Promise.all(Array.from({ length: VIEWERS_MAX }, () => server.openLive()));
  await t.throwsAsync(server.openLive(), { message: /503/ });
  viewers[0]?.destroy();
  while (server.feed.viewers === VIEWERS_MAX) await turn();
  await t.notThrowsAsync(server.openLive());
});

test('the live feed accepts any Origin with a token, and refuses a request without one', async (t) => {
  const server = await managerServer(t);
  const ask = async (origin: string, token?: string): Promise<string> => {
    const socket = await server.open();
    socket.write(upgradeRequest({ more: [`Origin: ${origin}`], ...(token === undefined ? {} : { token }) }));
    const [first = ''] = await new Promise<string[]>((resolve) => {
      socket.once('data', (data: Buffer) => resolve(data.toString('latin1').split('\r\n')));
    });
    return first;
  };
  for (const origin of ['http://manager', 'https://manager', 'https://ops.example:8443', 'null'])
    t.regex(await ask(origin), /^HTTP\/1\.1 101 /, origin);
  t.regex(await ask('http://evil.example', ''), /^HTTP\/1\.1 401 /);
});

test('any configured token works for the API and the live feed, in a header or a subprotocol', async (t) => {
  const tokens = [
    'b'.repeat(64),
    `${randomBytes(32).toString('base64').slice(0, 40)}+/=`,
    'correct horse battery staple, and more',
    'Zwölf große Bäume stehen vor dem Haus',
  ];
  for (const token of tokens) {
    const server = await managerServer(t, { token });
    // As a program sends it: UTF-8.
    const authorization = `Bearer ${Buffer.from(token).toString('latin1')}`;
    const answer = await fetch(`${server.url}/api/v1/events`, { headers: { Authorization: authorization } });
    t.is(answer.status, 200, token);
    const url = `${server.url.replace(/^http/, 'ws')}/live`;
    const encoded = `token.${Buffer.from(token).toString('base64url')}`;
    for (const [protocols, headers] of [
      [['memdb.live.v1'], { Authorization: authorization }],
      [['memdb.live.v1', encoded], {}],
    ] as const) {
      const socket = new WebSocket(url, [...protocols], { headers });
      await t.notThrowsAsync(opened(socket), token);
      t.is(socket.protocol, 'memdb.live.v1');
      socket.terminate();
    }
  }
});

test('every 401 response has a WWW-Authenticate header', async (t) => {
  const server = await managerServer(t);
  const login = { method: 'POST', body: '{"adminKey":"wrong"}', headers: { 'Content-Type': 'application/json' } };
  const refused = [await fetch(`${server.url}/api/v1/login`, login), await fetch(`${server.url}/api/v1/nodes`)];
  for (const { status, headers, url } of refused)
    t.deepEqual([status, headers.get('www-authenticate')], [401, 'Bearer'], url);
  const socket = await server.open();
  const ended = untilEnded(socket);
  socket.write(upgradeRequest({ token: 'wrong' }));
  t.regex(await ended, /^HTTP\/1\.1 401 .*\r\nWWW-Authenticate: Bearer\r\n/s);
});

/** Whether the peer has closed the connection fully, not just its half: a write then causes a reset. */
async function isFullyClosed(socket: Socket): Promise<boolean> {
  for (let attempt = 0; attempt < 10_000 && !socket.closed; attempt++) {
    socket.write('x');
    await turn();
  }
  return socket.closed;
}

test('an invalid WebSocket upgrade is refused and closed, even if the client keeps its half open', async (t) => {
  const server = await managerServer(t);
  for (const [request, status] of [
    [upgradeRequest({ token: '' }), 401],
    [upgradeRequest({ token: 'wrong' }), 401],
    [upgradeRequest({ path: '/other' }), 404],
    [upgradeRequest({ path: '//' }), 400],
    [upgradeRequest({ path: '/live?after=%' }), 101],
    [upgradeRequest().replace('Version: 13', 'Version: 7'), 400],
  ] as const) {
    const socket = await server.open();
    const ended = untilEnded(socket);
    socket.write(request);
    if (status === 101) socket.destroy();
    else {
      t.regex(await ended, new RegExp(`^HTTP/1\\.1 ${status} `), request);
      t.true(await isFullyClosed(socket), request);
    }
  }
});

test('the manager survives a connection reset during a refused WebSocket upgrade', async (t) => {
  const server = await managerServer(t);
  for (let attempt = 0; attempt < 50; attempt++) {
    const socket = await server.open();
    socket.write(upgradeRequest({ token: 'wrong' }));
    if (attempt % 2 === 0) await turn();
    socket.resetAndDestroy();
  }
  t.is((await fetch(`${server.url}/livez`)).status, 200);
});
