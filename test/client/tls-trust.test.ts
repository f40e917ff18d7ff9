import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClientOptions, connect, MemDbError } from '@memdb/client';
import { tlsWantedFrame } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { TlsCredentials } from '../../src/platform/network/tls-credentials.js';
import { TlsTransport } from '../../src/platform/network/tls-transport.js';
import type { Transport } from '../../src/ports/transport.js';
import type { FakeCluster } from '../harness/support/fake-server.js';
import { exercise, startServers, urlOf } from '../harness/support/fake-servers.js';
import { TlsAuthority } from '../harness/support/tls-authority.js';
import type { Pair } from '../harness/support/tls-pair.js';

/** Long timeouts for a busy machine. Refusals do not wait for them. */
const LONG_TIMEOUTS = { connectTimeoutMs: 60_000, timeoutMs: 60_000 };

interface Certified {
  readonly authority: TlsAuthority;
  readonly transport: (pair: Pair) => Transport;
}

/** A certificate authority and a TLS transport factory. Without openssl it passes the test and returns undefined. */
async function certificates(t: ExecutionContext): Promise<Certified | undefined> {
  const authority = await TlsAuthority.make('authority of the test');
  if (authority === undefined) {
    t.log('skipped: there is no openssl to make certificates');
    t.pass();
    return undefined;
  }
  const transport = (pair: Pair): Transport =>
    new TlsTransport({
      credentials: new TlsCredentials({ ...pair, ca: authority.cert }),
      plainAnswer: tlsWantedFrame(),
    });
  return { authority, transport };
}

test.serial('a client runs its operations against three nodes over TLS', async (t) => {
  const certified = await certificates(t);
  if (certified === undefined) return;
  const { authority, transport } = certified;
  const cluster = await startServers(t, 3, transport(await authority.issue('nodes')));
  const db = await connect(urlOf(cluster), { ...LONG_TIMEOUTS, tls: { ca: authority.cert } });
  await exercise(t, db);
  await db.close();
});

test.serial('an IP address as the expected name is verified, and not sent', async (t) => {
  const certified = await certificates(t);
  if (certified === undefined) return;
  const { authority, transport } = certified;
  const url = urlOf(await startServers(t, 1, transport(await authority.issue('node'))));
  const connectTo = (servername: string) => connect(url, { ...LONG_TIMEOUTS, tls: { ca: authority.cert, servername } });
  await (await connectTo('127.0.0.1')).close();
  await t.throwsAsync(connectTo('127.0.0.2'), { code: 'tls-failed' });
});

test.serial('the CA file that a URL names is read again for new connections', async (t) => {
  const certified = await certificates(t);
  const other = await TlsAuthority.make('other');
  if (certified === undefined || other === undefined) return;
  const { authority, transport } = certified;
  const directory = await mkdtemp(join(tmpdir(), 'memdb-tls-'));
  t.teardown(() => rm(directory, { recursive: true }));
  const file = join(directory, 'who signs.pem');
  await writeFile(file, other.cert);
  const cluster = await startServers(t, 1, transport(await authority.issue('node')));
  const url = `${urlOf(cluster)}?ca=${encodeURIComponent(file)}`;
  await t.throwsAsync(() => connect(url, LONG_TIMEOUTS), { code: 'tls-failed' });
  await writeFile(file, other.cert + authority.cert);
  await using db = await connect(url, LONG_TIMEOUTS);
  await writeFile(file, 'half a fi');
  for (const session of cluster.servers[0]?.sessions ?? []) session.connection.destroy();
  t.is(await db.get('a'), undefined, 'those that were trusted before still are');
  const error = await t.throwsAsync(() => connect(url, LONG_TIMEOUTS), { instanceOf: MemDbError, code: 'bad-request' });
  t.regex(error.message, /who signs\.pem, cannot be used: it holds no certificate/);
});

test.serial('a TLS failure is reported at once, with advice', async (t) => {
  const certified = await certificates(t);
  if (certified === undefined) return;
  const { authority, transport } = certified;
  const trusting = { ...LONG_TIMEOUTS, tls: { ca: authority.cert } };
  const fails = async (cluster: FakeCluster, options: ClientOptions, says: RegExp): Promise<void> => {
    const error = await t.throwsAsync(() => connect(urlOf(cluster), options), { instanceOf: MemDbError });
    t.is(error.code, 'tls-failed');
    t.is(error.outcome, 'not-applied');
    t.regex(error.message, says);
  };
  const good = await startServers(t, 1, transport(await authority.issue('good')));
  await fails(good, { ...LONG_TIMEOUTS, tls: true }, /not signed by anybody trusted here.*ca=FILE/);
  await fails(good, LONG_TIMEOUTS, /speaks TLS: add tls=true/);
  const elsewhere = await authority.issue('elsewhere', { subjectAltName: 'DNS:elsewhere.example,IP:10.0.0.1' });
  const misnamed = await startServers(t, 1, transport(elsewhere));
  await fails(misnamed, trusting, /is for another name.*subjectAltNames/);
  const named = { ...trusting, tls: { ...trusting.tls, servername: 'elsewhere.example' } };
  await (await connect(urlOf(misnamed), named)).close();
  const expired = await startServers(t, 1, transport(await authority.issue('old', { days: 0 })));
  await fails(expired, trusting, /has expired: renew the file/);
});
