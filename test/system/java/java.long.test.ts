import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { connect } from '@memdb/client';
import { tlsWantedFrame } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { TlsCredentials } from '../../../src/platform/network/tls-credentials.js';
import { TlsTransport } from '../../../src/platform/network/tls-transport.js';
import { startServers, urlOf } from '../../harness/support/fake-servers.js';
import { type CertificateOptions, TlsAuthority } from '../../harness/support/tls-authority.js';
import { runCases } from '../conformance/run-cases.js';
import { startDev } from '../e2e/dev-process.js';
import { blocksOf } from '../e2e/manual-page.js';
import { isAlive, repository, temporaryDirectory } from '../e2e/memdb-process.js';
import { startJavaCaller } from './java-caller.js';
import { type Built, build, compile, junit, run, SHORT_RUN, whatIsMissing } from './jdk.js';
import { contendDuring } from './lock-contest.js';
import { testBooks, testSpaces } from './spaces.js';

const missing = whatIsMissing();
const directory = mkdtempSync(join(tmpdir(), 'memdb-java-'));
let building: Promise<Built> | undefined;

test.after.always(() => rmSync(directory, { recursive: true, force: true }));

/** A test of the jar, which is built once for all of them. */
function javaTest(title: string, body: (t: ExecutionContext, built: Built) => Promise<void>): void {
  test.serial(title, async (t) => {
    if (missing !== undefined) return skip(t, missing);
    building ??= build(directory);
    return await body(t, await building);
  });
}

function skip(t: ExecutionContext, why: string): void {
  t.log(`skipped: ${why}`);
  t.pass();
}

javaTest(
  'the jar builds without warnings, is a Java module with the release version, and needs only java.base',
  async (t, { jar }) => {
    const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
    await run('sh', ['-c', 'cd "$0" && jar --extract --file "$1" META-INF', directory, jar]);
    const manifest = readFileSync(join(directory, 'META-INF/MANIFEST.MF'), 'utf8').split('\r\n');
    t.true(manifest.includes('Automatic-Module-Name: memdb.client'));
    t.true(manifest.includes(`Implementation-Version: ${version}`));
    t.is((await run('jdeps', ['--print-module-deps', jar])).trim(), 'java.base');
  },
);

javaTest('the standalone JUnit tests pass', async (t, built) => {
  const selection = ['--select-package=memdb.client', '--exclude-classname=.*\\.(Cluster|Space|Worker|Tls)Test'];
  t.true((await junit(built, selection)) > 40);
});

javaTest('the Java client passes the shared conformance cases', async (t, built) => {
  await runCases(t, startJavaCaller(t, built));
});

javaTest('the Java client verifies TLS certificates and host names', async (t, built) => {
  const [authority, stranger] = [await TlsAuthority.make('authority'), await TlsAuthority.make('stranger')];
  if (authority === undefined || stranger === undefined) return skip(t, 'there is no openssl to make certificates');
  const secure = async (options: CertificateOptions): Promise<string> => {
    const credentials = new TlsCredentials({ ...(await authority.issue('node', options)), ca: authority.cert });
    return urlOf(await startServers(t, 1, new TlsTransport({ credentials, plainAnswer: tlsWantedFrame() })));
  };
  const properties = {
    'tls.authority': authority.cert,
    'tls.stranger': stranger.cert,
    'tls.good': await secure({}),
    'tls.misnamed': await secure({ subjectAltName: 'DNS:elsewhere.example,IP:10.0.0.1' }),
    'tls.expired': await secure({ days: 0 }),
  };
  t.true((await junit(built, ['--select-class=memdb.client.TlsTest'], properties)) > 3);
});

javaTest('the Java examples and failover tests pass against a real cluster', async (t, built) => {
  const dev = await startDev(t, temporaryDirectory(t));
  const db = await dev.connect();
  const { clientUrl, nodes } = dev.cluster();
  const url = `${clientUrl}?timeout=60000`;

  await db.set('config/colour', 'blue');
  t.deepEqual((await runManual(built, url)).split('\n'), MANUAL_PRINTS);
  t.is(await db.get('user:1'), 'Ada');

  const watch = db.watch({ prefix: 'shared/', from: 'now' });
  const token = (await watch.next()).value?.token ?? '';
  await db.set('shared/ü', 'from TypeScript');
  const tree = await connect(url, { keyPrefix: 'tree:' });
  await Promise.all([tree.setMany(['a/1', 'a/2', 'b'].map((key) => [key, 'v'])), tree.hash('c').set('f', 'v')]);
  const range = tree.range({ delimiter: '/' });
  await range.next().finally(() => tree.close());
  await db.space('tenants:t:acme').set('plan', 'pro');
  const victim = nodes[0].pid ?? 0;
  const properties = {
    'cluster.url': url,
    'cluster.victim': String(victim),
    'cluster.token': token,
    'cluster.cursor': `${range.cursor}`,
  };
  const java = junit(built, ['--select-class=memdb.client.ClusterTest'], properties);
  t.true((await contendDuring(t, db, java)) > 8);
  t.false(isAlive(victim));
  t.is(await db.get('shared/ö'), 'from Java');
});

javaTest(
  'Java and TypeScript share spaces and jobs, and agree on the books of the help desk when a node is killed',
  async (t, built) => {
    const dev = await startDev(t, temporaryDirectory(t));
    const url = `${dev.cluster().clientUrl}?timeout=60000`;
    await testSpaces(t, built, url);
    await testBooks(t, built, dev, url);
  },
);

const MANUAL_PRINTS = [
  'Ada',
  'user:1',
  'config/colour is blue',
  'user:1 Ada',
  '1',
  'mail',
  '5.0',
  '90',
  '{"status":"open"}',
  'credit 90',
  '{"ticket":7}',
  'true',
  'Optional[Grace]',
  '',
];

/** The blocks of the page are statements that have a client, `db`, and its `url`. */
async function runManual({ jar }: Built, url: string): Promise<string> {
  const pieces = blocksOf('java.md', 'java');
  const imports = ['java.time', 'java.util', 'java.util.concurrent', 'memdb.client'].map((name) => `import ${name}.*;`);
  const manual = `${imports.join('\n')}
    public class Manual {
      public static void main(String[] arguments) throws Exception {
        String url = System.getenv("MEMDB_URL");
        try (MemDb db = MemDb.connect(url)) {
          ${pieces.map((piece) => `{\n${piece}}`).join('\n')}
        }
      }
    }`;
  const source = join(directory, 'Manual.java');
  writeFileSync(source, manual);
  await compile(['-cp', jar, '-d', directory, source]);
  return await run('java', [...SHORT_RUN, '-cp', [jar, directory].join(delimiter), 'Manual'], { MEMDB_URL: url });
}
