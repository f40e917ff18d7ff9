import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { Redis } from 'ioredis';
import { startDev } from './dev-process.js';
import { contentsOf, fillWithEveryType, newestReaderOf } from './every-type.js';
import { freePorts } from './free-ports.js';
import { runMemDb, temporaryDirectory } from './memdb-process.js';
import { lacksRedis, SOURCE_WORDS } from './moving.js';
import { startRedis } from './redis-process.js';

/** Groups, field expiries and libraries on each way into MemDB and out of it. The server that they come from judges the end. */

for (const database of [0, 16]) {
  test.serial(`every type passes through database ${database} by import, JSON, RDB, DUMP and RESTORE`, async (t) => {
    if (lacksRedis(t)) return;
    t.timeout(600_000);
    const [port, directory] = [await freePorts(t, 2), temporaryDirectory(t)];
    const [source, dev] = await Promise.all([startRedis(t, port, SOURCE_WORDS), startDev(t, directory)]);
    const { clientUrl, redisUrl } = dev.cluster();
    const memdb = new Redis(new URL(`/${database}`, redisUrl ?? '').href).on('error', () => {});
    t.teardown(() => memdb.disconnect());
    const run = async (line: string, code = 0): Promise<Uint8Array> => {
      const words = [...line.split(' '), '--timeout', '60s'];
      const ended = await runMemDb(t, words, { directory, environment: { MEMDB_URL: clientUrl } });
      t.is(ended.code, code, `${line}: ${ended.stderr}`);
      return ended.stdout;
    };
    const exportAndEmpty = async (file: string, line: string): Promise<void> => {
      writeFileSync(join(directory, file), await run(line));
      await memdb.flushdb();
      await memdb.call('function', 'flush');
    };
    await fillWithEveryType(source);
    // This entry stays pending.
    await source.xdel('stream', '1-2');
    const [reader, from] = [await newestReaderOf(source), `redis://127.0.0.1:${port} --database ${database}`];

    await run(`import --from ${from}`);
    await exportAndEmpty('all.jsonl', 'export');
    await run('import all.jsonl');
    await exportAndEmpty('dump.rdb', `export --format rdb --for ${reader}`);
    const started = await startRedis(t, port + 1, [...SOURCE_WORDS, '--dir', directory]);
    t.deepEqual(await contentsOf(started), await contentsOf(source));
    await run(`import dump.rdb --database ${database}`);
    await run(`compare --with ${from}`);

    await memdb.xack('stream', 'readers', '1-0');
    await memdb.call('hexpire', 'hash', 9999, 'fields', 1, 'b');
    await memdb.call('function', 'flush');
    const differences = `${await run(`compare --with ${from}`, 3)}`;
    for (const line of [/"readers" has other pending/, /expiry of its field "b"/, /library "sums"/])
      t.regex(differences, line);

    for (const key of await source.keysBuffer('*')) {
      const copy = async (one: Redis, other: Redis): Promise<unknown> =>
        other.restore(key, Math.max(0, await one.pexpiretime(key)), await one.dumpBuffer(key), 'REPLACE', 'ABSTTL');
      await copy(source, memdb);
      // The payload of a hash with expiries is in Valkey's form.
      if (reader !== 'redis-7.4' || !key.includes('hash')) await copy(memdb, started);
    }
    t.deepEqual(await contentsOf(started), await contentsOf(source));
  });
}
