import test from 'ava';
import type { Disk } from '../../src/ports/disk.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const VALUE = 'v'.repeat(1000);

/** A thread that makes other files first: compressing waits for it, and everything else does not. */
function withBusyThread(disk: Disk, waiting: (() => void)[]): Disk {
  const compress = disk.compress.bind(disk);
  disk.compress = (...request) => {
    waiting.push(() => compress(...request));
  };
  return disk;
}

test('a segment whose file has gone before its turn to be compressed came ends no node', (t) => {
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
