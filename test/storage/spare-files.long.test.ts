import test from 'ava';
import { RecordKind, recordBytes } from '../../src/model/record.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const KIB = 1024;
const MIB: number = KIB * KIB;
const KEYS = 6;
/** Files begin at 512 KiB: three of these sizes outgrow them. */
const VALUE_BYTES: readonly number[] = [100, 60 * KIB, 500 * KIB, 700 * KIB, 2 * MIB];
const LARGEST_BYTES: number = recordBytes(8, 2 * MIB);

/** Values of all sizes, and restarts after clean stops, crashes and power cuts at any moment. */
for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) {
  test(`durable values survive every restart, also in files that outgrew their size: seed ${seed}`, (t) => {
    const random = new SimRandom(seed);
    const world = new StorageWorld(seed, { segmentBytes: 16 * MIB });
    /** By key: the counters of the last durable value, and of the last one written. */
    const written = new Map<string, { durable: number; last: number }>();
    const lengths = new Map<number, number>();
    let counter = 0;
    for (let round = 0; round < 12; round++) {
      const writes = random.below(8);
      for (let write = 0; write < writes; write++) {
        const length = VALUE_BYTES[random.below(VALUE_BYTES.length)] ?? 0;
        world.untilAdmitted(recordBytes(8, length), RecordKind.value);
        const key = `key ${random.below(KEYS)}`;
        counter++;
        world.set(key, new Uint8Array(length).fill(counter), counter);
        lengths.set(counter, length);
        written.set(key, { durable: written.get(key)?.durable ?? 0, last: counter });
        if (random.chance(0.5)) world.store.commit();
        if (random.chance(0.3)) {
          world.settle();
          for (const entry of written.values()) entry.durable = entry.last;
        }
      }
      if (random.chance(0.3)) {
        t.is(world.close(), undefined);
        for (const entry of written.values()) entry.durable = entry.last;
      } else {
        world.crash({ powerLoss: random.chance(0.5) });
      }
      world.open();
      for (const [key, entry] of written) {
        const value = world.getBytes(key);
        if (value === undefined) {
          t.is(entry.durable, 0, `${key} is gone`);
          entry.last = 0;
          continue;
        }
        const found = [...lengths].findLast(
          ([of, length]) => of <= entry.last && (of & 255) === value[0] && length === value.length,
        )?.[0];
        t.true(found !== undefined && found >= entry.durable, `${key} went back to ${found} from ${entry.durable}`);
        entry.durable = found ?? 0;
        entry.last = entry.durable;
      }
    }
  });
}

test("a peer's records of all sizes are stored even if the preallocated files are small", (t) => {
  const settings = { segmentBytes: 16 * MIB };
  const sender = new StorageWorld(1, { ...settings, durability: 'none' });
  const receiver = new StorageWorld(2, settings);
  for (let write = 0; write < 30; write++) {
    const length = VALUE_BYTES[write % VALUE_BYTES.length] ?? 0;
    sender.set(`key ${write}`, new Uint8Array(length).fill(write), write + 1);
  }
  const cursor = sender.store.logCursor(0);
  let more = cursor.next();
  while (more) {
    const { segment, offset: start } = cursor;
    let end = start;
    while (more && cursor.segment === segment) {
      end = cursor.offset + cursor.bytes;
      more = cursor.next();
    }
    const { bytes, view, generation } = segment;
    receiver.untilAdmitted(LARGEST_BYTES);
    t.true(
      receiver.store.ingestRun(
        { bytes, view, start, end, generation, offset: start, source: 'stream', wallMs: 0 },
        () => t.fail('refused'),
      ),
    );
    receiver.settle();
  }
  receiver.crash({ powerLoss: true });
  receiver.open();
  for (let write = 0; write < 30; write++) {
    const length = VALUE_BYTES[write % VALUE_BYTES.length] ?? 0;
    const value = receiver.getBytes(`key ${write}`) ?? new Uint8Array(0);
    t.is(Buffer.compare(value, new Uint8Array(length).fill(write)), 0, `value ${write}`);
  }
});
