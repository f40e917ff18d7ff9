import { connect } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { type HealthCallbacks, HttpHealth } from '../../src/platform/network/http-health.js';

async function start(
  t: ExecutionContext,
  callbacks: Partial<HealthCallbacks> = {},
  unexpected: unknown[] = [],
): Promise<{ url: string; port: number }> {
  const health = new HttpHealth(
    {
      live: () => undefined,
      ready: () => undefined,
      metrics: async () => 'memdb_x 1\n',
      ...callbacks,
    },
    (error) => unexpected.push(error),
  );
  const bound = await health.listen({ host: '127.0.0.1', port: 0 });
  t.teardown(() => health.close());
  return { url: `http://127.0.0.1:${bound.port}`, port: bound.port };
}

test('the readiness probe of a live but unready node fails with the reason', async (t) => {
  let reason: string | undefined = 'reading the log: 40 %';
  const { url } = await start(t, { ready: () => reason });
  const before = await fetch(`${url}/readyz`);
  t.is(before.status, 503);
  t.is(await before.text(), 'reading the log: 40 %\n');
  t.is((await fetch(`${url}/livez`)).status, 200);
  reason = undefined;
  t.is((await fetch(`${url}/readyz?verbose`)).status, 200);
});

test('/metrics answers in the Prometheus text format', async (t) => {
  const { url } = await start(t);
  const response = await fetch(`${url}/metrics`);
  t.is(response.headers.get('content-type'), 'text/plain; version=0.0.4; charset=utf-8');
  t.is(await response.text(), 'memdb_x 1\n');
});

test('a failure to collect metrics fails only that HTTP request', async (t) => {
  const { url } = await start(t, { metrics: () => Promise.reject(new Error('broken gauge')) });
  t.is((await fetch(`${url}/metrics`)).status, 500);
  t.is((await fetch(`${url}/livez`)).status, 200);
});

test('HEAD answers without a body; other methods and paths are refused in plain text', async (t) => {
  const { url } = await start(t);
  const head = await fetch(`${url}/livez`, { method: 'HEAD' });
  t.is(head.status, 200);
  t.is(await head.text(), '');
  const post = await fetch(`${url}/livez`, { method: 'POST', body: 'x' });
  t.is(post.status, 405);
  t.is(post.headers.get('allow'), 'GET, HEAD');
  const missing = await fetch(`${url}/`);
  t.is(missing.status, 404);
  t.true((await missing.text()).includes('/readyz'));
});

test('a request with oversized headers is refused', async (t) => {
  const { url } = await start(t);
  const response = await fetch(`${url}/livez`, { headers: { padding: 'x'.repeat(20_000) } });
  t.is(response.status, 431);
});

test('a malformed HTTP request closes only its own connection', async (t) => {
  const { url, port } = await start(t);
  const reply = await new Promise<string>((resolve, reject) => {
    const socket = connect(port, '127.0.0.1', () => socket.write('\0\x01garbage\r\n\r\n'));
    let text = '';
    socket.on('data', (bytes) => {
      text += bytes.toString('latin1');
    });
    socket.on('close', () => resolve(text));
    socket.on('error', reject);
  });
  t.true(reply.startsWith('HTTP/1.1 400'));
  t.is((await fetch(`${url}/livez`)).status, 200);
});

test('listening on an address in use rejects with an error instead of crashing', async (t) => {
  const { port } = await start(t);
  const second = new HttpHealth({ live: () => undefined, ready: () => undefined, metrics: async () => '' }, () => {});
  await t.throwsAsync(second.listen({ host: '127.0.0.1', port }), { code: 'EADDRINUSE' });
});

test('an unexpected error of a probe is reported, and closes only its connection', async (t) => {
  const [error, unexpected] = [new TypeError('a defect'), [] as unknown[]];
  const { url } = await start(t, { ready: () => Promise.reject(error) }, unexpected);
  await t.throwsAsync(fetch(`${url}/readyz`), { message: 'fetch failed' });
  t.deepEqual([unexpected, (await fetch(`${url}/livez`)).status], [[error], 200]);
});
