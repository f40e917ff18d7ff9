import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { freePorts } from './free-ports.js';
import { runMemDb } from './memdb-process.js';
import { lacksRedis } from './moving.js';
import { startRedis } from './redis-process.js';
import { prepare, start } from './single-node.js';

test('an import that does not fit stores nothing, stops in time on a pipe, and with the flag reports evictions', async (t) => {
  if (lacksRedis(t)) return;
  const [node, port] = [await prepare(t), await freePorts(t, 1)];
  const limits = ['storage.max_entries=600', 'storage.eviction=lru', 'cluster.partitions=4'];
  const [redis] = await Promise.all([
    startRedis(t, port),
    start(
      t,
      node,
      limits.flatMap((one) => ['--set', one]),
    ),
  ]);
  const names = Array.from({ length: 1000 }, (_, at) => `k${at}`);
  const csvOf = (some: string[]): string => `key,value\n${some.map((name) => `${name},v\n`).join('')}`;
  writeFileSync(join(node.directory, 'all.csv'), csvOf(names));
  await redis.mset(...names.flatMap((name) => [name, 'v']));
  const run = async (words: readonly string[], input = ''): Promise<string> => {
    const options = { directory: node.directory, environment: { MEMDB_URL: node.url }, input: Buffer.from(input) };
    const { code, stdout, stderr } = await runMemDb(t, words, options);
    return `${code} ${stdout}${stderr}`.replace(/\s+/g, ' ');
  };
  for (const source of [['all.csv'], ['--from', `redis://127.0.0.1:${port}`, '--follow']])
    t.regex(await run(['import', ...source]), /^1 .*nothing is stored.*about 1000 keys, and has room for 600/);
  t.regex(await run(['import', '-'], csvOf(names)), /^1 .*has stopped before line 514.*room for 88/);
  t.regex(await run(['import', '-'], csvOf(names.slice(0, 550))), /^0 550 keys stored/);
  t.regex(
    await run(['import', 'all.csv', '--skip-size-check']),
    /^1 1000 keys stored; the nodes have evicted \d+ keys/,
  );
});
