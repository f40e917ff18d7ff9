import { appendFileSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import test from 'ava';
import { loadConfig } from '../../../src/config/load-config.js';
import { damagedLogError } from '../../../src/daemon/start-error.js';
import { StorageError } from '../../../src/storage/log/storage-error.js';
import { runMemDb } from './memdb-process.js';
import { makeKey, prepare, start } from './single-node.js';

const KEYS = 500;

test('a single node with a corrupt log advises a salvage, which recovers all undamaged records', async (t) => {
  const node = await prepare(t);
  const admin = await makeKey(t, 'admin', 'root');
  appendFileSync(node.keysFile, admin.table);
  const server = await start(t, node);
  const client = await connect(node.url, { timeoutMs: 30_000 });
  for (let batch = 0; batch < 5; batch++) {
    const some = Array.from({ length: KEYS / 5 }, (_, index): [string, string] => [`k${batch * 100 + index}`, 'value']);
    await client.setMany(some);
  }
  await client.close();
  server.signal('SIGTERM');
  await server.ended;

  const data = join(node.directory, 'data');
  const files = readdirSync(join(data, 'log')).filter((name) => name.endsWith('.seg'));
  const file = files.map((name) => join(data, 'log', name)).find((path) => readFileSync(path).includes('k250')) ?? '';
  const bytes = readFileSync(file);
  const place = bytes.indexOf('k250');
  bytes[place] = (bytes[place] as number) ^ 1;
  writeFileSync(file, bytes);
  const at = {
    directory: node.directory,
    environment: { MEMDB_URL: `memdb://root:${admin.secret}@127.0.0.1:${node.port}` },
  };
  const refused = await runMemDb(t, ['server', '--config', node.configFile], at);
  t.is(refused.code, 1);
  t.regex(refused.stderr, /No other node has a copy of its data/);
  t.notRegex(refused.stderr, /memdb replace/);
  const [, save = '', restore = ''] = /`memdb (salvage .*?) DIR`.*`memdb (restore .*?) DIR`/.exec(refused.stderr) ?? [];

  const saved = await runMemDb(t, [...save.split(' '), 'left'], at);
  t.is(saved.code, 0, saved.stderr);
  t.regex(saved.stderr, /damaged: .*\.seg: 1 records at byte \d+ are lost/);
  t.regex(saved.stdout.toString(), /Logs were damaged in 1 place/);
  t.notRegex(saved.stdout.toString(), /Nothing .* is missing/);
  renameSync(data, `${data}.old`);
  const fresh = await start(t, node);
  const restored = await runMemDb(t, [...restore.split(' '), 'left'], at);
  t.is(restored.code, 1, restored.stderr);
  t.regex(restored.stderr, /damaged/);
  const again = await connect(node.url, { timeoutMs: 30_000 });
  const found = await resultsOf(again.getMany(Array.from({ length: KEYS }, (_, index) => `k${index}`)));
  await again.close();
  t.deepEqual(
    found.flatMap(({ value }, index) => (value === 'value' ? [] : [index])),
    [250],
  );
  fresh.signal('SIGTERM');
  t.is((await fresh.ended).code, 0);
});

test('the advice for a corrupt log depends on whether other replicas exist', (t) => {
  const damage = new StorageError('corrupt', 'log/1.seg', 64, 'log/1.seg is damaged.');
  const adviceFor = (...flags: string[]): string => {
    const settings = flags.map((flag) => {
      const [key = '', value = ''] = flag.split('=');
      return { flag, key, value };
    });
    return damagedLogError(damage, loadConfig({ flags: settings, machine: { hostName: 'm' } }).config).message;
  };
  const seeds = 'cluster.seeds=127.0.0.1:10000,10.0.0.2:10000';
  t.regex(adviceFor(seeds), /The other nodes go on without it.*`memdb replace NODE`: it is filled from the replicas/);
  t.regex(adviceFor(seeds), /If no other node is left, empty nothing: `memdb salvage/);
  const soleCopy = adviceFor(seeds, 'cluster.replication_factor=1');
  t.regex(
    soleCopy,
    /No other node has a copy.*memdb salvage.*`memdb replace NODE`.*`memdb restore --from DIR --merge`/,
  );
  t.regex(adviceFor('cluster.seeds=127.0.0.1:10000'), /No other node has a copy.*`memdb restore --from DIR`/);
});
