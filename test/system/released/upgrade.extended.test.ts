import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, MemDbError } from '@memdb/client';
import { formatOf } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { FORMAT_HIGHEST } from '../../../src/model/cluster-format.js';
import { FILLINGS, Filling, usedShare } from '../../harness/support/fill-application.js';
import { type Program, repository, runMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import { deadlineMs, within } from '../fault/events.js';
import { Ledger } from '../fault/ledger.js';
import { Load } from '../fault/load.js';
import { stopAndVerify } from '../fault/loaded.js';
import { RealCluster } from '../fault/real-cluster.js';
import { buildCommit, previousCommit } from './previous-release.js';
import { Tickets } from './tickets.js';

const EVERY_KIND = ['plain', 'serial', 7n, 'field', 'atomic'];

const versionOf = (checkout: string): string =>
  JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')).version;

async function writeEveryKind(db: Client): Promise<void> {
  await db.set('plain', 'plain', { ttlMs: 3_600_000 });
  await db.cas('serial', undefined, 'serial');
  await db.counter('counter').add(7n, { consistency: 'quorum' });
  await db.hash('hash').set('name', 'field');
  await db.database(16).set('atomic', 'atomic');
}

function readEveryKind(db: Client): Promise<unknown[]> {
  const [counter, hash] = [db.counter('counter'), db.hash('hash')];
  return Promise.all([
    db.get('plain'),
    db.get('serial'),
    counter.get(),
    hash.get('name'),
    db.database(16).get('atomic'),
  ]);
}

test("the previous release's cluster is upgraded under the load of its client and of the new one, and its backup is restored", async (t) => {
  t.timeout(20 * 60_000, 'the previous release is built');
  const checkout = buildCommit(t, previousCommit());
  if (checkout === undefined) {
    t.log(`skipped: git is not installed, or this checkout lacks commit ${previousCommit()}`);
    t.pass();
    return;
  }
  const old = await import(join(checkout, 'clients/typescript/dist/index.js'));
  // The load tells a failed call from a fault of the test by this class.
  Object.setPrototypeOf(old.MemDbError.prototype, MemDbError.prototype);
  const cluster = await RealCluster.start(t, { nodes: 3, hasApplications: true, place: () => ({ checkout }) });
  const client: Client = await old.connect(cluster.url('client'), { timeoutMs: 20_000 });
  t.teardown(() => client.close());
  const directory = temporaryDirectory(t);
  const memdb = async (on: RealCluster, words: string[], options = {}): Promise<string> => {
    const environment = { MEMDB_URL: on.url('admin'), MEMDB_AUTH_KEYS_FILE: on.keysFile };
    const ended = await runMemDb(t, words, { directory, environment, ...options });
    t.is(ended.code, 0, ended.stderr);
    return `${ended.stdout}`;
  };
  await writeEveryKind(client);
  await memdb(cluster, ['backup', '--to', 'backup'], { checkout });

  // A release may count data otherwise. An application below the warning must still take writes.
  const admin = await cluster.connect({ role: 'admin', timeoutMs: 20_000 });
  const fillings: Filling[] = [];
  for (const name of FILLINGS) {
    const words = ['app', 'create', name, '--memory', '1MiB', '--databases', '1', '--json'];
    const { clientUrl } = JSON.parse(await memdb(cluster, words, { checkout }));
    const db: Client = await old.connect(clientUrl, { timeoutMs: 20_000 });
    t.teardown(() => db.close());
    const filling = new Filling(name, db, admin);
    await filling.fillTo(0.75);
    fillings.push(filling);
  }

  const ledger = new Ledger();
  const load = new Load(t, client, ledger);
  const newClient = await cluster.connect({ timeoutMs: 20_000 });
  const drawers = [new Tickets(client), new Tickets(newClient, 'new ticket')];
  t.teardown(() => Promise.all(drawers.map((tickets) => tickets.stop())));
  const serves = async (): Promise<void> => {
    await load.more('acknowledged', 500);
    for (const tickets of drawers) {
      const goal = tickets.drawn + 20;
      await within(
        deadlineMs,
        () => tickets.drawn >= goal || tickets.problem !== undefined,
        () => 'more tickets',
      );
      t.is(tickets.problem, undefined);
    }
    for (const db of [client, newClient]) t.deepEqual(await readEveryKind(db), EVERY_KIND);
    for (const filling of fillings) await filling.add(1);
  };
  const format = async (): Promise<number> => formatOf(await admin.admin.topology());
  const releases = () => Promise.all([1, 2, 3].map(async (node) => (await admin.admin.status(node)).release));
  t.deepEqual(await releases(), Array(3).fill(versionOf(checkout)));
  const oldFormat = await format();
  for (const node of cluster.nodes) {
    await serves();
    t.is(await format(), oldFormat, 'the format stays while an old node runs');
    node.program.signal('SIGTERM');
    t.is((await node.program.ended).code, 0);
    await serves();
    node.checkout = undefined;
    await node.start();
  }
  while ((await format()) !== FORMAT_HIGHEST) await load.more('acknowledged', 100);
  await serves();
  t.deepEqual(await releases(), Array(3).fill(versionOf(repository)));
  await memdb(cluster, ['rebalance', '--yes']);
  await serves();
  for (const name of FILLINGS) t.true((await usedShare(admin, name)) < 1, name);
  await stopAndVerify(t, { client, ledger, load });
  for (const tickets of drawers) await tickets.stop();
  t.deepEqual(
    drawers.map(({ problem }) => problem),
    [undefined, undefined],
  );
  t.deepEqual(await readEveryKind(await cluster.connect({ timeoutMs: 20_000 })), EVERY_KIND);

  const fresh = await RealCluster.start(t, { nodes: 1 });
  await memdb(fresh, ['restore', '--from', 'backup']);
  t.deepEqual(await readEveryKind(await fresh.connect({ timeoutMs: 20_000 })), EVERY_KIND);

  await checkEncryptionAndBack(t, checkout);
});

/** The previous release refuses an encrypted directory without its key, and reads it once it is decrypted. */
async function checkEncryptionAndBack(t: ExecutionContext, checkout: string): Promise<void> {
  const environment: Record<string, string> = {};
  const cluster = await RealCluster.start(t, { nodes: 1, place: () => ({ checkout, environment }) });
  const [node, db] = [cluster.node(0), await cluster.connect({ timeoutMs: 20_000 })];
  await writeEveryKind(db);
  const format = `${formatOf(await db.admin.topology())}`;
  const keyFile = join(temporaryDirectory(t), 'encryption.key');
  const launchWith = async (lines: string | undefined): Promise<Program> => {
    await node.kill();
    for (const name of Object.keys(environment)) delete environment[name];
    node.checkout = lines === undefined ? checkout : undefined;
    if (lines === undefined) return node.launch();
    writeFileSync(keyFile, lines, { mode: 0o600 });
    Object.assign(environment, { MEMDB_STORAGE_ENCRYPTION_KEY_FILE: keyFile, MEMDB_CLUSTER_FORMAT: format });
    return node.launch();
  };
  const key = randomBytes(32).toString('hex');
  await (await launchWith(key)).logged('serving');
  const { code, stderr } = await (await launchWith(undefined)).ended;
  t.is(code, 1);
  t.regex(stderr, /is encrypted with key \w+, and storage.encryption_key_file has no key/);
  await (await launchWith(`turn-encryption-off\n${key}`)).logged('serving');
  await (await launchWith(undefined)).logged('serving');
  t.deepEqual(await readEveryKind(await cluster.connect({ timeoutMs: 20_000 })), EVERY_KIND);
}
