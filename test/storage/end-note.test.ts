import test from 'ava';
import { END_NOTE_PATH } from '../../src/storage/log/end-note.js';
import { segmentPath } from '../../src/storage/log/segment-header.js';
import { StorageWorld } from '../harness/support/storage-world.js';

type Files = Map<string, Uint8Array | 'directory'>;

/** A log over two files after a clean stop, and where its last record lies. */
function stoppedLog(): { world: StorageWorld; files: Files; path: string; offset: number } {
  const world = new StorageWorld(1);
  for (let key = 0; key < 100; key++) {
    world.set(`key ${key}`, 'x'.repeat(1000), key + 1);
    world.settle();
  }
  const { segment, offset } = world.store.appended;
  world.close();
  return { world, files: new Map(world.image.backup()), path: segmentPath(segment.id), offset };
}

const HARMS: Record<string, (files: Files, path: string, offset: number) => unknown> = {
  'its last record is zeros': (files, path, offset) => (files.get(path) as Uint8Array).fill(0, offset),
  'its last file is zeros': (files, path) => (files.get(path) as Uint8Array).fill(0),
  'its last file is noise': (files, path) => (files.get(path) as Uint8Array).fill(0x5a),
  'its last files are gone': (files, path) =>
    [...files.keys()].filter((one) => one.endsWith('.seg') && one >= path).map((one) => files.delete(one)),
};

for (const [what, harm] of Object.entries(HARMS)) {
  test(`after a clean stop, a log is refused and left as it is if ${what}`, (t) => {
    const { world, files, path, offset } = stoppedLog();
    harm(files, path, offset);
    world.image.restore(files);
    t.like(
      t.throws(() => world.open()),
      { code: 'corrupt', file: path, offset: what.includes('record') ? offset : 0 },
    );
    t.deepEqual(world.image.paths(), [...files.keys()].filter((one) => one !== 'log').sort());
  });
}

test('the note of an earlier clean stop does not turn a torn tail into damage', (t) => {
  const { world, path, offset } = stoppedLog();
  world.open();
  world.set('torn', 'x', 1000);
  const tornAt = world.store.appended.offset;
  world.settle();
  world.crash({ powerLoss: false });
  const files = world.image.backup();
  // The batch header that has overwritten the closing one is torn too.
  (files.get(path) as Uint8Array).fill(0, tornAt - 40);
  world.image.restore(files);
  world.open();
  t.true(tornAt > offset);
  t.deepEqual([world.get('key 99')?.length, world.get('torn')], [1000, undefined]);
});

test('the note is void once an older release has cut the damaged end off and gone on', (t) => {
  const { world, files, path, offset } = stoppedLog();
  const note = files.get(END_NOTE_PATH) as Uint8Array;
  files.delete(END_NOTE_PATH);
  HARMS['its last record is zeros'](files, path, offset - 2000);
  world.image.restore(files);
  world.open();
  world.set('later', 'x', 1000);
  world.settle();
  world.crash({ powerLoss: false });
  world.image.restore(new Map(world.image.backup()).set(END_NOTE_PATH, note));
  world.open();
  t.is(world.get('later'), 'x');
});

test('a clean stop succeeds on a disk that has no space for the note', (t) => {
  const world = new StorageWorld(1);
  world.set('key', 'value', 1);
  world.settle();
  world.run();
  world.image.behaviour.capacityBytes = world.image.usedBytes();
  t.is(world.close(), undefined);
  t.false(world.image.has(END_NOTE_PATH));
});
