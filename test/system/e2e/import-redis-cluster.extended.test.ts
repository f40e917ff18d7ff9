import { spawnSync } from 'node:child_process';
import test from 'ava';
import { Cluster, type Redis } from 'ioredis';
import type { EntryOrRejection } from '../../../src/migrate/entry.js';
import { withoutOrigin } from '../../harness/support/export-text.js';
import { freePorts } from './free-ports.js';
import { runMemDb } from './memdb-process.js';
import { hasRedis, startRedis } from './redis-process.js';
import { sourceAt } from './redis-source.js';
import { prepare, start } from './single-node.js';

const KEYS = 600;

const idOf = async (master: Redis): Promise<string> => `${await master.cluster('MYID')}`;

/** Moves the keys of a slot, but leaves the migration unfinished on both masters. */
async function beginMove(slot: number, from: Redis, to: Redis): Promise<void> {
  await to.cluster('SETSLOT', slot, 'IMPORTING', await idOf(from));
  await from.cluster('SETSLOT', slot, 'MIGRATING', await idOf(to));
  const keys = await from.cluster('GETKEYSINSLOT', slot, KEYS);
  for (const key of keys) await from.migrate('127.0.0.1', to.options.port ?? 0, key, 0, 10_000);
}

test('import reads all masters of a Redis Cluster, and fails rather than import only a part', async (t) => {
  if (!hasRedis(7)) {
    t.log('skipped: redis-server 7 or later is not installed');
    t.pass();
    return;
  }
  const port = await freePorts(t, 3);
  const [first, second, third] = await Promise.all(
    [port, port + 1, port + 2].map((own) =>
      startRedis(t, own, ['--cluster-enabled', 'yes', '--cluster-port', `${own + 100}`]),
    ),
  );
  const addresses = [port, port + 1, port + 2].map((own) => `127.0.0.1:${own}`);
  const made = spawnSync('redis-cli', ['--cluster', 'create', ...addresses, '--cluster-yes'], { encoding: 'utf8' });
  t.is(made.status, 0, `${made.stdout}${made.stderr}`);
  const cluster = new Cluster([{ host: '127.0.0.1', port }]);
  t.teardown(() => cluster.disconnect());
  const names = Array.from({ length: KEYS }, (_, index) => `key:${index}`);
  for (const name of names) await cluster.set(name, name);

  const node = await prepare(t);
  await start(t, node);
  const options = { directory: node.directory, environment: { MEMDB_URL: node.url } };
  const importFrom = (path = '') =>
    runMemDb(t, ['import', '--from', `redis://127.0.0.1:${port}${path}`, '--if-absent'], options);
  t.like(await importFrom(), { code: 0, stdout: Buffer.from(`${KEYS} keys stored\n`) });
  const exported = withoutOrigin((await runMemDb(t, ['export'], options)).stdout)
    .trimEnd()
    .split('\n');
  t.deepEqual(exported.sort(), names.map((name) => JSON.stringify({ key: name, value: name })).sort());
  t.regex((await importFrom('/1')).stderr, /SELECT is not allowed in cluster mode|DB index is out of range/);

  const masters = [first, second, third];
  await Promise.all(masters.map((master) => master.call('ACL', 'SETUSER', 'reader', 'on', '>secret', '~*', '+@read')));
  const asReader = () => runMemDb(t, ['import', '--from', `redis://reader:secret@${addresses[0]}`], options);
  const [, rules = ''] = /with ACL (.*)/.exec((await asReader()).stderr) ?? [];
  await Promise.all(masters.map((master) => master.call('ACL', ...rules.split(' '))));
  t.like(await asReader(), { code: 0, stdout: Buffer.from(`${KEYS} keys stored\n`) });

  // The second master is the seed, and the first is read first. Meanwhile a slot moves from the third to the first.
  const source = sourceAt(`redis://${addresses[1]}`);
  const slot = await third.cluster('KEYSLOT', (await third.randomkey()) ?? '');
  const read: EntryOrRejection[] = [];
  const cut = await t.throwsAsync(async () => {
    for await (const entry of source) if (read.push(entry) === 1) await beginMove(slot, third, first);
  });
  t.regex(cut?.message ?? '', /moves slots/);
  t.true(read.length < KEYS);

  const isRefused = async (reason: RegExp): Promise<void> => {
    const { code, stderr } = await importFrom();
    t.is(code, 1);
    t.regex(stderr, reason);
  };
  await isRefused(/moves slots/);
  for (const master of [first, third, second]) await master.cluster('SETSLOT', slot, 'NODE', await idOf(first));
  t.is((await importFrom()).code, 0);
  await first.cluster('DELSLOTS', slot);
  await isRefused(/no master for 1 of its 16384 slots/);
  await first.cluster('ADDSLOTS', slot);
  t.is((await importFrom()).code, 0);
  third.shutdown('NOSAVE').catch(() => {});
  await new Promise((resolve) => third.once('close', resolve));
  await isRefused(/ECONNREFUSED/);
});
