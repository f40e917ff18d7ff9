import { request } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { reportUnexpected } from '@memdb/clustermanager/parts/events/unexpected-errors.js';
import { HttpListener } from '@memdb/clustermanager/parts/platform/http-listener.js';
import test from 'ava';
import { makeTlsPair } from '../harness/support/tls-pair.js';

test('the HTTPS listener switches to a new certificate, unless it does not match its key', async (t) => {
  const [first, second] = [await makeTlsPair('first'), await makeTlsPair('second')];
  if (first === undefined || second === undefined) {
    t.log('skipped: there is no openssl to make a certificate');
    t.pass();
    return;
  }
  const listener = new HttpListener({
    onUnexpectedError: reportUnexpected,
    tls: first,
    answer: () => new Response('ok'),
    onUpgrade: () => {},
  });
  const { port } = await listener.listen({ host: '127.0.0.1', port: 0 });
  t.teardown(() => listener.close());
  const ask = (ca: string, headers: Record<string, string> = {}): Promise<string> =>
    new Promise((resolve, reject) => {
      const asked = request({ host: '127.0.0.1', port, ca, headers, agent: false }, (response) => {
        response.resume();
        const { subject } = (response.socket as TLSSocket).getPeerCertificate();
        response.on('end', () => resolve(`${response.statusCode} ${subject.CN}`));
      });
      asked.on('error', reject);
      asked.end();
    });
  t.is(await ask(first.cert), '200 first');
  t.is(await ask(first.cert, { 'X-Long': 'x'.repeat(40_000) }), '431 first', 'headers are bounded');
  t.throws(() => listener.setTls({ cert: second.cert, key: first.key }));
  t.is(await ask(first.cert), '200 first');
  listener.setTls(second);
  t.is(await ask(second.cert), '200 second');
  await t.throwsAsync(ask(first.cert), undefined, 'who trusts the first alone is shown another');
});
