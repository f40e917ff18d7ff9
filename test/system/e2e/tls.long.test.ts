import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { type Client, connect, MemDbError } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { TlsAuthority } from '../../harness/support/tls-authority.js';
import type { Pair } from '../../harness/support/tls-pair.js';
import { freePorts } from './free-ports.js';
import { type Program, runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';

/** Allows for a busy machine. */
const LONG_TIMEOUT_FLAGS = ['--timeout', '30s'];

/** Three nodes with a certificate each, and the keys of all. */
class SecureNodes {
  readonly directory: string;
  readonly port: number;
  readonly authority: TlsAuthority;
  readonly caFile: string;
  #secrets: Record<string, string> = {};

  constructor(directory: string, port: number, authority: TlsAuthority) {
    this.directory = directory;
    this.port = port;
    this.authority = authority;
    this.caFile = join(directory, 'ca.pem');
    writeFileSync(this.caFile, authority.cert);
  }

  get seeds(): string {
    return [0, 1, 2].map((offset) => `127.0.0.1:${this.port + offset}`).join(',');
  }

  url(role: 'client' | 'admin' = 'client'): string {
    return `memdb://${role}:${this.#secrets[role]}@${this.seeds}/`;
  }

  async prepare(t: ExecutionContext): Promise<void> {
    const { directory } = this;
    let keys = '';
    for (const role of ['node', 'client', 'admin']) {
      const made = await runMemDb(t, ['keygen', '--role', role, '--id', role], { directory });
      const table = made.stdout.toString();
      keys += table;
      this.#secrets[role] = /secret = "([^"]+)"/.exec(table)?.[1] ?? '';
    }
    writeFileSync(join(directory, 'keys.toml'), keys, { mode: 0o600 });
    for (const index of [0, 1, 2]) {
      mkdirSync(join(directory, `node${index}`));
      this.install(index, await this.authority.issue(`node-${index}`));
    }
  }

  install(index: number, { cert, key }: Pair): void {
    writeFileSync(join(this.directory, `node${index}`, 'cert.pem'), cert);
    writeFileSync(join(this.directory, `node${index}`, 'key.pem'), key, { mode: 0o600 });
  }

  /** `mode` is the node's stage in the migration to TLS. */
  start(t: ExecutionContext, index: number, mode: 'none' | 'both' | 'only' = 'only', ...words: string[]): Program {
    const at = join(this.directory, `node${index}`);
    const port = this.port + index;
    const tls = [`tls.cert=${at}/cert.pem`, `tls.key=${at}/key.pem`, `tls.ca=${this.caFile}`];
    const settings = [
      'cluster.founders=3',
      'cluster.bootstrap_wait=0s',
      `auth.keys_file=${this.directory}/keys.toml`,
      ...(mode === 'none' ? [] : tls),
      ...(mode === 'both' ? ['tls.plain=accepted'] : []),
    ].flatMap((setting) => ['--set', setting]);
    const where = ['--data', join(at, 'data'), '--listen', `127.0.0.1:${port}`, '--http', `127.0.0.1:${port + 100}`];
    return startMemDb(t, ['server', ...where, '--seeds', this.seeds, ...settings, ...words], {
      directory: this.directory,
    });
  }

  /** The name on the certificate that a new connection is shown. */
  async shownBy(index: number): Promise<string> {
    return await new Promise((resolve, reject) => {
      const socket = connectTls({ host: '127.0.0.1', port: this.port + index, ca: this.authority.cert }, () => {
        resolve(String(socket.getPeerCertificate().subject.CN));
        socket.destroy();
      });
      socket.on('error', reject);
    });
  }
}

async function prepared(t: ExecutionContext): Promise<SecureNodes | undefined> {
  const authority = await TlsAuthority.make('authority of the test');
  if (authority === undefined) {
    t.log('skipped: there is no openssl to make certificates');
    t.pass();
    return undefined;
  }
  const nodes = new SecureNodes(temporaryDirectory(t), await freePorts(t, 3), authority);
  await nodes.prepare(t);
  return nodes;
}

test('nodes, clients, CLI and manager use TLS, and a certificate is renewed without a restart', async (t) => {
  const nodes = await prepared(t);
  if (nodes === undefined) return;
  const { directory, caFile, port } = nodes;
  const programs = [0, 1, 2].map((index) => nodes.start(t, index));
  await Promise.all(programs.map((program) => program.logged('serving')));

  const url = `${nodes.url()}?ca=${caFile}`;
  const at = { directory, environment: { MEMDB_URL: url } };
  await using db = await connect(nodes.url(), {
    tls: { ca: nodes.authority.cert },
    connectTimeoutMs: 30_000,
    timeoutMs: 30_000,
  });
  while (db.stats.connections < 3) await new Promise((resolve) => setTimeout(resolve, 50));
  await untilAllTakePart(db);
  t.is((await runMemDb(t, ['set', 'k', 'v', ...LONG_TIMEOUT_FLAGS], at)).code, 0);
  t.is((await runMemDb(t, ['get', 'k', ...LONG_TIMEOUT_FLAGS], at)).stdout.toString(), 'v');

  const metrics = await new Promise<string>((resolve, reject) => {
    get({ host: '127.0.0.1', port: port + 100, path: '/metrics', ca: nodes.authority.cert }, (response) => {
      let text = '';
      response.on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () => resolve(text));
    }).on('error', reject);
  });
  t.regex(metrics, /^memdb_tls_certificate_expires_seconds 1\d{5}$/m);

  // No authority is trusted implicitly, and a plaintext client gets an error that asks for TLS.
  for (const [wrong, says] of [
    [`${nodes.url()}?tls=true`, /not signed by anybody trusted here.*ca=FILE/],
    [nodes.url(), /speaks TLS: add tls=true/],
  ] as const) {
    const refused = await runMemDb(t, ['get', 'k', '--json', '--url', wrong, ...LONG_TIMEOUT_FLAGS], { directory });
    const { error } = JSON.parse(refused.stdout.toString());
    t.is(error.code, 'tls-failed');
    t.regex(error.message, says);
    t.is(refused.code, 1);
  }

  const managed = startMemDb(
    t,
    ['manager', '--listen', `127.0.0.1:${port + 400}`, '--seeds', nodes.seeds, '--set', `tls.ca=${caFile}`].concat([
      '--set',
      `auth.keys_file=${directory}/keys.toml`,
    ]),
    { directory },
  );
  await managed.logged('listening');
  const ready = async (): Promise<number> => (await fetch(`http://127.0.0.1:${port + 400}/readyz`)).status;
  while ((await ready()) !== 200) await new Promise((resolve) => setTimeout(resolve, 50));

  // A mismatched pair is ignored. A valid one applies to new connections, and open ones continue.
  const renewed = await nodes.authority.issue('renewed');
  nodes.install(0, { cert: renewed.cert, key: (await nodes.authority.issue('other')).key });
  const kept = await programs[0]?.logged('certificate-kept');
  t.regex(String(kept?.message), /key\.pem: is not the private key of the first certificate/);
  const elsewhere = await nodes.authority.issue('elsewhere', { subjectAltName: 'IP:127.0.0.2' });
  nodes.install(0, elsewhere);
  await programs[0]?.logged('certificate-kept', 1);
  t.is(await nodes.shownBy(0), 'node-0');
  const status = async (timeout = '30s'): Promise<string> =>
    String((await runMemDb(t, ['status', '--timeout', timeout], at)).stdout);
  const warned = await status();
  t.regex(warned, /warning .*: the certificate in use stays, .*does not name 127.0.0.1/);
  t.regex(warned, /warning +nodes 1, 2, 3: the certificate or its issuer expires at/);
  nodes.install(0, renewed);
  await programs[0]?.logged('certificate-reloaded');
  t.is(await nodes.shownBy(0), 'renewed');
  t.is(await nodes.shownBy(1), 'node-1');
  t.is(await db.get('k'), 'v');
  t.is(db.stats.connectionsLost, 0);

  // The others dial it again, and see the new one.
  programs[1]?.signal('SIGKILL');
  await programs[1]?.ended;
  nodes.install(1, elsewhere);
  t.is((await nodes.start(t, 1, 'only', '--check-config').ended).code, 1);
  const misnamed = nodes.start(t, 1);
  t.regex(String((await misnamed.logged('config-warning')).message), /does not name 127.0.0.1/);
  await programs[0]?.logged('peer-handshake-failed');
  // The command waits for that node until its timeout, so it gets the shortest that this machine allows.
  let report = '';
  for (let seconds = 1; seconds <= 32 && !report.includes('cannot be used'); seconds *= 2)
    report = await status(`${seconds}s`);
  t.regex(report, /problem +node \d runs, but cannot be used: .* is for another name/);
  nodes.install(1, renewed);
  await misnamed.logged('certificate-reloaded');
  await untilAllTakePart(db);
});

