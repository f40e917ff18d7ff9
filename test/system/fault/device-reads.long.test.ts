import { join } from 'node:path';
import test from 'ava';
import { FileDisk } from '../../../src/platform/disk/file-disk.js';
import { can } from './machine.js';
import { Ext4Image, MemoryDisk } from './test-disk.js';

test.serial(
  'a bit flip on the device is seen even though the page cache still holds the intact contents of the file',
  async (t) => {
    if (!can(t, 'tmpfs', 'loop')) return;
    const image = new Ext4Image(t, new MemoryDisk(t, 32), { mebibytes: 24, journal: true });
    const disk = new FileDisk(join(image.directory, 'data'));
    t.teardown(() => disk.close());
    disk.lock();
    const marker = 'what was written and synced';
    const content = Buffer.alloc(1_000_000, 'x');
    content.write(marker, 700_001);
    disk.replace('f', content);
    const read = (position: number, length: number): Promise<string> =>
      new Promise((resolve, reject) => {
        disk.readLater('f', position, length, (error, bytes) =>
          error === undefined ? resolve(Buffer.from(bytes).toString()) : reject(error),
        );
      });
    t.is(await read(700_001, marker.length), marker);
    image.flipBitOf(marker);
    t.is(Buffer.from(disk.read('f')).toString('utf8', 700_001, 700_001 + marker.length), marker, 'the page cache');
    t.is(await read(700_001, marker.length), `v${marker.slice(1)}`);
    t.is((await read(999_990, 100)).length, 10);
    disk.unlock();
  },
);
