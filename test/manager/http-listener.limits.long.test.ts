import { connect as connectSocket, type Socket } from 'node:net';
import {
  BODY_BYTES_MAX,
  CHECK_INTERVAL_MS,
  HEADER_BYTES_MAX,
  REQUEST_TIMEOUT_MS,
  VALUE_BODY_BYTES_MAX,
} from '@memdb/clustermanager/parts/limits.js';
import test, { type ExecutionContext } from 'ava';
import { DATA_TOKEN, TOKEN } from '../harness/support/manager-app.js';
import { type ManagerServer, managerServer, untilEnded } from '../harness/support/manager-server.js';
import { makeTlsPair } from '../harness/support/tls-pair.js';

/** Allowance for a busy machine. */
const SLACK_MS = 8000;

/** Sends `rest` one byte at a time, like a slowloris client, until the server closes the connection. */
async function trickle(socket: Socket, first: string, rest: string): Promise<{ text: string; tookMs: number }> {
  const startedMs = performance.now();
  socket.write(first);
  let at = 0;
  const timer = setInterval(() => {
    if (rest !== '' && socket.writable) socket.write(rest[at++ % rest.length] ?? '');
  }, 200);
  const text = await untilEnded(socket);
  clearInterval(timer);
  return { text, tookMs: performance.now() - startedMs };
}

/** Asserts a 408 or no response at all, within the request timeout. */
function endsInTime(t: ExecutionContext, { text, tookMs }: { text: string; tookMs: number }, what: string): void {
  t.regex(text, /^(HTTP\/1\.1 408 |$)/, what);
  t.true(tookMs < REQUEST_TIMEOUT_MS + CHECK_INTERVAL_MS + SLACK_MS, `${what}: ${Math.round(tookMs)} ms`);
}

async function checkSlowClientsClosed(t: ExecutionContext, server: ManagerServer): Promise<void> {
  const head = `PUT /api/v1/keys/k HTTP/1.1\r\nHost: manager\r\nAuthorization: Bearer ${TOKEN}\r\n`;
  const [silent, slowHeader, slowBody] = await Promise.all([server.open(), server.open(), server.open()]);
  const ends = await Promise.all([
    trickle(silent, '', ''),
    trickle(slowHeader, 'GET /livez HTTP/1.1\r\nHost: manager\r\nX-Slow: ', 'x'),
    trickle(slowBody, `${head}Content-Type: application/json\r\nContent-Length: 1000\r\n\r\n{"value":"`, 'x'),
  ]);
  for (const [index, what] of ['silent', 'slow header', 'slow body'].entries()) {
    const end = ends[index];
    if (end !== undefined) endsInTime(t, end, what);
  }
}

test('a client that is silent, or sends headers or body byte by byte, is disconnected in time', async (t) => {
  await checkSlowClientsClosed(t, await managerServer(t));
});

test('an upload that keeps making progress may outlast the request timeout', async (t) => {
  const server = await managerServer(t);
  let stored = 0;
  const set = async (_key: unknown, value: Uint8Array): Promise<void> => {
    stored = value.length;
  };
  Object.assign(server.app.context.link.client ?? {}, { set });
  const [pieces, pieceBytes] = [60, 4096];
  const socket = await server.open();
  const length = pieces * pieceBytes;
  const head = `PUT /v1/kv/k HTTP/1.1\r\nHost: manager\r\nAuthorization: Bearer ${DATA_TOKEN}\r\nConnection: close\r\n`;
  socket.write(`${head}Content-Length: ${length}\r\n\r\n`);
  const ended = untilEnded(socket);
  const startedMs = performance.now();
  for (let piece = 0; piece < pieces; piece++) {
    await new Promise((resolve) => setTimeout(resolve, (1.2 * REQUEST_TIMEOUT_MS) / pieces));
    socket.write('x'.repeat(pieceBytes));
  }
  t.true(performance.now() - startedMs > REQUEST_TIMEOUT_MS + CHECK_INTERVAL_MS);
  t.regex(await ended, /^HTTP\/1\.1 204 /);
  t.is(stored, length);
});

test('slow TLS clients, and those that never start the handshake, are disconnected in time', async (t) => {
  const tls = await makeTlsPair('slow');
  if (tls === undefined) {
    t.log('skipped: there is no openssl to make a certificate');
    t.pass();
    return;
  }
  const server = await managerServer(t, { tls });
  const bare = connectSocket({ host: '127.0.0.1', port: server.port });
  bare.on('error', () => {});
  const [end] = await Promise.all([trickle(bare, '', ''), checkSlowClientsClosed(t, server)]);
  endsInTime(t, end, 'no handshake');
});

test('oversized headers and bodies are refused before buffering, with or without Content-Length', async (t) => {
  const server = await managerServer(t);
  const headers = { Authorization: `Bearer ${TOKEN}`, 'Content-Type': 'application/json' };
  const long = await fetch(`${server.url}/livez`, { headers: { 'X-Long': 'x'.repeat(HEADER_BYTES_MAX) } });
  t.is(long.status, 431);
  t.is((await fetch(`${server.url}/${'x'.repeat(HEADER_BYTES_MAX)}`)).status, 431);
  t.is((await fetch(`${server.url}/livez`, { headers: { 'X-Long': 'x'.repeat(HEADER_BYTES_MAX / 2) } })).status, 200);
  for (const [path, method, bytesMax] of [
    ['/login', 'POST', BODY_BYTES_MAX],
    ['/counters/c/add', 'POST', BODY_BYTES_MAX],
    ['/keys/k', 'PUT', VALUE_BODY_BYTES_MAX],
  ] as const) {
    const body = JSON.stringify({ value: 'x'.repeat(bytesMax) });
    const response = await fetch(`${server.url}/api/v1${path}`, { method, headers, body });
    t.deepEqual([response.status, ((await response.json()) as { code: string }).code], [413, 'body-too-large'], path);
  }
  // An endless chunked body, without a Content-Length.
  const socket = await server.open();
  socket.write('POST /api/v1/login HTTP/1.1\r\nHost: manager\r\nContent-Type: application/json\r\n');
  socket.write('Transfer-Encoding: chunked\r\n\r\n');
  const ended = untilEnded(socket);
  let sent = 0;
  const chunk = `1000\r\n${'x'.repeat(0x1000)}\r\n`;
  while (!socket.destroyed && !socket.readableEnded && sent < 256 * BODY_BYTES_MAX) {
    if (!socket.write(chunk)) {
      await new Promise((resolve) => socket.once('drain', resolve).once('close', resolve).once('end', resolve));
    } else await new Promise(setImmediate);
    sent += chunk.length;
  }
  t.regex(await ended, /^HTTP\/1\.1 413 /);
});

test('a malformed request line is refused, and the server keeps serving', async (t) => {
  const server = await managerServer(t);
  for (const line of [
    'GET // HTTP/1.1',
    'GET http://[ HTTP/1.1',
    'GET * HTTP/1.1',
    'NONSENSE',
    'GET /\u0000 HTTP/1.1',
  ]) {
    const socket = await server.open();
    const ended = untilEnded(socket);
    socket.write(`${line}\r\nHost: manager\r\nConnection: close\r\n\r\n`);
    t.regex(await ended, /^HTTP\/1\.1 4\d\d /, line);
  }
  t.is((await fetch(`${server.url}/livez`)).status, 200);
});
