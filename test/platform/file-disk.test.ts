import { spawnSync } from 'node:child_process';
import { chownSync, existsSync, mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { createFile, TEMPORARY_SUFFIX } from '../../src/platform/disk/file-calls.js';
import { FileDisk } from '../../src/platform/disk/file-disk.js';
import { DiskError } from '../../src/ports/disk.js';

function diskOf(t: ExecutionContext): FileDisk {
  const parent = mkdtempSync(join(tmpdir(), 'memdb-disk-'));
  const disk = new FileDisk(join(parent, 'data'));
  t.teardown(async () => {
    await disk.close();
    rmSync(parent, { recursive: true, force: true });
  });
  disk.lock();
  return disk;
}

/** True, and the test is marked as skipped, if this system has no such file. */
function lacksFile(t: ExecutionContext, path: string): boolean {
  if (existsSync(path)) return false;
  t.log(`skipped: no ${path}`);
  t.pass();
  return true;
}

test('creating a directory fails, and does not loop, where an existing parent answers ENOENT', (t) => {
  // Nothing can be created in /proc, and the kernel reports that as a missing parent directory.
  if (lacksFile(t, '/proc/self')) return;
  t.throws(() => new FileDisk('/proc/memdb/data').lock(), { instanceOf: DiskError, message: /create the directory/ });
});

test('creating the data directory also creates its missing parents', async (t) => {
  const disk = diskOf(t);
  const deep = new FileDisk(join(disk.directory, 'a', 'b', 'c'));
  deep.lock();
  t.true(statSync(deep.directory).isDirectory());
  await deep.close();
});

const preallocate = (disk: FileDisk, path: string, bytes: number): Promise<DiskError | undefined> =>
  new Promise((resolve) => disk.preallocate(path, bytes, resolve));

test('a write to a full disk is an error of kind full', (t) => {
  if (lacksFile(t, '/dev/full')) return;
  const disk = diskOf(t);
  symlinkSync('/dev/full', join(disk.directory, 'segment'));
  const file = disk.open('segment');
  const error = t.throws(() => file.write(new Uint8Array(100), 0, 100, 0), { instanceOf: DiskError });
  t.is(error?.kind, 'full');
  t.is(error?.path, 'segment');
  file.close();
});

test('a preallocation on a full disk reports it and leaves nothing behind', async (t) => {
  if (lacksFile(t, '/dev/full')) return;
  const disk = diskOf(t);
  symlinkSync('/dev/full', join(disk.directory, 'segment.tmp'));
  const error = await preallocate(disk, 'segment', 5_000_000);
  t.is(error?.kind, 'full');
  t.false(disk.exists('segment'));
  t.false(disk.exists('segment.tmp'));
  t.is(await preallocate(disk, 'segment', 5_000_000), undefined, 'and works once there is room');
});

test('a replace on a full disk leaves the old file', (t) => {
  if (lacksFile(t, '/dev/full')) return;
  const disk = diskOf(t);
  disk.replace('identity', new Uint8Array([1, 2, 3]));
  symlinkSync('/dev/full', join(disk.directory, 'identity.tmp'));
  const error = t.throws(() => disk.replace('identity', new Uint8Array([4])), { instanceOf: DiskError });
  t.is(error?.kind, 'full');
  t.deepEqual([...disk.read('identity')], [1, 2, 3]);
});

test('data files are readable only by the user who owns them', (t) => {
  const disk = diskOf(t);
  disk.replace('identity', new Uint8Array(1));
  t.is(statSync(disk.directory).mode & 0o777, 0o700);
  t.is(statSync(join(disk.directory, 'identity')).mode & 0o777, 0o600);
});

test('leftover temporary files are not listed, and are removed at the next start-up', (t) => {
  const disk = diskOf(t);
  mkdirSync(join(disk.directory, 'log'));
  writeFileSync(join(disk.directory, 'log', '7.tmp'), 'half');
  t.deepEqual(disk.list('log'), []);
  disk.unlock();
  disk.lock();
  t.false(disk.exists('log/7.tmp'));
});

test('concurrent preallocations each create their file', async (t) => {
  const disk = diskOf(t);
  const names = ['a', 'b', 'c', 'd'];
  const errors = await Promise.all(names.map((name, index) => preallocate(disk, name, 100_000 * (index + 1))));
  t.deepEqual(errors, [undefined, undefined, undefined, undefined]);
  t.deepEqual(
    names.map((name) => statSync(join(disk.directory, name)).size),
    [100_000, 200_000, 300_000, 400_000],
  );
});

test('syncing a file again after a failed sync fails an assertion', async (t) => {
  const disk = diskOf(t);
  // A pipe cannot be synced.
  spawnSync('mkfifo', [join(disk.directory, 'pipe')]);
  const file = disk.open('pipe');
  const error = await new Promise<DiskError | undefined>((resolve) => file.sync(resolve));
  t.is(error?.kind, 'io');
  t.throws(() => file.sync(() => {}), { code: 'ERR_ASSERTION' });
  file.close();
});

test('an idle background thread does not keep the process alive, nor does one that was closed', (t) => {
  const parent = mkdtempSync(join(tmpdir(), 'memdb-disk-'));
  t.teardown(() => rmSync(parent, { recursive: true, force: true }));
  const module = new URL('../../src/platform/disk/file-disk.js', import.meta.url).href;
  const program = `import { FileDisk } from ${JSON.stringify(module)};
    const disk = new FileDisk(${JSON.stringify(join(parent, 'data'))});
    disk.lock();
    const other = new FileDisk(disk.directory);
    disk.preallocate('a', 1000, (error) => {
      console.log(error ?? 'made');
      other.preallocate('b', 1e9, () => console.log('not waited for'));
      other.close();
    });`;
  const run = spawnSync(process.execPath, ['--input-type=module', '--eval', program], { timeout: 30_000 });
  t.is(run.status, 0, String(run.stderr));
  t.is(String(run.stdout), 'made\n');
});

test("what root creates in another user's directory belongs to that user", async (t) => {
  if (process.geteuid?.() !== 0) {
    t.log('skipped: needs root');
    t.pass();
    return;
  }
  const { directory } = diskOf(t);
  chownSync(directory, 1234, 5678);
  const disk = new FileDisk(join(directory, 'new'));
  disk.lock();
  disk.makeDirectory('a/b');
  disk.replace('a/b/now', Uint8Array.of(1));
  await new Promise((resolve) => disk.replaceLater('later', Uint8Array.of(1), resolve));
  await preallocate(disk, 'segment', 4096);
  for (const name of ['.', 'LOCK', 'a', 'a/b', 'a/b/now', 'later', 'segment'])
    t.like({ ...statSync(join(disk.directory, name)) }, { uid: 1234, gid: 5678 }, name);
  await disk.close();
});

test('a file that cannot be created or removed reports the first error, with the code of the system', (t) => {
  const disk = diskOf(t);
  mkdirSync(join(disk.directory, `file${TEMPORARY_SUFFIX}`));
  t.throws(() => createFile(join(disk.directory, 'file'), () => {}), { code: 'EISDIR', message: /open/ });
  t.throws(() => disk.remove(`file${TEMPORARY_SUFFIX}`), { instanceOf: DiskError, message: /EISDIR|EPERM/ });
  t.notThrows(() => disk.remove('absent'));
});
