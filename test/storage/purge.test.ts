import test from 'ava';
import * as fc from 'fast-check';
import { NO_WATERMARK, type Watermark } from '../../src/storage/index/watermarks.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const ONE = { partitions: 1 };

function watermarkAt(counter: number, cutoffMs: number): Watermark {
  return { counter, node: 0, cutoffMs, serial: { counter, forgotten: 0, coversCounters: true } };
}

test('after a tombstone is purged, a late write with a timestamp up to the purge bound is still rejected', (t) => {
  const world = new StorageWorld(1, ONE);
  world.set('other', 'x', 30);
  world.set('gone', 'x', 40);
  world.delete('gone', 44, 2);
  t.is(world.purge(), 1);
  t.false(world.find('gone'));
  t.is(world.store.stats().tombstones, 0);
  t.deepEqual(world.store.partitionVersions.watermarkOf(0), watermarkAt(45, 0));
  t.false(world.find('never written'));
  t.deepEqual([world.store.found.counter, world.store.found.node], [45, 0]);
  t.is(world.get('other'), 'x', 'a value below the floor stays');
  world.set('gone', 'back?', 44, 1);
  t.false(world.find('gone'));
  world.set('gone', 'written anew', 45);
  t.is(world.get('gone'), 'written anew');
});

test('a purge never erases a tombstone that change-feed watchers still need, however old its timestamp', (t) => {
  const world = new StorageWorld(2, ONE);
  world.delete('a', 10);
  world.delete('b', 20);
  const keptLsn = world.delete('c', 40);
  world.delete('late', 30);
  t.is(world.purge({ keptLsn }), 2);
  t.is(world.store.partitionVersions.watermarkOf(0).counter, 30);
  t.true(world.find('c'));
  t.true(world.find('late'));
  t.is(world.purge(), 2);
});

test('a purge that can erase nothing leaves the watermark unchanged', (t) => {
  const world = new StorageWorld(3, ONE);
  const keptLsn = world.set('v', 'x', 5);
  world.delete('early stamp', 1);
  world.delete('b', 20);
  t.is(world.purge({ keptLsn }), 0);
  t.deepEqual(world.store.partitionVersions.watermarkOf(0), NO_WATERMARK);
});

test('a purge erases only tombstones below the Lamport counter up to which the replicas were compared', (t) => {
  const world = new StorageWorld(3, ONE);
  world.delete('a', 19);
  world.delete('b', 20);
  t.is(world.purge({ counter: 20 }), 1);
  t.deepEqual(world.store.partitionVersions.watermarkOf(0), watermarkAt(20, 0));
  t.true(world.find('b'));
});

test('purged keys stay deleted after a power loss at any time, although the log has older versions', (t) => {
  for (let seed = 0; seed < 40; seed++) {
    const world = new StorageWorld(seed, ONE);
    for (let key = 0; key < 30; key++) world.set(`k${key}`, 'dead', 100 + key);
    world.settle();
    for (let key = 0; key < 30; key++) if (key % 3 !== 0) world.delete(`k${key}`, 200 + key);
    world.settle();
    t.is(world.purge(), 20);
    world.store.commit();
    // The watermark may be durable by then, or not: the keys are deleted either way.
    world.run(seed % 4);
    world.crash({ powerLoss: true });
    world.open();
    for (let key = 0; key < 30; key++) t.is(world.get(`k${key}`), key % 3 === 0 ? 'dead' : undefined);
    const watermark = world.store.partitionVersions.watermarkOf(0).counter;
    t.true(watermark === 0 || watermark === 230);
    t.is(world.store.stats().tombstones, watermark === 0 ? 20 : 0);
  }
});

test('after a restart the Lamport clock is past every purge watermark', (t) => {
  const world = new StorageWorld(4, ONE);
  world.delete('k', 777);
  world.purge();
  world.settle();
  world.close();
  world.open();
  t.true(world.store.highestLamportCounter() >= 777);
});

test('expired values are purged with the tombstones, those that have not expired are not', (t) => {
  const world = new StorageWorld(5, ONE);
  world.set('expired', 'x', 10, 1, 5000);
  world.set('expires later', 'x', 11, 1, 9000);
  world.set('stays', 'x', 12);
  world.delete('gone', 13);
  t.is(world.purge({ cutoffMs: 5000 }), 2);
  t.false(world.find('expired'));
  t.true(world.find('expires later'));
  t.is(world.get('stays'), 'x');
  t.deepEqual(world.store.partitionVersions.watermarkOf(0), watermarkAt(14, 5000));
  t.is(world.purge({ cutoffMs: 9000 }), 1);
  t.false(world.find('expires later'));
  world.settle();
  world.crash({ powerLoss: true });
  world.open();
  t.deepEqual(
    ['expired', 'expires later', 'stays', 'gone'].map((key) => world.find(key)),
    [false, false, true, false],
  );
});

