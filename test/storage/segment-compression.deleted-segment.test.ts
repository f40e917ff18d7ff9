import test from 'ava';
import type { Disk } from '../../src/ports/disk.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const VALUE = 'v'.repeat(1000);

/** Simulates a busy disk thread: compression is queued, and all other calls proceed. */
function withBusyThread(disk: Disk, waiting: (() => void)[]): Disk {
  const compress = disk.compress.bind(disk);
  disk.compress = (...request) => {
    waiting.push(() => compress(...request));
  };
  return disk;
}

test('a node survives the removal of a segment file that is queued for compression', (t) => {
  const world = new StorageWorld(1, { compression: true });
  world.close();
  const waiting: (() => void)[] = [];
  world.wrapDisk = (disk) => withBusyThread(disk, waiting);
  world.open();
  let counter = 1;
  const write = (): void => {
    for (let key = 0; key < 300; key++) world.set(`key ${key}`, VALUE, counter++);
    world.settle();
    world.run(3000);
  };
  write();
  t.is(waiting.length, 1);
  write();
  for (const call of waiting) call();
  world.run();
  t.is(world.fatal, undefined);
  t.is(world.get('key 5'), VALUE);
});
