import { Readable } from 'node:stream';
import test from 'ava';
import { recognizeFormat } from '../../../src/migrate/files/other-formats.js';

test('a compressed file or archive is answered with the command that unpacks it', async (t) => {
  for (const [path, start, message] of [
    ['a.xz', '\xfd7zXZ\0', /xz -dc a.xz/],
    ['a.bz2', 'BZh9', /bzip2 -dc/],
    ['a.zst', '\x28\xb5\x2f\xfd', /zstd -dc/],
    ['a', `${'dump.rdb'.padEnd(257, '\0')}ustar`, /tar -xOf a /],
    ['a.tar.gz', '\x1f\x8b', /tar -xOf/],
  ] as const)
    await t.throwsAsync(recognizeFormat(Readable.from([Buffer.from(start, 'latin1')]), path), { message });
});
