import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { DeleteObjectCommand, ListObjectsV2Command, PutObjectCommand } from '@aws-sdk/client-s3';
import test from 'ava';
import { lacksPrograms } from '../../harness/support/optional-programs.js';
import { startDev } from './dev-process.js';
import { runPageCommands } from './manual-page.js';
import { repository, runMemDb, startMemDb, temporaryDirectory, withoutMemDb } from './memdb-process.js';
import { startS3 } from './s3-process.js';

const Bucket = 'my-bucket';

test('the manual of backups works as written, and a real bucket takes runs at once and shows damage', async (t) => {
  if (lacksPrograms(t, 'weed') || lacksPrograms(t, 'age')) return;
  const directory = temporaryDirectory(t);
  const [{ environment, client }] = await Promise.all([
    startS3(t, Bucket),
    startDev(t, directory, { words: ['--nodes', '1'] }),
  ]);
  const PATH = join(repository, 'node_modules/.bin') + delimiter + process.env.PATH;
  await runPageCommands(t, ['backups.md', 'restore.md'], directory, {
    ...withoutMemDb(process.env),
    ...environment,
    PATH,
  });

  const vault = readdirSync(join(directory, 'vault'), { recursive: true, encoding: 'utf8' })
    .map((name) => join(directory, 'vault', name))
    .filter((path) => statSync(path).isFile());
  for (const path of vault) t.notRegex(readFileSync(path, 'latin1'), /order:|paid/, path);
  const run = (program: string, ...words: string[]): string =>
    execFileSync(program, words, { cwd: directory, encoding: 'latin1' });
  const objects = vault.filter((path) => path.endsWith('.age'));
  t.regex(objects.map((path) => run('age', '--decrypt', '--identity', 'key.txt', path)).join(), /order:1/);

  const here = { directory, environment };
  const target = `s3://${Bucket}/memdb`;
  const backup = [
    'backup',
    '--to',
    target,
    '--keep',
    '1',
    '--timeout',
    '60s',
    '--json',
    '--encrypt-to',
    run('age-keygen', '-y', 'key.txt'),
  ];
  const runs = await Promise.all([1, 2].map(() => startMemDb(t, backup, here).ended));
  const results = runs.map(({ stdout }) => JSON.parse(`${stdout}`));
  for (const { error, warnings } of results)
    t.true(error?.code === 'backup-overtaken' || warnings?.length === 0, JSON.stringify(results));
  const newest = Math.max(...results.map(({ restorePoint = 0 }) => restorePoint));
  const listing = JSON.parse(`${(await runMemDb(t, ['backups', '--from', target, '--json'], here)).stdout}`);
  t.like(listing.restorePoints, [{ id: newest, keys: { 18: 2, 21: 2 } }]);

  const restore = (identity: string) =>
    runMemDb(t, ['restore', '--from', target, '--database', '18', '--as', '22', '--identity', identity], here);
  run('age-keygen', '-o', 'other.txt');
  t.regex((await restore('other.txt')).stderr, /the identity does not open restore point/);
  const { Contents = [] } = await client.send(new ListObjectsV2Command({ Bucket, Prefix: 'memdb/data/' }));
  const [missing, changed] = Contents.map(({ Key }) => Key);
  await client.send(new DeleteObjectCommand({ Bucket, Key: missing }));
  await client.send(new PutObjectCommand({ Bucket, Key: changed, Body: 'changed' }));
  for (const { code, stderr } of await Promise.all([
    restore('key.txt'),
    runMemDb(t, ['backups', '--from', target, '--verify'], here),
  ])) {
    t.is(code, 1);
    t.regex(stderr, new RegExp(`${missing} is missing\\s+\\S+${changed} has changed`));
  }
  t.regex(`${(await runMemDb(t, ['redis', '--database', '22', 'DBSIZE'], here)).stdout}`, /\b0\n/);
});
