import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { LIBRARY } from './every-type.js';
import { runMemDb } from './memdb-process.js';
import { eventually, lacksRedis, SOURCE_WORDS, startFollower, stopFollower, untilInStep } from './moving.js';
import { startRedis } from './redis-process.js';
import { prepare, start } from './single-node.js';

test('import, export and the other commands on keys use the numbers of a key with --atomic-from', async (t) => {
  if (lacksRedis(t)) return;
  const node = await prepare(t);
  const runAs =
    (url: string) =>
    async (...words: string[]) => {
      const { code, stdout, stderr } = await runMemDb(t, words, { ...node, environment: { MEMDB_URL: url } });
      return { code, stdout, text: `${stdout}${stderr}` };
    };
  const full = runAs(node.url);
  const addKey = async (id: string, options: string): Promise<string> => {
    const { text } = await full('keygen', '--role', 'client', '--id', id, ...options.split(' '));
    appendFileSync(node.keysFile, text);
    return `memdb://${id}:${/secret = "(.*)"/.exec(text)?.[1]}@127.0.0.1:${node.port}`;
  };
  const shopUrl = await addKey('shop', '--atomic-from 40');
  const [shop, small] = [runAs(shopUrl), runAs(await addKey('small', '--atomic-from 60 --atomic-count 2'))];
  const [copy, keeper] = [runAs(await addKey('copy', '--atomic-from 64')), runAs(await addKey('keeper', '--no-flush'))];
  await start(t, node, ['--set', 'cluster.partitions=4']);
  const source = await startRedis(t, node.port + 200, SOURCE_WORDS);
  const from = `redis://127.0.0.1:${node.port + 200}`;
  await source.multi().set('a', '0').select(9).hset('h', 'f', '9').exec();

  t.regex((await full('import', '--from', from, '--dry-run')).text, /access key +.*memdb app create/);
  t.regex((await shop('import', '--from', from, '--dry-run')).text, /access key +.*the databases 40 to 55/);
  const tooFew = await small('import', '--from', from, '--all-databases');
  t.regex(tooFew.text, /this access key has the databases 0 to 1, and no database 9/);
  const follower = startFollower(t, shopUrl, from, ['--all-databases', '--atomic']);
  await untilInStep(follower);
  await source.set('late', '9');
  await eventually(async () => (await full('redis', '--database', '49', 'GET', 'late')).text === '9\n');
  t.is((await stopFollower(follower)).code, 0);
  t.is((await full('redis', '--database', '40', 'GET', 'a')).text, '0\n');
  t.is((await shop('keys')).text, 'a\n');
  await shop('delete', '--database', '9', 'late');
  t.regex((await shop('compare', '--with', from, '--all-databases')).text, /^database 9, key "?late.*\n.*1 difference/);

  await full('redis', 'FUNCTION', 'LOAD', LIBRARY);
  const lines = (await shop('export')).text;
  t.deepEqual(lines.match(/"database":\d+/g), ['"database":0', '"database":9']);
  for (const format of ['jsonl', 'rdb']) {
    const file = join(node.directory, `shop.${format}`);
    writeFileSync(file, (await shop('export', '--format', format)).stdout);
    t.is((await copy('redis', 'FLUSHALL')).text, 'OK\n');
    const imported = await copy('import', file);
    t.is(imported.code, 0, imported.text);
    t.is((await copy('export')).text, lines);
  }
  await full('redis', 'FUNCTION', 'FLUSH');
  const withoutLibrary = await copy('import', join(node.directory, 'shop.rdb'));
  t.regex(withoutLibrary.text, /^2 keys stored.*load it with a key that may do everything/s);
  t.is(withoutLibrary.code, 1);

  await keeper('set', 'kept', 'v');
  t.regex((await keeper('redis', 'FLUSHDB')).text, /no right to flush/);
  t.is((await keeper('get', 'kept')).text, 'v');
});
