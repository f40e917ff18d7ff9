import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { GetObjectCommand, ListObjectsV2Command, PutObjectCommand } from '@aws-sdk/client-s3';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import test from 'ava';
import { Redis } from 'ioredis';
import { withoutOrigin } from '../../harness/support/export-text.js';
import { lacksPrograms } from '../../harness/support/optional-programs.js';
import { startDev, stopDev } from './dev-process.js';
import { freePorts } from './free-ports.js';
import { runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';
import { eventually } from './moving.js';
import { startS3 } from './s3-process.js';

const Bucket = 'recovery';
const TARGET = `s3://${Bucket}/memdb`;
const DATABASES = [0, 3, 32, 48];
const KEYS = Number(process.env.RECOVERED_KEYS ?? 20_000);

/** Mostly strings, some with an expiry, collections of every type, and deleted keys. */
async function fill(redis: Redis): Promise<void> {
  for (let first = 0; first < KEYS; first += 500) {
    const pipeline = redis.pipeline();
    for (let at = first; at < first + 500; at++) pipeline.set(`k${at}`, `${at}`.padEnd(100, '.'));
    pipeline
      .pexpireat(`k${first + 1}`, 4102444800000)
      .del(`k${first + 2}`)
      .incr(`number${first}`);
    pipeline
      .hset(`hash${first}`, 'f', first)
      .sadd(`set${first}`, first)
      .zadd(`zset${first}`, first / 7, 'm');
    pipeline.xadd('stream', '*', 'f', first).rpush('list', ...Array.from({ length: 100 }, (_, at) => first + at));
    for (const [error] of (await pipeline.exec()) ?? []) if (error) throw error;
  }
}

test('a lost cluster comes back from a damaged bucket into one of another size, amid clients and kills', async (t) => {
  if (lacksPrograms(t, 'weed')) return;
  t.timeout(1_800_000);
  const { environment, client: s3 } = await startS3(t, Bucket);
  const startCluster = async (nodes: number) => {
    const here = { directory: temporaryDirectory(t), environment };
    const dev = await startDev(t, here.directory, { port: await freePorts(t, nodes), words: ['--nodes', `${nodes}`] });
    const run = async (...words: string[]): Promise<string> => {
      const { code, stdout, stderr } = await runMemDb(t, words, here);
      t.is(code, 0, `${words}: ${stderr}`);
      return `${stdout}`.trim();
    };
    const url = (await run('redis-url', '--database', '0')).replace(/\/0\s*$/, '');
    const programs = DATABASES.map((db) => new Redis(url, { db, enableReadyCheck: false }).on('error', () => {}));
    for (const program of programs) t.teardown(() => program.disconnect());
    const contents = async (): Promise<string[]> =>
      withoutOrigin(await run('export'))
        .split('\n')
        .sort();
    return { here, dev, run, programs, contents };
  };

  const old = await startCluster(3);
  const [identity, keyFile] = [await generateIdentity(), join(old.here.directory, 'key.txt')];
  writeFileSync(keyFile, identity);
  const backup = ['backup', '--to', TARGET, '--keep', '2', '--encrypt-to', await identityToRecipient(identity)];
  for (const program of old.programs) await fill(program);
  await old.run(...backup);
  await old.run('setting', 'database.32.max_memory', '1GiB');
  await old.run('counter', 'add', 'visits', '42', '--consistency', 'quorum');
  for (const program of old.programs) await program.del('k5');
  await old.run(...backup);
  const saved = await old.contents();
  t.true(saved.length > DATABASES.length * KEYS);
  for (const { pid } of old.dev.cluster().nodes) process.kill(pid ?? Number.NaN, 'SIGKILL');
  await stopDev(old.dev);

  const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket, Prefix: 'memdb/data/0000000002' }));
  for (const Key of [Contents[0].Key, 'memdb/points/0000000002.json']) {
    const Body = (await (
      await s3.send(new GetObjectCommand({ Bucket, Key }))
    ).Body?.transformToByteArray()) as Uint8Array;
    Body[Body.length >> 1] ^= 1;
    await s3.send(new PutObjectCommand({ Bucket, Key, Body }));
  }

  const fresh = await startCluster(4);
  const [plain, , first, second] = fresh.programs;
  const restore = ['restore', '--from', TARGET, '--identity', keyFile, '--timeout', '60s'];
  const isLoading = (program: Redis): Promise<boolean> =>
    program.dbsize().then(
      () => false,
      ({ message }: Error) => message.startsWith('LOADING'),
    );
  const acknowledged = DATABASES.map((): string[] => []);
  let isWriting = true;
  t.teardown(() => {
    isWriting = false;
  });
  const write = async (index: number): Promise<void> => {
    for (let at = 0; isWriting || acknowledged[index].length === 0; at++, await pause(20)) {
      if (fresh.programs[index].status === 'end') return;
      if (await fresh.programs[index].set(`new:${at}`, 'v').catch(() => undefined))
        acknowledged[index].push(`new:${at}`);
    }
  };
  const writers = [0, 1].map(write);
  await eventually(async () => acknowledged[0].length > 0);
  t.regex((await runMemDb(t, restore, fresh.here)).stderr, /not empty/);

  // The first run is killed amid database 0, and the second between the atomic databases.
  for (const isDue of [async () => (await plain.exists('k600')) === 1, async () => !(await isLoading(first))]) {
    const killed = startMemDb(t, [...restore, '--merge'], fresh.here);
    await eventually(async () => (await isLoading(first)) && isLoading(second));
    if (writers.length === 2) writers.push(...[2, 3].map(write));
    while (!(await isDue())) await pause(5);
    killed.signal('SIGKILL');
    await killed.ended;
    t.true(await isLoading(second));
  }
  const resumed = await runMemDb(t, [...restore, '--merge'], fresh.here);
  t.log(`${resumed.stderr}${resumed.stdout}`);
  t.is(resumed.code, 0);
  t.regex(resumed.stderr, /0002.json is damaged.*has changed.*is left out/s);
  isWriting = false;
  await Promise.all(writers);

  const nameOf = (line: string): string => {
    const { key, keyBase64 = '' } = JSON.parse(line);
    return key ?? `${Buffer.from(keyBase64, 'base64')}`;
  };
  // A killed restore may leave a staging key, which expires.
  const found = (await fresh.contents()).filter((line) => !/(new|memdb-staging):/.test(nameOf(line)));
  t.is(found.length, saved.length);
  t.deepEqual(found.filter((line, at) => line !== saved[at]).slice(0, 3), []);
  for (const [index, names] of acknowledged.entries()) t.is(await fresh.programs[index].exists(names), names.length);
  t.is(await fresh.run('setting', 'database.32.max_memory'), '1GiB');
  t.log(`${saved.length} exported lines are equal, and ${acknowledged.flat().length} writes of clients are there`);
});
