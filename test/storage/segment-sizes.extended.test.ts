import test from 'ava';
import { RecordKind, recordBytes } from '../../src/model/record.js';
import { MANIFEST_PATH } from '../../src/storage/log/manifest.js';
import { StorageError } from '../../src/storage/log/storage-error.js';
import { SimFile } from '../harness/simulator/world/sim-file.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const MIB: number = 1024 * 1024;
const LARGEST_SEGMENT_BYTES: number = 16 * MIB;
const VALUE = 'v'.repeat(100_000);
const LARGE_VALUE_BYTES: number = 3 * MIB;
const RECORD_BYTES: number = recordBytes(5, LARGE_VALUE_BYTES);

function fileSizes(world: StorageWorld): number[] {
  const files = world.image.paths().filter((path) => path.startsWith('log/') && path !== MANIFEST_PATH);
  return files.map((path) => world.image.file(path)?.size ?? 0);
}

test('segments are small while there is little data, and grow with it, in memory and on disk', (t) => {
  const world = new StorageWorld(1, { segmentBytes: LARGEST_SEGMENT_BYTES });
  world.untilAdmitted();
  t.true(fileSizes(world).every((bytes) => bytes === MIB / 2));
  t.true(world.store.stats().segmentBytes <= MIB);
  for (let key = 0; key < 700; key++) {
    world.set(`key ${key}`, VALUE, key + 1);
    if (key % 5 === 0) world.settle();
  }
  world.run();
  // A 24th of 70 MB, as a power of two.
  t.is(Math.max(...fileSizes(world)), 2 * MIB);
  t.is(world.close(), undefined);
  world.open();
  for (let key = 0; key < 700; key += 50) t.is(world.get(`key ${key}`), VALUE);
});

test('log files have the configured minimum size, which a store without a disk ignores', (t) => {
  const options = { segmentBytes: LARGEST_SEGMENT_BYTES, fileBytesMin: 4 * MIB };
  const world = new StorageWorld(7, options);
  world.untilAdmitted();
  t.true(fileSizes(world).every((bytes) => bytes === 4 * MIB));
  t.is(new StorageWorld(7, { ...options, durability: 'none' }).store.stats().segmentBytes, MIB / 2);
});

test('the largest allowed value is admitted at once, however little data there is', (t) => {
  const world = new StorageWorld(2, { segmentBytes: LARGEST_SEGMENT_BYTES });
  world.untilAdmitted();
  world.run();
  t.true(fileSizes(world).every((bytes) => bytes === MIB / 2));
  world.set('small', 'x', 1);
  for (let write = 0; write < 4; write++) {
    t.is(world.store.admission(RECORD_BYTES, RecordKind.value), 'ok');
    world.set('large', new Uint8Array(LARGE_VALUE_BYTES).fill(write), 2 + write);
    world.settle();
    world.run();
  }
  t.is(world.store.admission(LARGEST_SEGMENT_BYTES, RecordKind.value), 'memory-full');
  world.crash({ powerLoss: true });
  world.open();
  t.is(world.get('small'), 'x');
  t.deepEqual(world.getBytes('large'), new Uint8Array(LARGE_VALUE_BYTES).fill(3));
});

test('a large value for which the disk has no space is refused before it is stored, and small ones are not', (t) => {
  const world = new StorageWorld(6, { segmentBytes: LARGEST_SEGMENT_BYTES });
  world.untilAdmitted();
  world.run();
  world.image.behaviour.capacityBytes = world.image.usedBytes() + LARGE_VALUE_BYTES - 1;
  t.is(world.store.admission(RECORD_BYTES, RecordKind.value), 'disk-full');
  t.is(world.store.admission(1100, RecordKind.value), 'ok');
  world.image.behaviour.capacityBytes += MIB;
  world.set('large', new Uint8Array(LARGE_VALUE_BYTES), 1);
  t.is(world.store.admission(RECORD_BYTES, RecordKind.value), 'disk-full', 'what waits to be written counts');
  world.settle();
  t.is(world.getBytes('large')?.length, LARGE_VALUE_BYTES);
  t.is(world.world.faults.count('disk-full'), 0);
  world.image.behaviour.capacityBytes = Number.POSITIVE_INFINITY;
  t.is(world.store.admission(RECORD_BYTES, RecordKind.value), 'ok');
});

