import { randomUUID } from 'node:crypto';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, keyOf, type MemDbError, prefixOf } from '@memdb/client';
import test from 'ava';
import { startCluster } from '../../../src/cli/testing.js';
import { read } from '../../docs/repository-files.js';
import { block } from '../e2e/guide-blocks.js';
import { Program, repository, runMemDb, temporaryDirectory } from '../e2e/memdb-process.js';

const PATIENT = { timeoutMs: 30_000, connectTimeoutMs: 60_000 };
const SESSION = { ttlMs: 30 * 60_000 };
const NEED_NO_ROOM = ['leader.mjs', 'daily.mjs'];
const MADE_UP_SESSIONS = 15_000;

/** The programs of the guide's page, with what it says that they print. */
const RECIPES = [...read('docs/guide/recipes.md').matchAll(/^```js\n(\/\/ (\S+)\n.*?)```\s+```text\n(.*?)```/gms)].map(
  ([, program, file, output]) => ({ program, file, output }),
);

const isFull = (write: Promise<unknown>): Promise<boolean> =>
  write.then(
    () => false,
    (error: MemDbError) => error.code === 'memory-full' || Promise.reject(error),
  );

test("the guide's recipes work or change nothing in a full application with a dead node, and a job makes room", async (t) => {
  await using cluster = await startCluster({ nodes: 3 });
  const { clientUrl, redisUrl } = await cluster.createApp('shop', { memory: '1MiB' });
  await using db = await connect(clientUrl, PATIENT);
  const directory = temporaryDirectory(t);
  symlinkSync(join(repository, 'node_modules'), join(directory, 'node_modules'));
  writeFileSync(join(directory, 'db.mjs'), block('guide/first-program#connect', -1));
  const environment = { MEMDB_URL: `${clientUrl}&timeout=30000`, REDIS_URL: redisUrl };
  const run = ({ program, file }: (typeof RECIPES)[number]) => {
    writeFileSync(join(directory, file), program);
    return new Program(t, file, [], { directory, environment }).ended;
  };
  const userOf = async (id: string) => (await db.change(`session:${id}`, { if: 'present', expiry: SESSION })).before;
  t.true(RECIPES.length >= 9);

  await db.set('session:known', 'grace', SESSION);
  await cluster.kill(3);
  for (let done = 0; done < MADE_UP_SESSIONS; done += 250) {
    const users = await Promise.all(Array.from({ length: 250 }, () => userOf(randomUUID())));
    t.deepEqual(new Set(users), new Set([undefined]));
  }
  let events = 0;
  while (!(await isFull(db.set(keyOf('old', events), 'x'.repeat(8000))))) events++;
  t.true(events > 120, `only ${events} events fit after the lookups`);

  for (const recipe of RECIPES) {
    const { code, stdout, stderr } = await run(recipe);
    if (NEED_NO_ROOM.includes(recipe.file)) t.deepEqual([code, `${stdout}`], [0, recipe.output], stderr);
    else t.regex(stderr, /memory-full|OOM/, recipe.file);
  }
  t.deepEqual([await userOf('known'), await userOf('made-up')], ['grace', undefined]);
  const job =
    /memdb (.*) -- echo/.exec(block('guide/recipes#one-run-among-several-machines', -1))?.[1].split(' ') ?? [];
  const operator = { MEMDB_URL: cluster.adminUrl, MEMDB_AUTH_KEYS_FILE: join(cluster.directory, 'keys.toml') };
  const startJob = () => runMemDb(t, [...job, '--timeout', '30s', '--', 'true'], { directory, environment: operator });
  const starts = [...(await Promise.all([startJob(), startJob()])), await startJob()];
  t.deepEqual(starts.map(({ code }) => code).sort(), [0, 3, 3]);

  const lockName = keyOf('old', 'retention');
  await using lock = await db.lock(lockName, { leaseMs: 60_000 });
  t.is(await db.deleteRange({ prefix: prefixOf('old') }), events);
  t.deepEqual([await db.tryLock(lockName), await lock.renew()], [undefined, true]);
  for (const recipe of RECIPES.filter(({ file }) => !NEED_NO_ROOM.includes(file))) {
    const { code, stdout, stderr } = await run(recipe);
    t.deepEqual([code, `${stdout}`], [0, recipe.output], `${recipe.file}: ${stderr}`);
  }
});
