import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import test, { type ExecutionContext } from 'ava';
import { isExemptFromProxy } from '../../src/platform/network/https-agent.js';
import { openS3Store } from '../../src/platform/network/s3-store.js';
import { mayBeDamage } from '../../src/ports/object-store.js';
import { lacksPrograms } from '../harness/support/optional-programs.js';
import { TlsAuthority } from '../harness/support/tls-authority.js';
import { temporaryDirectory } from '../system/e2e/memdb-process.js';
import { loopbackEnvironment, S3_CREDENTIALS } from '../system/e2e/s3-process.js';

/** From 2 MiB on, the library sends an object in another way. */
const LARGE = new Uint8Array(3_000_000);
const LENT = `<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>a</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
  </Credentials></AssumeRoleWithWebIdentityResult></R>`;

async function listen(t: ExecutionContext, server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

test('a large object reaches a store with its own CA: directly, through a proxy, and by virtual host', async (t) => {
  if (lacksPrograms(t, 'openssl')) return;
  const authority = await TlsAuthority.make('of the store');
  const pair = await authority?.issue('store', { subjectAltName: 'IP:127.0.0.1,DNS:bucket.localhost' });
  const caFile = join(temporaryDirectory(t), 'ca.pem');
  writeFileSync(caFile, `${authority?.cert}`);
  const seen: string[] = [];
  let [status, busyAnswers] = [200, 0];
  const store = createSecureServer({ ...pair }, async (request, response) => {
    const isSts = (await buffer(request)).includes('WebIdentityToken');
    seen.push(isSts ? 'STS' : `${request.url?.split('?')[0]}`);
    response.writeHead(status).end(isSts ? LENT : '');
  });
  const port = await listen(t, store);
  // Whatever it is asked for, the proxy leads to that store.
  const proxy = createServer().on('connect', ({ url, headers }, socket) => {
    if (headers['proxy-authorization'] !== `Basic ${btoa('user:p@ss')}`)
      return void socket.end('HTTP/1.1 407 No\r\n\r\n');
    if (busyAnswers-- > 0) return void socket.end('HTTP/1.1 429 Later\r\n\r\n');
    seen.push(`tunnel to ${url?.split(':')[0]}`);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => {});
  });
  const HTTPS_PROXY = `user:p%40ss@127.0.0.1:${await listen(t, proxy)}`;
  const write = async (environment: Record<string, string>, host = '127.0.0.1'): Promise<string[]> => {
    const usual = { ...loopbackEnvironment(`https://${host}:${port}`), ...S3_CREDENTIALS, AWS_CA_BUNDLE: caFile };
    Object.assign(process.env, usual, environment);
    await (await openS3Store({ bucket: 'bucket', prefix: '', usesInstanceMetadata: false })).write('x', LARGE);
    return seen.splice(0);
  };

  t.deepEqual(await write({}), ['/bucket/x']);
  t.deepEqual(await write({ HTTPS_PROXY }), ['tunnel to 127.0.0.1', '/bucket/x']);
  t.deepEqual(await write({ HTTPS_PROXY, no_proxy: '127.0.0.0/8' }), ['/bucket/x']);
  t.deepEqual(await write({ HTTPS_PROXY, AWS_S3_ADDRESSING_STYLE: 'virtual' }, 'localhost'), [
    'tunnel to bucket.localhost',
    '/x',
  ]);
  const role = { AWS_ACCESS_KEY_ID: '', AWS_WEB_IDENTITY_TOKEN_FILE: caFile, AWS_ROLE_ARN: 'arn:aws:iam::1:role/r' };
  t.deepEqual((await write({ HTTPS_PROXY, ...role })).slice(0, 2), ['tunnel to 127.0.0.1', 'STS']);

  await t.throwsAsync(write({ HTTPS_PROXY }, 'localhost'), { message: /does not match certificate/ });
  await t.throwsAsync(write({ HTTPS_PROXY, AWS_CA_BUNDLE: '' }), { message: /CA in AWS_CA_BUNDLE/ });
  const refusal = await t.throwsAsync(write({ HTTPS_PROXY: `other${HTTPS_PROXY}` }), {
    message: /the proxy [\d.:]+ answers 407/,
  });
  t.false(mayBeDamage(refusal));
  [busyAnswers, seen.length] = [1, 0];
  t.deepEqual(await write({ HTTPS_PROXY, AWS_MAX_ATTEMPTS: '2' }), ['tunnel to 127.0.0.1', '/bucket/x']);
  busyAnswers = 1;
  t.false(mayBeDamage(await t.throwsAsync(write({ HTTPS_PROXY, AWS_MAX_ATTEMPTS: '1' }), { message: /answers 429/ })));
  for (status of [407, 429, 500])
    t.is(mayBeDamage(await t.throwsAsync(write({ AWS_MAX_ATTEMPTS: '1' }))), status === 500);
  await t.throwsAsync(write({ HTTPS_PROXY: `socks5://${HTTPS_PROXY}` }), { message: /HTTPS_PROXY must be a URL/ });
  await t.throwsAsync(write({ AWS_S3_ADDRESSING_STYLE: 'host' }), { message: /must be virtual, path or auto/ });
});

test('NO_PROXY names hosts, domains and ports', (t) => {
  for (const list of ['*', 's3.example', 'a, Example', '.example', '*.example', 's3.example:443'])
    t.true(isExemptFromProxy(list, 's3.example', 443), list);
  for (const list of ['', 'ample', 's3.example:80', '10.0.0.0/8,'])
    t.false(isExemptFromProxy(list, 's3.example', 443), list);
});