test('recovery detects any truncation of a file that was extended to hold a large value', (t) => {
  const world = new StorageWorld(5, { segmentBytes: LARGEST_SEGMENT_BYTES });
  world.set('large', new Uint8Array(LARGE_VALUE_BYTES).fill(1), 1);
  world.settle();
  t.is(world.close(), undefined);
  const path = world.image.paths().find((name) => (world.image.file(name)?.size ?? 0) > LARGE_VALUE_BYTES) ?? '';
  const whole = world.image.file(path)?.content() ?? new Uint8Array(0);
  for (const bytes of [MIB / 4, MIB / 2, MIB, LARGE_VALUE_BYTES, LARGE_VALUE_BYTES + 60]) {
    world.image.set(path, new SimFile(whole.slice(0, bytes)));
    const error = t.throws(() => world.open(), { instanceOf: StorageError });
    t.is(error.code, 'corrupt', `cut off at ${bytes}`);
  }
  world.image.set(path, new SimFile(whole));
  world.open();
  t.deepEqual(world.getBytes('large'), new Uint8Array(LARGE_VALUE_BYTES).fill(1));
});

test('a store without a disk accepts a large value at once, then continues with small segments', (t) => {
  const world = new StorageWorld(3, { segmentBytes: LARGEST_SEGMENT_BYTES, durability: 'none' });
  world.set('small', 'x', 1);
  const before = world.store.stats().segmentBytes;
  t.true(before < MIB);
  world.set('large', new Uint8Array(LARGE_VALUE_BYTES), 2);
  for (let key = 0; key < 20; key++) world.set(`key ${key}`, VALUE, key + 3);
  t.true(world.store.stats().segmentBytes <= before + 4 * MIB + 3 * MIB);
  t.is(world.get('small'), 'x');
  t.is(world.getBytes('large')?.length, LARGE_VALUE_BYTES);
});

test('a store that restarts with small files accepts a large value', (t) => {
  for (const powerLoss of [false, true]) {
    const world = new StorageWorld(4, { segmentBytes: LARGEST_SEGMENT_BYTES });
    world.set('small', 'x', 1);
    world.settle();
    world.run();
    if (powerLoss) world.crash({ powerLoss });
    else world.close();
    world.open();
    world.untilAdmitted(RECORD_BYTES);
    world.set('large', new Uint8Array(LARGE_VALUE_BYTES), 2);
    world.settle();
    world.close();
    world.open();
    t.is(world.get('small'), 'x');
    t.is(world.getBytes('large')?.length, LARGE_VALUE_BYTES);
    world.set('small', 'y', 3);
    world.settle();
    world.crash({ powerLoss: true });
    world.open();
    t.is(world.get('small'), 'y');
  }
});

test('memory freed by compaction is reused, so steady overwriting touches no fresh memory', (t) => {
  const world = new StorageWorld(4, { durability: 'none', segmentBytes: LARGEST_SEGMENT_BYTES });
  let counter = 0;
  const overwrite = (writes: number): void => {
    for (let write = 0; write < writes; write++) {
      counter++;
      world.set(`key ${(Math.imul(counter, 0x9e3779b1) >>> 8) % 20_000}`, 'x'.repeat(200), counter);
      if (write % 100 === 99) world.store.commit();
    }
  };
  overwrite(200_000);
  const before = world.store.stats();
  overwrite(200_000);
  const after = world.store.stats();
  t.true(after.segmentBytes <= before.segmentBytes + 2 * MIB, `${before.segmentBytes} to ${after.segmentBytes}`);
  // While small data is being written, its dead records may fill the largest segment.
  t.true(after.accountedBytes < after.liveBytes + after.indexBytes + LARGEST_SEGMENT_BYTES + 2 * MIB);
});
