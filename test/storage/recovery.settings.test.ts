import test from 'ava';
import { RecordKind } from '../../src/model/record.js';
import { MIN_LOG_FILE_SIZE_DIVISOR } from '../../src/node/recovery.js';
import type { Disk } from '../../src/ports/disk.js';
import { type StorageSettings, StorageWorld } from '../harness/support/storage-world.js';

const [KIB, MIB] = [2 ** 10, 2 ** 20];
const VALUE_BYTES = 50_000;

function sized(segmentBytes: number): StorageSettings {
  return { segmentBytes, fileBytesMin: segmentBytes / MIN_LOG_FILE_SIZE_DIVISOR };
}

/** Writes the keys from `first` on, each once a client may write. */
function write(world: StorageWorld, first: number, count: number): void {
  for (let key = first; key < first + count; key++) {
    const admission = (): string => world.store.admissionForClient(VALUE_BYTES, RecordKind.value);
    if (!world.world.runUntil(() => admission() === 'ok', world.world.nowMs + 10_000))
      throw new Error(`key ${key} is refused: ${admission()}`);
    world.set(`key ${key}`, new Uint8Array(VALUE_BYTES).fill(key), key + 1);
    world.settle();
  }
}

function missing(world: StorageWorld, count: number): number[] {
  return Array.from({ length: count }, (_, key) => key).filter(
    (key) => world.getBytes(`key ${key}`)?.[0] !== key % 256,
  );
}

function restart(world: StorageWorld, end: string, settings: StorageSettings): void {
  if (end === 'a clean stop') world.close();
  else world.crash({ powerLoss: false });
  world.open(settings);
}

for (const end of ['a clean stop', 'a kill']) {
  test(`a log takes writes after ${end} and any change of its segment size`, (t) => {
    const sizes = [256 * KIB, MIB, 2 * MIB, 4 * MIB, 16 * MIB];
    for (const before of sizes) {
      for (const after of sizes) {
        const world = new StorageWorld(1, sized(before));
        write(world, 0, 1);
        world.run(100);
        restart(world, end, sized(after));
        write(world, 1, 60);
        t.deepEqual(missing(world, 61), [], `from ${before} to ${after}`);
      }
    }
  });

  test(`a record that is longer than the new segments survives ${end}, and can be written again`, (t) => {
    const world = new StorageWorld(1, sized(16 * MIB));
    const long = 'x'.repeat(MIB);
    world.set('long', long, 1);
    world.settle();
    restart(world, end, sized(256 * KIB));
    t.true(world.get('long') === long);
    world.set('long', `${long}y`, 2);
    write(world, 0, 10);
    restart(world, end, sized(256 * KIB));
    t.true(world.get('long') === `${long}y`);
  });
}

/** With segments of 1 GiB the table has 16 slots. */
const HUGE: StorageSettings = { segmentBytes: 1024 * MIB };
const MANY = 100;

function logOfManySegments(): StorageWorld {
  const world = new StorageWorld(1, sized(256 * KIB));
  write(world, 0, MANY);
  world.delete('key 0', 1000);
  world.settle();
  world.crash({ powerLoss: false });
  return world;
}

test('a log with more segments than a larger segment size allows is merged at the start', (t) => {
  const world = logOfManySegments();
  world.open(HUGE);
  t.deepEqual(missing(world, MANY), [0]);
  t.true(world.store.unusedBytes >= 8 * 1024 * MIB);
  restart(world, 'a kill', sized(256 * KIB));
  write(world, MANY, 10);
  t.deepEqual(missing(world, MANY + 10), [0]);
});

test('a power cut at any step of merging segments loses nothing', (t) => {
  for (let cutAt = 0, isCut = true; isCut; cutAt++) {
    const world = logOfManySegments();
    let calls = 0;
    world.wrapDisk = (disk) =>
      new Proxy(disk, {
        get: (target, name: keyof Disk) => {
          if (name === 'replace' && calls++ === cutAt) throw new Error('power cut');
          return target[name].bind(target);
        },
      });
    try {
      world.open(HUGE);
      isCut = false;
      t.true(cutAt > 4, `only ${cutAt} steps`);
      world.crash({ powerLoss: true });
    } catch (error) {
      t.is((error as Error).message, 'power cut');
      world.image.losePower();
    }
    world.wrapDisk = undefined;
    world.open();
    t.deepEqual(missing(world, MANY), [0]);
  }
});
