import test from 'ava';
import { RecordKind, recordBytes } from '../../src/model/record.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const MIB: number = 1024 * 1024;
const VALUE = 'v'.repeat(200_000);
const RECORD_BYTES: number = recordBytes(5, VALUE.length);

/** If appends took all slots, none would be left for compaction's output, and nothing could ever be freed. */
test('a log at its maximum number of segments accepts only deletions until compaction frees a segment', (t) => {
  let readLsn = 0;
  const options = { durability: 'none', segmentBytes: 128 * MIB, readLsn: () => readLsn } as const;
  const world = new StorageWorld(1, options);
  let counter = 1;
  while (world.store.admission(RECORD_BYTES, RecordKind.value) === 'ok') {
    world.set(`key ${counter % 10}`, VALUE, counter++);
    world.store.commit();
  }
  t.is(world.store.admission(RECORD_BYTES, RecordKind.value), 'memory-full');
  t.is(world.store.admission(recordBytes(5, 0), RecordKind.tombstone), 'ok');
  world.delete('key 1', counter++);
  world.store.commit();
  readLsn = Number.POSITIVE_INFINITY;
  world.run();
  t.is(world.store.admission(RECORD_BYTES, RecordKind.value), 'ok');
  t.is(world.capacityCalls, 1);
  t.is(world.get('key 2'), VALUE);
  t.is(world.get('key 1'), undefined);
});

test('a log with a large segment size limit, and so few possible segments, does not fill up early', (t) => {
  for (const segmentBytes of [256 * MIB, 1024 * MIB]) {
    const world = new StorageWorld(2, { durability: 'none', segmentBytes });
    for (let key = 0; key < 300; key++) {
      t.is(world.store.admission(RECORD_BYTES, RecordKind.value), 'ok');
      world.set(`k ${key}`, VALUE, key + 1);
      world.store.commit();
    }
  }
});
