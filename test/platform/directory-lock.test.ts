import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { FileDisk } from '../../src/platform/disk/file-disk.js';
import { ownIdentity, parseProcessStartTime } from '../../src/platform/disk/process-identity.js';
import { DiskError } from '../../src/ports/disk.js';
import { lacksPrograms } from '../harness/support/optional-programs.js';

const MODULE = new URL('../../src/platform/disk/file-disk.js', import.meta.url).href;

function directoryOf(t: ExecutionContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-lock-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** A script in another process. `disk` is its view of `directory`. */
function script(directory: string, body: string): string[] {
  const program = `import { FileDisk } from ${JSON.stringify(MODULE)};
    const disk = new FileDisk(${JSON.stringify(directory)}); ${body}`;
  return ['--input-type=module', '--eval', program];
}

const lockFiles = (directory: string): string[] => readdirSync(directory).filter((name) => name.startsWith('LOCK'));

/** The kernel's lock is taken through one of these programs. */
const lacksKernelLock = (t: ExecutionContext): boolean => lacksPrograms(t, 'flock', 'perl');

test('the error of a directory in use names the process that holds it and what to do', (t) => {
  const directory = directoryOf(t);
  new FileDisk(directory).lock();
  const error = t.throws(() => new FileDisk(directory).lock(), { instanceOf: DiskError });
  t.is(error?.kind, 'locked');
  t.true(error?.message.includes(`process ${process.pid}`));
  t.true(error?.message.includes(directory));
  t.deepEqual(lockFiles(directory), ['LOCK']);
});

test('a directory lock excludes other processes, and is released when its holder is killed', async (t) => {
  const directory = directoryOf(t);
  const child = spawn(
    process.execPath,
    script(directory, "disk.lock(); console.log('locked'); setInterval(() => {}, 1e6);"),
  );
  t.teardown(() => child.kill('SIGKILL'));
  await once(child.stdout, 'data');
  const error = t.throws(() => new FileDisk(directory).lock(), { instanceOf: DiskError });
  t.true(error?.message.includes(`process ${child.pid}`));
  child.kill('SIGKILL');
  await once(child, 'exit');
  new FileDisk(directory).lock();
  t.deepEqual(lockFiles(directory), ['LOCK']);
});

test('a directory stays locked when its lock file is removed', (t) => {
  if (lacksKernelLock(t)) return;
  const directory = directoryOf(t);
  new FileDisk(directory).lock();
  rmSync(join(directory, 'LOCK'));
  t.throws(() => new FileDisk(directory).lock(), { instanceOf: DiskError, message: /in use by another process/ });
});

test('a copy of a locked directory is not locked', (t) => {
  if (lacksKernelLock(t)) return;
  const directory = directoryOf(t);
  new FileDisk(directory).lock();
  const copy = directoryOf(t);
  cpSync(directory, copy, { recursive: true });
  t.notThrows(() => new FileDisk(copy).lock());
});

test('the lock falls back from flock to perl, and returns a warning if neither is installed', (t) => {
  const programs = directoryOf(t);
  const perl = spawnSync('sh', ['-c', 'command -v perl'], { encoding: 'utf8' }).stdout.trim();
  if (perl !== '') symlinkSync(perl, join(programs, 'perl'));
  const lockTwice = `const say = (disk) => { try { return disk.lock() ?? 'locked'; } catch (error) { return error.kind; } };
    console.log(say(disk)); console.log(say(new FileDisk(disk.directory)));`;
  const run = (path: string): string[] => {
    const env = { ...process.env, PATH: path };
    const { stdout, stderr } = spawnSync(process.execPath, script(directoryOf(t), lockTwice), {
      env,
      encoding: 'utf8',
    });
    t.is(stderr, '');
    return stdout.trim().split('\n');
  };
  if (perl !== '') t.deepEqual(run(programs), ['locked', 'locked']);
  const [first, second] = run('/nowhere');
  t.regex(first ?? '', /a second container or machine .* would go unnoticed: neither `flock` nor `perl` is installed/);
  t.is(second, 'locked');
});

test('a process that reuses the pid of a dead lock holder is not mistaken for the holder', (t) => {
  const directory = directoryOf(t);
  const own = ownIdentity();
  const stale = { ...own, startTicks: '1', token: '0123456789abcdef' };
  writeFileSync(join(directory, 'LOCK'), JSON.stringify(stale));
  const disk = new FileDisk(directory);
  disk.lock();
  t.not(JSON.parse(readFileSync(join(directory, 'LOCK'), 'utf8')).token, stale.token);
  disk.unlock();
  t.deepEqual(lockFiles(directory), []);
});

test('a lock from before the last reboot is stale', (t) => {
  const directory = directoryOf(t);
  writeFileSync(
    join(directory, 'LOCK'),
    JSON.stringify({ ...ownIdentity(), bootId: 'earlier', token: '0123456789abcdef' }),
  );
  new FileDisk(directory).lock();
  t.pass();
});

for (const content of [
  '',
  '{',
  'null',
  '{"pid":1}',
  '\0\0\0\0',
  '{"pid":1,"startTicks":"","bootId":"","token":"../../x"}',
]) {
  test(`a lock file that a power cut left as ${JSON.stringify(content)} is taken over`, (t) => {
    const directory = directoryOf(t);
    writeFileSync(join(directory, 'LOCK'), content);
    new FileDisk(directory).lock();
    t.deepEqual(lockFiles(directory), ['LOCK']);
    t.throws(() => new FileDisk(directory).lock(), { instanceOf: DiskError });
  });
}

test('of many processes that take over a stale lock at once, one gets it', async (t) => {
  const directory = directoryOf(t);
  const dead = spawnSync(process.execPath, script(directory, 'disk.lock();'));
  t.is(dead.status, 0, String(dead.stderr));
  t.deepEqual(lockFiles(directory), ['LOCK']);
  // Each waits for the common start, tries once, says how it went and keeps what it got.
  const body = `process.stdin.once('data', () => {
      try { disk.lock(); console.log('held'); } catch (error) { console.log(error.kind); }
    }); console.log('up');`;
  const children = Array.from({ length: 6 }, () => spawn(process.execPath, script(directory, body)));
  t.teardown(() => {
    for (const child of children) child.kill('SIGKILL');
  });
  await Promise.all(children.map((child) => once(child.stdout, 'data')));
  const outcomes = Promise.all(children.map(async (child) => String((await once(child.stdout, 'data'))[0]).trim()));
  for (const child of children) child.stdin.write('go\n');
  t.deepEqual((await outcomes).sort(), ['held', 'locked', 'locked', 'locked', 'locked', 'locked']);
});

test('the start time of a process is parsed whatever its name is', (t) => {
  const fields = Array.from({ length: 40 }, (_, index) => String(index + 3));
  const stat = (state: string): string => `77 (a) b) (c) ${[state, ...fields.slice(1)].join(' ')}`;
  t.is(parseProcessStartTime(stat('S')), '22');
  t.is(parseProcessStartTime(stat('Z')), undefined);
});
