import test from 'ava';
import { type Disk, DiskError, type DiskErrorKind } from '../../src/ports/disk.js';
import { StorageError } from '../../src/storage/log/storage-error.js';
import { flipInFile, flipInMemory, places } from '../harness/simulator/faults/flip-bits.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { StorageWorld } from '../harness/support/storage-world.js';

/** Two cycles of the scrub, and the time that its last step takes. */
const FOUND_WITHIN_MS = 60_000;
const KEYS = 1200;

/** A log of several files, and the time to compress them. */
function filled(seed: number, compression = false): StorageWorld {
  const world = new StorageWorld(seed, { partitions: 8, compression });
  for (let key = 0; key < KEYS; key++) {
    world.set(`key ${key}`, textOf(key), key + 1);
    if (key % 40 === 0) world.settle();
  }
  for (let key = 0; key < KEYS; key += 10) world.delete(`key ${key}`, 5000 + key);
  world.settle();
  if (compression) world.run(10_000);
  return world;
}

function textOf(key: number): string {
  return `value ${key} `.repeat(1 + (key % 60));
}

function wrongKeys(world: StorageWorld): number[] {
  const keys = Array.from({ length: KEYS }, (_, key) => key);
  return keys.filter((key) => world.get(`key ${key}`) !== (key % 10 === 0 ? undefined : textOf(key)));
}

function found(world: StorageWorld): { corrupt: number; repaired: number } {
  return {
    corrupt: world.metric('scrub_corrupt_total', { where: 'file' }),
    repaired: world.metric('scrub_repaired_total', { where: 'file' }),
  };
}

test('the scrub reports a bit flipped anywhere in a record in memory, and a restart rereads the log', (t) => {
  for (let seed = 0; seed < 36; seed++) {
    const world = filled(1);
    const random = new SimRandom(seed);
    const place = random.pick(places(world.store));
    const byte = seed < 24 ? seed : random.below(place.bytes);
    flipInMemory(place, byte, random.below(8));
    const error = t.throws<StorageError>(() => world.run(FOUND_WITHIN_MS), { instanceOf: StorageError });
    t.is(error?.code, 'damaged-memory', `byte ${byte}`);
    t.is(error?.offset, place.offset);
    t.regex(error?.message ?? '', /log\/[0-9a-f]{16}\.seg at byte \d+/);
    world.crash({ powerLoss: false });
    world.open();
    t.deepEqual(wrongKeys(world), []);
  }
});

for (const compression of [false, true]) {
  test(`the live records of a damaged file are copied to a new one: ${compression ? 'compressed' : 'plain'}`, (t) => {
    for (let seed = 0; seed < 24; seed++) {
      const world = filled(2, compression);
      const random = new SimRandom(seed);
      const place = random.pick(places(world.store).filter(({ segment }) => segment.sealed));
      const path = `log/${place.segment.id.toString(16).padStart(16, '0')}.lz4`;
      const packed = world.image.file(path);
      if (compression) packed?.flipBit(random.below(packed.size), random.below(8));
      else flipInFile(world.image, place, seed === 0 ? -place.offset : random.below(place.bytes), random.below(8));
      t.is(packed !== undefined, compression);
      world.run(FOUND_WITHIN_MS);
      t.deepEqual(found(world), { corrupt: 1, repaired: 1 }, `seed ${seed}`);
      world.crash({ powerLoss: true });
      world.open();
      t.deepEqual(wrongKeys(world), []);
    }
  });
}

test("the scrub checks the active segment's file too, and the log rolls over if it is damaged", (t) => {
  for (const isRestarted of [false, true]) {
    const world = new StorageWorld(1);
    for (let key = 0; key < 20; key++) world.set(`key ${key}`, textOf(key), key + 1);
    world.settle();
    if (isRestarted) {
      world.close();
      world.open();
    }
    const [, place] = places(world.store);
    t.false(place.segment.sealed);
    flipInFile(world.image, place, 30, 1);
    // Nothing more is written.
    world.run(FOUND_WITHIN_MS);
    t.deepEqual(found(world), { corrupt: 1, repaired: 1 });
    world.crash({ powerLoss: true });
    world.open();
    for (let key = 0; key < 20; key++) t.is(world.get(`key ${key}`), textOf(key));
  }
});

