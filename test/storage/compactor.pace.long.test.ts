import test from 'ava';
import { MIN_LOG_FILE_SIZE_DIVISOR } from '../../src/node/recovery.js';
import { SMALL_SEGMENT_BYTES, StorageWorld } from '../harness/support/storage-world.js';

const KEYS = 20_000;
const TURN_WRITES = 1000;
const VALUE = 'x'.repeat(100);

test('compaction keeps up when event-loop turns are long and timers fire rarely', (t) => {
  const world = new StorageWorld(1, { durability: 'none' });
  let counter = 0;
  let peakBytes = 0;
  for (let turn = 0; turn < 200; turn++) {
    for (let write = 0; write < TURN_WRITES; write++) {
      counter++;

      world.set(`key-${(Math.imul(counter, 0x9e3779b1) >>> 8) % KEYS}`, VALUE, counter);
    }
    world.store.commit();
    world.run(1);
    if (turn > 60) peakBytes = Math.max(peakBytes, world.store.stats().segmentBytes);
  }
  const { liveBytes } = world.store.stats();
  // Twice the live data, and four segments: the active one, the compaction output, and its two sources.
  t.true(peakBytes <= 2 * liveBytes + 4 * SMALL_SEGMENT_BYTES, `${peakBytes} bytes for ${liveBytes} live`);
  for (let key = 0; key < KEYS; key++) t.is(world.get(`key-${key}`), VALUE);
});

test('a small, often overwritten data set takes less than twice its size once writes stop', (t) => {
  const segmentBytes = 16 * 1024 * 1024;
  const world = new StorageWorld(2, {
    segmentBytes,
    fileBytesMin: segmentBytes / MIN_LOG_FILE_SIZE_DIVISOR,
  });
  const keys = 14_000;
  const value = 'x'.repeat(1000);
  world.untilAdmitted();
  for (let counter = 1; counter <= 8 * keys; counter++) {
    world.set(`key-${(Math.imul(counter, 0x9e3779b1) >>> 8) % keys}`, value, counter);
    if (counter % 250 === 0) world.settle();
  }
  world.run(10_000);
  const { liveBytes, logBytesOnDisk, accountedBytes } = world.store.stats();
  t.true(logBytesOnDisk < 2 * liveBytes, `${logBytesOnDisk} bytes on disk for ${liveBytes} live`);
  t.true(accountedBytes < 2 * liveBytes, `${accountedBytes} bytes in memory for ${liveBytes} live`);
});

const MIB = 1024 * 1024;

/** A log in which so many long values have just been replaced by short ones. */
function shrunkenLog(keys: number) {
  const world = new StorageWorld(2, { segmentBytes: 16 * MIB, fileBytesMin: (16 * MIB) / MIN_LOG_FILE_SIZE_DIVISOR });
  let counter = 0;
  const write = (key: string, bytes: number): void => {
    world.set(key, 'x'.repeat(bytes), ++counter);
    if (counter % 5 === 0) world.settle();
  };
  world.untilAdmitted();
  for (const bytes of [100_000, 1]) for (let key = 0; key < keys; key++) write(`key-${key}`, bytes);
  return { world, write };
}

for (const [keys, laterWrites] of [
  [1200, 0],
  [1200, 3],
  [2500, 0],
  [2500, 80],
]) {
  test(`a log gives back the memory and disk of ${keys} long values that are gone, with ${laterWrites} writes after that`, (t) => {
    const { world, write } = shrunkenLog(keys);
    for (let key = 0; key < laterWrites; key++) {
      world.run(500);
      write(`later-${key}`, 100_000);
    }
    world.run(60_000);
    const { logBytesOnDisk, accountedBytes, liveBytes } = world.store.stats();
    // A log always has 9 MiB of files prepared.
    t.true(logBytesOnDisk < liveBytes + 15 * MIB, `${logBytesOnDisk} bytes on disk for ${liveBytes} live`);
    t.true(accountedBytes < liveBytes + 5 * MIB, `${accountedBytes} bytes in memory for ${liveBytes} live`);
    for (let key = 0; key < keys; key++) t.is(world.get(`key-${key}`), 'x');
  });
}

test('on a full disk, a log keeps the room in its oversized segment for writes', (t) => {
  const { world } = shrunkenLog(2500);
  world.run(3000);
  world.image.behaviour.capacityBytes = world.image.usedBytes();
  const { preparedSegments } = world.store.stats();
  world.run(60_000);
  t.is(world.store.stats().preparedSegments, preparedSegments);
});

test('compaction does not merge full segments merely because newer segments are larger', (t) => {
  const world = new StorageWorld(3, { durability: 'none', segmentBytes: 16 * 1024 * 1024 });
  // Enough for segments of eight times the first size.
  const value = 'x'.repeat(100_000);
  for (let key = 1; key <= 1100; key++) world.set(`key-${key}`, value, key);
  world.store.commit();
  const { segments } = world.store.stats();
  world.run(2000);
  t.is(world.store.stats().segments, segments);
});

test('compaction keeps up with long values, of which a turn appends only a few', (t) => {
  const segmentBytes = 1024 * 1024;
  const world = new StorageWorld(4, { durability: 'none', segmentBytes });
  const value = new Uint8Array(65_536);
  let peakBytes = 0;
  for (let counter = 1; counter <= 6000; counter++) {
    // One value in four lives long, so no segment empties by itself.
    world.set(counter % 4 === 0 ? `cold-${(counter / 4) % 600}` : `hot-${counter % 16}`, value, counter);
    if (counter % 16 !== 0) continue;
    world.store.commit();
    peakBytes = Math.max(peakBytes, world.store.stats().segmentBytes);
    if (counter % 512 === 0) world.run(1);
  }
  const { liveBytes } = world.store.stats();
  t.true(peakBytes <= 2 * liveBytes + 4 * segmentBytes, `${peakBytes} bytes for ${liveBytes} live`);
});

test('small data is hardly copied while it is being overwritten', (t) => {
  const segmentBytes = 16 * 1024 * 1024;
  const world = new StorageWorld(5, { segmentBytes, fileBytesMin: segmentBytes / MIN_LOG_FILE_SIZE_DIVISOR });
  const value = 'x'.repeat(1000);
  let random = 1;
  world.untilAdmitted();
  for (let counter = 1; counter <= 60_000; counter++) {
    random = (Math.imul(random, 1664525) + 1013904223) >>> 0;
    world.set(`key-${(random >>> 8) % 4000}`, value, counter);
    if (counter % 100 !== 0) continue;
    world.settle();
    world.run(100);
  }
  const copiedShare = world.metric('compaction_copied_bytes_total') / world.metric('log_written_bytes_total');
  t.true(copiedShare < 0.1, `${copiedShare} bytes copied for each one written`);
  const { liveBytes, segmentBytes: usedBytes } = world.store.stats();
  t.true(usedBytes < liveBytes + 1.5 * segmentBytes, `${usedBytes} bytes for ${liveBytes} live`);
});