test('peers refuse a node whose certificate is for another host, and log why', async (t) => {
  const nodes = await prepared(t);
  if (nodes === undefined) return;
  nodes.install(2, await nodes.authority.issue('elsewhere', { subjectAltName: 'DNS:elsewhere.example' }));
  const [first] = [0, 1, 2].map((index) => nodes.start(t, index));
  const refused = await first?.until(
    () => /"event":"peer-handshake-failed".*for another name.*subjectAltNames/.exec(first.stderr),
    'why it is refused',
  );
  t.truthy(refused);
});

/** Waits until writes at consistency `all` succeed, which shows that the nodes have reconnected. */
async function untilAllTakePart(db: Client): Promise<void> {
  for (;;) {
    try {
      for (let at = 0; at < 20; at++) await db.set(`all ${at}`, 'v', { consistency: 'all' });
      return;
    } catch (error) {
      if (!(error instanceof MemDbError) || error.code !== 'unavailable') throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

test('a running cluster migrates to TLS node by node without downtime', async (t) => {
  const nodes = await prepared(t);
  if (nodes === undefined) return;
  const programs = [0, 1, 2].map((index) => nodes.start(t, index, 'none'));
  await Promise.all(programs.map((program) => program.logged('serving')));
  const changeTo = async (mode: 'both' | 'only', url: string): Promise<void> => {
    await using db = await connect(url, { connectTimeoutMs: 30_000, timeoutMs: 30_000 });
    for (const index of [0, 1, 2]) {
      programs[index]?.signal('SIGTERM');
      t.is((await programs[index]?.ended)?.code, 0);
      await db.set('k', `${mode} without ${index}`);
      const program = nodes.start(t, index, mode);
      programs[index] = program;
      await program.logged('serving');
      await untilAllTakePart(db);
      t.notRegex(program.stderr, /peer-handshake-failed/);
    }
  };
  await changeTo('both', nodes.url());
  await changeTo('only', `${nodes.url()}?ca=${nodes.caFile}`);
  await t.throwsAsync(() => connect(nodes.url(), { connectTimeoutMs: 30_000 }), { code: 'tls-failed' });
});