/** Reopens the store on a disk that calls `before` ahead of writing each compacted segment. */
function openWithOutputHook(world: StorageWorld, before: (bytes: Uint8Array) => DiskErrorKind | undefined): void {
  world.close();
  world.wrapDisk = (disk) =>
    new Proxy(disk, {
      get: (target, name) => {
        if (name === 'replaceLater') {
          return (path: string, bytes: Uint8Array, done: Parameters<Disk['replaceLater']>[2]) => {
            const kind = path.endsWith('.seg') ? before(bytes) : undefined;
            if (kind === undefined) target.replaceLater(path, bytes, done);
            else done(new DiskError(kind, path, 'the write failed'));
          };
        }
        const value = Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  world.open();
}

test('a damaged file counts as repaired only once recovery no longer needs it', (t) => {
  const world = filled(2);
  let isFull = true;
  openWithOutputHook(world, () => (isFull ? 'full' : undefined));
  const place = places(world.store).find(({ segment }) => segment.sealed);
  if (place === undefined) return t.fail();
  flipInFile(world.image, place, 30, 1);
  world.run(FOUND_WITHIN_MS);
  t.deepEqual(found(world), { corrupt: 1, repaired: 0 });
  isFull = false;
  world.run(FOUND_WITHIN_MS);
  t.deepEqual(found(world), { corrupt: 1, repaired: 1 });
  world.crash({ powerLoss: true });
  world.open();
  t.deepEqual(wrongKeys(world), []);
});

test('a bit that flips in a compacted segment before it is written loses no data', (t) => {
  for (const at of [20, 100, 5000, -100]) {
    const world = filled(2);
    openWithOutputHook(world, (bytes) => {
      bytes[at < 0 ? bytes.length + at : at] ^= 1;
      return undefined;
    });
    for (let key = 1; key < KEYS; key += 2) world.set(`key ${key}`, textOf(key), 10_000 + key);
    world.store.commit();
    const error = t.throws<StorageError>(() => world.run(FOUND_WITHIN_MS), { instanceOf: StorageError }, `${at}`);
    t.is(error?.code, 'damaged-memory');
    world.crash({ powerLoss: true });
    world.wrapDisk = undefined;
    world.open();
    t.deepEqual(wrongKeys(world), []);
  }
});

test('the scrub rewrites a log file that is missing or too long, while the node keeps serving', (t) => {
  for (const damage of ['gone', 'too long'] as const) {
    const world = filled(3, true);
    const [path] = world.image.paths().filter((name) => name.endsWith('.lz4'));
    const file = world.image.file(path);
    if (damage === 'gone') world.image.remove(path);
    else file?.write(new Uint8Array(1), 0, 1, file.size);
    world.run(FOUND_WITHIN_MS);
    t.deepEqual(found(world), { corrupt: 1, repaired: 1 }, damage);
    world.crash({ powerLoss: true });
    world.open();
    t.deepEqual(wrongKeys(world), []);
  }
});

test('a scrub pass over several slices finds no damage in an intact log', (t) => {
  const world = new StorageWorld(1, { partitions: 4, segmentBytes: 1024 * 1024 });
  for (let key = 0; key < 130; key++) {
    world.set(`key ${key}`, 'x'.repeat(70_001 + key), key + 1);
    if (key % 10 === 0) world.settle();
  }
  world.settle();
  world.run(2 * FOUND_WITHIN_MS);
  t.deepEqual(found(world), { corrupt: 0, repaired: 0 });
  t.true(world.metric('scrub_bytes_total', { where: 'file' }) > 8_000_000);
  t.true(world.metric('scrub_bytes_total', { where: 'memory' }) > 9_000_000);
});

/** Reopens the store on a disk on which `count` reads fail. */
function openWithFailedReads(world: StorageWorld, kind: DiskErrorKind, count: number): void {
  let left = count;
  world.close();
  world.wrapDisk = (disk) =>
    new Proxy(disk, {
      get: (target, name) => {
        if (name === 'readLater' && left > 0) {
          return (path: string, _position: number, _length: number, done: Parameters<Disk['readLater']>[3]) => {
            left--;
            done(new DiskError(kind, path, 'the read failed'), new Uint8Array(0));
          };
        }
        const value = Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  world.open();
}

test('a segment whose file has become unreadable is rewritten to a new file', (t) => {
  const world = filled(1);
  openWithFailedReads(world, 'io', 1);
  world.run(FOUND_WITHIN_MS);
  t.deepEqual(found(world), { corrupt: 1, repaired: 1 });
  t.is(world.fatal, undefined);
});

test('a file that cannot be opened for lack of descriptors does not count as damaged, and is checked later', (t) => {
  const world = filled(1);
  openWithFailedReads(world, 'no-descriptor', 5);
  world.run(FOUND_WITHIN_MS);
  t.deepEqual(found(world), { corrupt: 0, repaired: 0 });
  t.true(world.metric('scrub_bytes_total', { where: 'file' }) > 0);
});
