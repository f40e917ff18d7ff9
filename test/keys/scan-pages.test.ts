import { decodeReplicaPage, Namespace, type ScanPlace, ScanReach, scanPosition } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { ScanPages } from '../../src/keys/scan-pages.js';
import type { Timers } from '../../src/ports/timers.js';
import { Turn } from '../../src/ports/turn.js';
import { flipInMemory, places, unlessEnded } from '../harness/simulator/faults/flip-bits.js';
import { StorageWorld } from '../harness/support/storage-world.js';

interface Read {
  readonly keys: string[];
  readonly next: ScanPlace | undefined;
  readonly lsn: number;
}

function readPage(world: StorageWorld, pages: ScanPages, place: ScanPlace, prefix = ''): Read {
  let read: Read | undefined;
  pages.buildPage(Namespace.key, place, Buffer.from(prefix), (body, lsn) => {
    const page = decodeReplicaPage(body, new DataView(body.buffer), 0, body.length);
    const keys = page.entries.map(({ key }) => Buffer.from(key).toString());
    const last = keys[keys.length - 1];
    const { partition } = place;
    const position = page.reach === ScanReach.lastEntry ? scanPosition(world.hashOf(last)) : page.position;
    const after = page.reach === ScanReach.lastEntry ? Buffer.from(last) : new Uint8Array();
    const next = page.reach === ScanReach.end ? undefined : { partition, position, after };
    read = { keys, next, lsn };
  });
  world.world.runUntil(() => read !== undefined, world.world.nowMs + 1000);
  if (read === undefined) throw new Error('the page was never made');
  return read;
}

let scanners = 0;

/** Each scanner gets its own simulated process, because a flipped bit terminates it. */
function pagesOf(world: StorageWorld): ScanPages {
  const { timers, clock } = world.world.createPorts(`scanner ${++scanners}`);
  return new ScanPages(world.store.scanWindow, timers, new Turn(timers, clock));
}

const start = (partition: number): ScanPlace => ({ partition, position: 0, after: new Uint8Array() });

test('scan pages list each existing key exactly once, despite index growth and hash collisions', async (t) => {
  const masks = fc.constantFrom(0, 0xff, 0x00ff00ff, 0xffffffff);
  const sizes = fc.record({ before: fc.nat(6000), added: fc.nat(6000), seed: fc.nat(1000) });
  await fc.assert(
    fc.property(masks, fc.constantFrom(1, 4), sizes, (mask, partitions, { before, added, seed }) => {
      const world = new StorageWorld(seed, { durability: 'none', partitions });
      // With identical hashes every lookup is a linear search, so use fewer keys.
      const scale = mask === 0 ? 0.05 : 1;
      world.hash = (key) => (Math.imul(Number(key.slice(1)) + seed, 0x85ebca6b) & mask) >>> 0;
      const pages = pagesOf(world);
      const present = new Set<string>();
      const late = new Set<string>();
      for (let index = 0; index < before * scale; index++) present.add(`a${index}`);
      for (const key of present) world.set(key, 'x', 1, 1);
      const seen = new Map<string, number>();
      const additions = Array.from({ length: Math.floor(added * scale) }, (_, index) => `b${index}`);
      for (let partition = 0; partition < partitions; partition++) {
        for (let place: ScanPlace | undefined = start(partition); place !== undefined;) {
          const { keys, next } = readPage(world, pages, place);
          for (const key of keys) seen.set(key, (seen.get(key) ?? 0) + 1);
          place = next;
          for (const key of additions.splice(0, 700)) {
            late.add(key);
            world.set(key, 'y', 2, 1);
          }
        }
      }
      for (const key of present) t.is(seen.get(key), 1, key);
      for (const [key, times] of seen) t.true(times === 1 && (present.has(key) || late.has(key)), key);
    }),
    { numRuns: 25 },
  );
});

test('thousands of keys of one hash come in pages of bounded size', (t) => {
  const world = new StorageWorld(1, { durability: 'none', partitions: 1 });
  world.hash = () => 5;
  const pages = pagesOf(world);
  const names = Array.from({ length: 6000 }, (_, index) => `key-${index}`);
  for (const name of names) world.set(name, '', 1, 1);
  const found: string[] = [];
  for (let place: ScanPlace | undefined = start(0); place !== undefined;) {
    const { keys, next } = readPage(world, pages, place);
    t.true(keys.length < 2000);
    found.push(...keys);
    place = next;
  }
  t.deepEqual(found, names.sort());
});

