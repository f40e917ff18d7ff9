import test from 'ava';
import { StorageWorld } from '../harness/support/storage-world.js';

/**
 * A version that arrives on a live stream after its key was purged is refused, and must not be appended to the log
 * either. Once compaction has dropped the tombstone, a restart would bring that version back.
 */
test('a version older than the last tombstone purge is not logged, so a restart does not resurrect it', (t) => {
  const sender = new StorageWorld(1);
  sender.set('k', 'late', 5);
  sender.settle();
  const receiver = new StorageWorld(2, { partitions: 1 });
  receiver.set('other', 'value', 9);
  receiver.delete('dead', 10);
  receiver.settle();
  const { store } = receiver;
  t.is(receiver.purge(), 1);
  const before = store.lastLsn;
  const cursor = sender.store.logCursor(0);
  t.true(cursor.next());
  const { segment, offset, bytes } = cursor;
  const refused: number[] = [];
  const stored = store.ingestRun(
    {
      bytes: segment.bytes,
      view: segment.view,
      start: offset,
      end: offset + bytes,
      generation: segment.generation,
      offset,
      source: 'stream',
      wallMs: 0,
    },
    (_lsn, counter) => refused.push(counter),
  );
  t.true(stored);
  t.deepEqual(refused, [11]);
  t.is(store.lastLsn, before);
  receiver.settle();
  receiver.crash({ powerLoss: true });
  receiver.open();
  t.false(receiver.find('k'));
  t.is(receiver.get('other'), 'value');
});
