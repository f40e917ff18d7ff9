import test from 'ava';
import * as fc from 'fast-check';
import { RECORD_HEADER_BYTES, RecordKind, recordKeyLength } from '../../src/model/record.js';
import { compareVersions } from '../../src/model/version-order.js';
import { ALL_BUCKETS } from '../../src/storage/index/partition-digests.js';
import { NO_WATERMARK } from '../../src/storage/index/watermarks.js';
import { StorageWorld } from '../harness/support/storage-world.js';

function tracked(): StorageWorld {
  const world = new StorageWorld(1, { eviction: 'lru', partitions: 1, durability: 'none' });
  world.untilAdmitted();
  return world;
}

/** The eviction candidates from one pass of the clock hand over the whole partition. */
function pass(world: StorageWorld): string[] {
  const { candidates } = world.store;
  const found: string[] = [];
  candidates.slot = 0;
  while (!candidates.isAtEnd(0)) {
    if (!candidates.next(0, 1000)) continue;
    const { segment, offset } = candidates;
    if (segment === undefined) throw new Error('a candidate without a segment');
    const keyStart = offset + RECORD_HEADER_BYTES;
    found.push(
      Buffer.from(segment.bytes.subarray(keyStart, keyStart + recordKeyLength(segment.view, offset))).toString(),
    );
  }
  return found.sort();
}

function evict(world: StorageWorld, key: string): void {
  world.find(key);
  const { counter, node } = world.store.found;
  world.delete(key, counter, node);
}

test('eviction spares a recently written key for one sweep, and a recently read key for two', (t) => {
  const world = tracked();
  const keys = Array.from({ length: 500 }, (_, index) => `key ${index}`).sort();
  for (const [index, key] of keys.entries()) world.set(key, 'v', index + 1);
  const read = keys.filter((_, index) => index % 3 === 0);
  t.deepEqual(pass(world), []);
  for (const key of read) t.is(world.get(key), 'v');
  t.deepEqual(
    pass(world),
    keys.filter((key) => !read.includes(key)),
  );
  t.deepEqual(
    pass(world),
    keys.filter((key) => !read.includes(key)),
  );
  t.deepEqual(pass(world), keys);
});

test('a key stays marked as recently used when the index grows and other keys are purged', async (t) => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 400 }),
      fc.iterator(fc.nat(9), { minLength: Number.POSITIVE_INFINITY }),
      (count, dice) => {
        const world = tracked();
        const used = new Set<string>();
        const present = new Set<string>();
        for (let index = 0; index < count; index++) world.set(`old ${index}`, 'v', index + 1);
        for (let index = 0; index < count; index++) present.add(`old ${index}`);
        pass(world);
        for (let index = 0; index < count; index++) {
          const key = `old ${index}`;
          const die = dice.next().value as number;
          if (die < 3) {
            world.get(key);
            used.add(key);
          } else if (die < 5) {
            world.delete(key, 10_000 + index);
            present.delete(key);
          }
        }
        world.purge();
        for (let index = 0; index < count * 2; index++) world.set(`new ${index}`, 'v', 20_000 + index);
        t.deepEqual(pass(world), [...present].filter((key) => !used.has(key)).sort());
      },
    ),
    { numRuns: 30 },
  );
});

test('deleted keys are never eviction candidates, and there are no candidates while LRU tracking is off', (t) => {
  const world = tracked();
  world.set('a', 'v', 1);
  world.set('b', 'v', 2);
  world.delete('a', 3);
  pass(world);
  t.deepEqual(pass(world), ['b']);
  const plain = new StorageWorld(2, { partitions: 1, durability: 'none' });
  plain.untilAdmitted();
  plain.set('a', 'v', 1);
  t.deepEqual([pass(plain), pass(plain)], [[], []]);
});