test('an expiry cutoff from a clock that ran ahead does not make later purges erase unexpired values', (t) => {
  const world = new StorageWorld(5, ONE);
  world.set('passing', 'x', 10, 1, 5000);
  t.is(world.purge({ cutoffMs: 90_000 }), 1);
  world.delete('gone', 20);
  world.set('lives', 'x', 30, 1, 50_000);
  world.delete('gone too', 40);
  t.is(world.purge({ cutoffMs: 6000 }), 1);
  t.is(world.get('lives'), 'x');
  t.deepEqual(world.store.partitionVersions.watermarkOf(0), watermarkAt(30, 90_000));
  t.is(world.purge({ cutoffMs: 50_000 }), 2);
  t.false(world.find('lives'));
});

test('two replicas have equal digests although one has purged and the other has not', (t) => {
  const one = new StorageWorld(6, ONE);
  const other = new StorageWorld(7, ONE);
  for (const world of [one, other]) {
    for (let key = 0; key < 50; key++) world.set(`k${key}`, 'x', 10 + key, 1, key % 7 === 0 ? 4000 : 0);
    for (let key = 0; key < 50; key += 5) world.delete(`k${key}`, 100 + key);
  }
  one.purge({ cutoffMs: 5000 });
  const [ownWatermark, otherWatermark] = [
    one.store.partitionVersions.watermarkOf(0),
    other.store.partitionVersions.watermarkOf(0),
  ];
  t.deepEqual(
    one.store.partitionVersions.digestTableOf(0, otherWatermark),
    other.store.partitionVersions.digestTableOf(0, ownWatermark),
  );
  t.notDeepEqual(
    one.store.partitionVersions.digestTableOf(0, otherWatermark),
    other.store.partitionVersions.digestTableOf(0, otherWatermark),
  );
  other.set('k1', 'y', 500);
  t.notDeepEqual(
    one.store.partitionVersions.digestTableOf(0, otherWatermark),
    other.store.partitionVersions.digestTableOf(0, ownWatermark),
  );
});

test('a tombstone older than the last purge still deletes its key, but is left out of anti-entropy digests', (t) => {
  const world = new StorageWorld(8, ONE);
  const peer = new StorageWorld(9, ONE);
  for (const each of [world, peer]) {
    each.set('k', 'x', 20);
    each.delete('gone', 44);
    each.purge();
  }
  world.delete('k', 30);
  t.notDeepEqual(
    world.store.partitionVersions.digestTableOf(0, NO_WATERMARK),
    peer.store.partitionVersions.digestTableOf(0, NO_WATERMARK),
  );
  peer.delete('k', 30);
  t.deepEqual(
    world.store.partitionVersions.digestTableOf(0, NO_WATERMARK),
    peer.store.partitionVersions.digestTableOf(0, NO_WATERMARK),
  );
  t.is(world.purge(), 1);
  t.false(world.find('k'));
});

test('the index matches a reference Map after random writes, deletions and purges', async (t) => {
  const step = fc.record({ key: fc.nat(80), kind: fc.constantFrom('set', 'delete', 'purge') });
  const property = fc.property(fc.array(step, { maxLength: 300 }), (steps) => {
    const world = new StorageWorld(10, { ...ONE, durability: 'none' });
    const model = new Map<number, string | undefined>();
    for (const [index, { key, kind }] of steps.entries()) {
      if (kind === 'set') {
        world.set(`key ${key}`, `${index}`, index + 1);
        model.set(key, `${index}`);
      } else if (kind === 'delete') {
        world.delete(`key ${key}`, index + 1);
        model.set(key, undefined);
      } else {
        const dead = [...model].filter(([, value]) => value === undefined);
        t.is(world.purge(), dead.length);
        for (const [name] of dead) model.delete(name);
      }
    }
    for (let key = 0; key <= 80; key++) {
      t.is(world.find(`key ${key}`), model.has(key));
      t.is(world.get(`key ${key}`), model.get(key));
    }
    const { keys, tombstones } = world.store.stats();
    t.is(keys + tombstones, model.size);
  });
  await fc.assert(property, { numRuns: 150 });
});