test('a scan page includes deletions, and reports the highest LSN among its records', (t) => {
  const world = new StorageWorld(1, { partitions: 1 });
  world.set('a', '1', 1, 1);
  world.delete('a', 2, 1);
  const pages = pagesOf(world);
  const { keys, lsn } = readPage(world, pages, start(0));
  t.deepEqual(keys, ['a']);
  t.is(lsn, world.store.lastLsn);
});

test('a scan page for a prefix without matches ends at the work limit, not the byte limit', (t) => {
  const world = new StorageWorld(1, { durability: 'none', partitions: 1 });
  for (let index = 0; index < 40_000; index++) world.set(`a${index}`, '', 1, 1);
  const pages = pagesOf(world);
  let count = 0;
  for (let place: ScanPlace | undefined = start(0); place !== undefined; count++) {
    const { keys, next } = readPage(world, pages, place, 'b');
    t.deepEqual(keys, []);
    place = next;
  }
  t.true(count >= 2);
});

test('a scan page reports an expired value as deleted', (t) => {
  const world = new StorageWorld(1, { durability: 'none', partitions: 1 });
  const { timers, clock } = world.world.createPorts('scanner');
  const pages = new ScanPages(world.store.scanWindow, timers, new Turn(timers, clock));
  world.set('a', '', 1, 1, clock.wallMs() + 1000);
  world.set('b', '', 1, 1);
  const absent = (): boolean[] => {
    const found: boolean[] = [];
    pages.buildPage(Namespace.key, start(0), new Uint8Array(), (body) => {
      const { entries } = decodeReplicaPage(body, new DataView(body.buffer), 0, body.length);
      found.push(...entries.map((entry) => entry.absent));
    });
    world.world.runUntil(() => found.length > 0, world.world.nowMs + 100);
    return found.sort();
  };
  t.deepEqual(absent(), [false, false]);
  world.run(1000);
  t.deepEqual(absent(), [false, true]);
});

/** Every key of the partition, page by page. */
function scanAll(world: StorageWorld, pages: ScanPages, prefix = ''): string[] {
  const found: string[] = [];
  for (let place: ScanPlace | undefined = start(0); place !== undefined;) {
    const { keys, next } = readPage(world, pages, place, prefix);
    found.push(...keys);
    place = next;
  }
  return found.sort();
}

test('a scan stops the process on a flipped bit anywhere in a record, instead of listing it', (t) => {
  const world = new StorageWorld(3, { partitions: 1 });
  const names = Array.from({ length: 300 }, (_, index) => `key-${String(index).padStart(3, '0')}`);
  for (const name of names) world.set(name, 'x'.repeat(20), 1, 1);
  world.settle();
  const all = places(world.store);
  for (let byte = 4; byte < all[0].bytes; byte++) {
    const place = all[(byte * 7) % all.length];
    flipInMemory(place, byte, byte % 8);
    t.is(
      unlessEnded(() => scanAll(world, pagesOf(world))),
      'ended',
      `byte ${byte}`,
    );
    flipInMemory(place, byte, byte % 8);
  }
  t.deepEqual(scanAll(world, pagesOf(world)), names);
});

test('scan pages of large records are built in slices bounded by bytes, and miss no key', (t) => {
  const world = new StorageWorld(5, { durability: 'none', partitions: 1, segmentBytes: 2 ** 22 });
  const names = Array.from({ length: 150 }, (_, index) => `key-${String(index).padStart(3, '0')}`);
  for (const name of names) world.set(name, 'x'.repeat(100_000), 1, 1);
  const { timers, clock } = world.world.createPorts('scanner');
  let ticks = 0;
  const counted: Timers = {
    start: (milliseconds, call) => {
      ticks++;
      return timers.start(milliseconds, call);
    },
    stop: (timer) => timers.stop(timer),
    endOfTurn: (call) => timers.endOfTurn(call),
  };
  t.deepEqual(scanAll(world, new ScanPages(world.store.scanWindow, counted, new Turn(timers, clock))), names);
  // 15 MB, verified 256 KiB at a time, two slices in a tick at most.
  t.true(ticks >= 25, `${ticks} ticks`);
});