test('an eviction deletes only the version that it targeted, in either arrival order and after a restart', (t) => {
  for (const order of ['value first', 'eviction first'] as const) {
    const world = new StorageWorld(3);
    world.untilAdmitted();
    if (order === 'eviction first') world.delete('k', 7, 2);
    world.set('k', 'seen', 7, 2);
    if (order === 'value first') world.delete('k', 7, 2);
    t.is(world.get('k'), undefined, order);
    t.deepEqual([world.store.stats().keys, world.store.stats().tombstones], [0, 1]);
    world.settle();
    world.crash({ powerLoss: true });
    world.open();
    t.is(world.get('k'), undefined, order);
    world.set('k', 'newer, low stamp', 7, 3);
    t.is(world.get('k'), 'newer, low stamp');
    world.delete('k', 7, 2);
    t.is(world.get('k'), 'newer, low stamp', 'an eviction of what is no longer there');
    evict(world, 'k');
    t.is(world.get('k'), undefined);
  }
});

test('versions are totally ordered, so replicas agree in whatever order they receive them', async (t) => {
  const version = fc.record({
    counter: fc.integer({ min: 0, max: 3 }),
    node: fc.integer({ min: 1, max: 2 }),
    kind: fc.constantFrom(RecordKind.value, RecordKind.tombstone),
  });
  type Version = { counter: number; node: number; kind: number };
  const order = (a: Version, b: Version): number =>
    Math.sign(compareVersions(a.counter, a.node, a.kind, b.counter, b.node, b.kind));
  await fc.assert(
    fc.property(version, version, version, (a, b, c) => {
      t.is(order(a, b), -order(b, a) + 0);
      t.is(order(a, b) === 0, a.counter === b.counter && a.node === b.node && a.kind === b.kind);
      if (order(a, b) >= 0 && order(b, c) >= 0) t.true(order(a, c) >= 0);
    }),
  );
  await fc.assert(
    fc.property(fc.array(version, { minLength: 1, maxLength: 6 }), fc.func(fc.nat()), (versions, shuffle) => {
      const shuffled = [...versions].sort((a, b) => shuffle(a) - shuffle(b));
      const held = [versions, shuffled].map((each) => {
        const world = new StorageWorld(4, { durability: 'none' });
        world.untilAdmitted();
        for (const { counter, node, kind } of each) {
          if (kind === RecordKind.value) world.set('k', `${counter}/${node}`, counter, node);
          else world.delete('k', counter, node);
        }
        world.find('k');
        const { counter, node, kind } = world.store.found;
        return { counter, node, kind };
      });
      t.deepEqual(held[0], held[1]);
    }),
    { numRuns: 100 },
  );
});

test('a tombstone with an old stamp that arrives after a purge is kept until the next purge, even across a restart', (t) => {
  const world = new StorageWorld(5, { partitions: 1 });
  world.untilAdmitted();
  const purge = (lsn: number): number | undefined =>
    world.store.partitionVersions.purge(0, { ...NO_WATERMARK, counter: 91 }, lsn);
  world.set('old', 'v', 1);
  world.set('deleted', 'v', 2);
  world.delete('deleted', 90);
  const surveyed = world.store.lastLsn;
  t.is(purge(surveyed), 1);
  evict(world, 'old');
  world.set('other', 'v', 100);
  world.delete('other', 101);
  // The survey ended before the eviction.
  t.is(purge(surveyed), 0);
  world.settle();
  world.crash({ powerLoss: true });
  world.open();
  t.true(world.find('old'));
  t.is(world.store.found.kind, RecordKind.tombstone);
  t.is(world.purge(), 2);
  t.false(world.find('old'));
});

test('the check before a tombstone purge detects that only one replica has evicted a very old value', (t) => {
  const [evicted, behind] = [6, 7].map((seed) => {
    const world = new StorageWorld(seed, { partitions: 1 });
    world.set('old', 'v', 10);
    world.delete('deleted', 90);
    world.purge();
    return world;
  });
  const tableOf = ({ store: { partitionVersions, lastLsn } }: StorageWorld): Int32Array => {
    const request = {
      forgettable: Number.POSITIVE_INFINITY,
      partition: 0,
      counter: 100,
      buckets: ALL_BUCKETS,
      watermark: partitionVersions.watermarkOf(0),
    };
    return partitionVersions.surveyForPurge(request, {
      wallMs: 0,
      cutoffMs: 0,
      forgettableSequence: 0,
      keptLsn: lastLsn,
      pendingLsn: lastLsn,
    }).table;
  };
  evict(evicted, 'old');
  t.notDeepEqual(tableOf(evicted), tableOf(behind));
  evict(behind, 'old');
  t.deepEqual(tableOf(evicted), tableOf(behind));
});
