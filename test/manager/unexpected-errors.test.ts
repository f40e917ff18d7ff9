import { once } from 'node:events';
import { connect } from 'node:http2';
import { logUnexpectedErrors } from '@memdb/clustermanager/parts/events/unexpected-errors.js';
import { GrpcListener } from '@memdb/clustermanager/parts/platform/grpc-listener.js';
import test from 'ava';
import { managerApp, TOKEN } from '../harness/support/manager-app.js';
import { managerServer, untilEnded, upgradeRequest } from '../harness/support/manager-server.js';
import { PLANTED } from '../harness/support/unexpected-errors.js';

test('an unexpected error in the manager closes its connection, and is logged and counted once', async (t) => {
  const [count, lines] = [{ value: 0 }, [] as string[]];
  const isOwn = (message: unknown) => `${message}`.includes(`${PLANTED} token`);
  t.teardown(
    logUnexpectedErrors({
      counter: () => count,
      log: (level, event, fields) => void (isOwn(fields?.message) && lines.push(`${level} ${event}`)),
    }),
  );
  const server = await managerServer(t);
  server.app.context.tokens.verify = () => {
    throw new TypeError(`${PLANTED} token`);
  };
  const answerTo = async (request: string) => {
    const socket = await server.open();
    socket.write(request);
    return untilEnded(socket);
  };
  for (const path of ['/api/v1/nodes', '/v1/kv/a'])
    t.regex(
      await answerTo(`GET ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${TOKEN}\r\n\r\n`),
      /^HTTP\/1.1 500/,
    );
  t.is(await answerTo(upgradeRequest()), '');
  t.deepEqual(lines, Array(3).fill('error unexpected-error'));
  t.true(count.value >= 3);
  t.is((await fetch(`${server.url}/livez`)).status, 200);
});

test.serial('an unexpected error outside a gRPC method ends its call, and is reported', async (t) => {
  const reported: unknown[] = [];
  const error = new TypeError(PLANTED);
  const calls = new Map([['/a', () => Promise.reject(error)]]);
  const listener = new GrpcListener({
    tls: undefined,
    calls,
    unaryCalls: new Map(),
    onUnexpectedError: (one) => void reported.push(one),
  });
  await listener.listen({ host: '127.0.0.1', port: 0 });
  const session = connect(`http://127.0.0.1:${listener.address?.port}`);
  t.teardown(() => listener.close());
  for (const authority of ['a:b:[', 'a'])
    await once(session.request({ ':method': 'POST', ':path': '/a', ':authority': authority }).end().resume(), 'close');
  session.destroy();
  t.deepEqual(reported, [error, error], 'a malformed authority causes no other');
});

test.serial('a client that hangs up within its body causes no unexpected error', async (t) => {
  const count = { value: 0 };
  t.teardown(logUnexpectedErrors({ counter: () => count, log: () => {} }));
  const app = managerApp({});
  const headers = {
    Authorization: `Bearer ${TOKEN}`,
    'Content-Type': 'application/json',
    'Transfer-Encoding': 'chunked',
  };
  for (const path of ['/api/v1/login', '/memdb.v1.KeyValue/Set', '/v1/batch']) {
    const body = new ReadableStream({ pull: (stream) => stream.error(new Error('aborted')) });
    const request = new Request(`http://a${path}`, { method: 'POST', headers, body, duplex: 'half' });
    t.is((await app.send(request)).status, 400, path);
  }
  t.is(count.value, 0);
});
