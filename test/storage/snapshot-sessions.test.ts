import test from 'ava';
import { dumpSegment } from '../../src/storage/recovery/log-inspect.js';
import { type SnapshotSession, SnapshotSessions } from '../../src/storage/snapshot-sessions.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const KEYS = 2000;
const VALUE = 'v'.repeat(2000);

test('a snapshot opens promptly despite heavy overwriting, compaction and a slow disk', (t) => {
  for (let seed = 1; seed <= 3; seed++) {
    const storage = new StorageWorld(seed);
    storage.image.behaviour.syncMsMax = 40;
    const { world } = storage;
    const sessions = new SnapshotSessions(storage.store, world.createPorts('reader').timers, 0);
    let write = 0;
    const overwrite = (ms: number): void => {
      for (const endMs = world.nowMs + ms; world.nowMs < endMs; storage.run(1)) {
        for (let more = 0; more < 10; more++, write++) storage.next(`key ${(write * 7919) % KEYS}`, VALUE);
        storage.store.commit();
      }
    };
    overwrite(500);
    for (let round = 0; round < 4; round++) {
      let session: SnapshotSession | undefined | 'open' = 'open';
      const begunMs = world.nowMs;
      sessions.open((opened) => {
        session = opened;
      });
      while (session === 'open') overwrite(10);
      const { id } = session ?? { id: undefined };
      t.true(id !== undefined && world.nowMs - begunMs < 250, `seed ${seed}: ${world.nowMs - begunMs} ms`);
      if (id !== undefined) sessions.close(id);
      overwrite(100);
    }
  }
});

const NAMES = Array.from({ length: 200 }, (_, index) => `key ${index}`);
/** The keys that fill the first segment. */
const FIRST = NAMES.slice(0, 64);

/** Ways in which the log forgets old versions: which keys are overwritten, and how much later a snapshot is taken. */
const FORGETTING = {
  'compaction drops segments': { overwritten: NAMES, afterMs: 50 },
  'compaction copies the rest of segments': { overwritten: NAMES.filter((_, index) => index % 10 !== 0), afterMs: 50 },
  'a new segment recycles dead ones': { overwritten: [...FIRST, ...FIRST], afterMs: 0 },
};

for (const [how, { overwritten, afterMs }] of Object.entries(FORGETTING)) {
  test(`a snapshot has a version of each key, although ${how} before their successors are synced`, (t) => {
    const storage = new StorageWorld(1);
    const write = (some: readonly string[]): void => {
      for (const key of some) storage.next(key, VALUE);
      storage.store.commit();
    };
    write(NAMES);
    storage.settle();
    storage.image.behaviour.syncMsMax = 400;
    let snapshots = 0;
    for (let step = 0; step < 90; step++, storage.run(50 - afterMs)) {
      if (step % 30 === 0) write(overwritten);
      if (afterMs > 0) storage.run(afterMs);
      const snapshot = storage.store.snapshot();
      if (snapshot === undefined) continue;
      const records = snapshot.segments.flatMap(({ segment, bytes }) => [
        ...dumpSegment(segment.bytes.subarray(0, bytes)),
      ]);
      const found = new Set(records.map(({ key }) => `${Buffer.from(key)}`));
      t.is(NAMES.filter((key) => !found.has(key)).length, 0, `step ${step}`);
      snapshot.release();
      snapshots++;
    }
    t.true(snapshots > 10 && storage.metric('compaction_groups_total') > 0);
  });
}
