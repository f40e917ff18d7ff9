import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { clearIfLeft, markAsLeft } from '../../src/daemon/left-directory.js';
import { FileDisk } from '../../src/platform/disk/file-disk.js';
import { temporaryDirectory } from '../system/e2e/memdb-process.js';

function makeNode(directory: string, uuid: string): FileDisk {
  mkdirSync(join(directory, 'log'), { recursive: true });
  writeFileSync(join(directory, 'log/MANIFEST'), '');
  writeFileSync(join(directory, 'identity.json'), JSON.stringify({ uuid, generation: 1 }));
  return new FileDisk(directory);
}

test('a data directory is cleared only once every process of its server has left, and keeps foreign files', (t) => {
  const directory = temporaryDirectory(t);
  t.false(clearIfLeft(join(directory, 'missing')));
  t.false(clearIfLeft(directory));
  mkdirSync(join(directory, 'lost+found'));
  const [first, second] = [makeNode(directory, 'first'), makeNode(join(directory, 'process-2'), 'second')];
  t.false(clearIfLeft(directory));
  markAsLeft(first, 'first');
  t.false(clearIfLeft(directory));
  t.true(first.exists('log/MANIFEST') && second.exists('log/MANIFEST'));
  markAsLeft(second, 'second');
  t.true(clearIfLeft(directory));
  t.deepEqual(readdirSync(directory), ['lost+found']);
});

test('the mark of an earlier node does not let the data of a later one be cleared', (t) => {
  const directory = temporaryDirectory(t);
  markAsLeft(makeNode(directory, 'earlier'), 'earlier');
  const disk = makeNode(directory, 'later');
  t.false(clearIfLeft(directory));
  t.true(disk.exists('log/MANIFEST'));
});

test('a data directory is not cleared while a server runs on it', (t) => {
  const directory = temporaryDirectory(t);
  const disk = makeNode(directory, 'node');
  markAsLeft(disk, 'node');
  disk.lock();
  t.throws(() => clearIfLeft(directory), { message: /is in use/ });
  disk.unlock();
  t.true(disk.exists('log/MANIFEST'));
});
