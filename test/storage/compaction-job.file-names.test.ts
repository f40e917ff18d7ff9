import test from 'ava';
import { COMPACTED_ID_FIRST } from '../../src/storage/log/segment-header.js';
import { StorageWorld } from '../harness/support/storage-world.js';

/** The log's compacted segments, keyed by id and generation, as a backup identifies them. */
function compactedSegmentsOf({ store }: StorageWorld): Map<string, Buffer> {
  const snapshot = store.snapshot();
  if (snapshot === undefined) throw new Error('there is no snapshot now');
  const compacted = snapshot.segments.filter(({ segment }) => segment.id >= COMPACTED_ID_FIRST);
  const contents = compacted.map(
    ({ segment: { id, generation, bytes }, bytes: end }) =>
      [`${id}-${generation}`, Buffer.from(bytes.subarray(0, end))] as const,
  );
  snapshot.release();
  return new Map(contents);
}

/**
 * A backup skips a segment that it already has under the same id and generation. A restart reuses the ids of compacted
 * segments once all of them are gone, so their generations must differ.
 */
test('no two compacted segments share id and generation, even across restarts', (t) => {
  const world = new StorageWorld(1);
  let counter = 1;
  const write = (letter: string, step: number): void => {
    for (let key = 0; key < 300; key += step) world.set(`key ${key}`, letter.repeat(1000), counter++);
    world.settle();
    world.run(3000);
  };
  const seen = new Map<string, Buffer>();
  for (const letter of ['a', 'b', 'c']) {
    write(letter, 1);
    write(letter, 2);
    const compacted = compactedSegmentsOf(world);
    t.true(compacted.size > 0);
    for (const [name, content] of compacted) {
      t.true(content.equals(seen.get(name) ?? content), `${name} is something else now`);
      seen.set(name, content);
    }
    // Everything is overwritten while compaction is paused.
    world.store.pauseCompaction();
    write(letter, 1);
    // The next segment recycles the dead ones, before a turn ends that could begin a compaction.
    world.store.resumeCompaction();
    for (let key = 0; key < 130; key++) world.set(`key ${key}`, letter.repeat(1000), counter++);
    world.store.pauseCompaction();
    world.settle();
    t.is(compactedSegmentsOf(world).size, 0);
    t.is(world.close(), undefined);
    world.open();
  }
});
