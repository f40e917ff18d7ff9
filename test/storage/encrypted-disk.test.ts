import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { encryptionKeyOf } from '../../src/model/file-cipher.js';
import { FileDisk } from '../../src/platform/disk/file-disk.js';
import { SystemRandom } from '../../src/platform/process/system-random.js';
import { COMPRESSED_FILE_START } from '../../src/ports/disk.js';
import { EncryptedDisk } from '../../src/storage/encryption/encrypted-disk.js';
import { compressedPath, segmentPath } from '../../src/storage/log/segment-header.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { temporaryDirectory } from '../system/e2e/memdb-process.js';

const SECRET = Buffer.alloc(32, 7);
const KEY = encryptionKeyOf(SECRET);

function encryptedDisk(t: ExecutionContext) {
  const files = new FileDisk(temporaryDirectory(t));
  t.teardown(() => files.close());
  files.makeDirectory('log');
  const open = () => new EncryptedDisk(files, { current: KEY, all: [KEY], source: 'key' }, new SystemRandom());
  const storedAs = (path: string): string =>
    join(
      files.directory,
      'log',
      readdirSync(join(files.directory, 'log')).find((name) => `log/${name}`.startsWith(path)) ?? '',
    );
  return { disk: open(), open, storedAs };
}

/** Resolves with what follows the error in the callback's arguments. */
function finished<Rest extends unknown[]>(call: (done: (error?: Error, ...rest: Rest) => void) => void): Promise<Rest> {
  return new Promise((resolve, reject) => call((error, ...rest) => (error ? reject(error) : resolve(rest))));
}

/** Follows docs/design/log-format.md, and uses no code of the product. */
function decryptAsDescribed(file: string): Buffer {
  const [keyId, salt] = file.slice(file.lastIndexOf('.') + 1).split('-');
  if (keyId !== Buffer.from(hkdfSync('sha256', SECRET, '', 'memdb key id', 4)).toString('hex')) throw new Error(keyId);
  const key = Buffer.from(hkdfSync('sha256', SECRET, Buffer.from(salt, 'hex'), 'memdb log file', 64));
  const stored = readFileSync(file);
  const units: Buffer[] = [];
  for (let start = 0; start < stored.length; start += 16_384) {
    const [unit, tweak] = [stored.subarray(start, start + 16_384), Buffer.alloc(16)];
    tweak.writeUInt32LE(start / 16_384);
    const plain = createDecipheriv('aes-256-xts', key, tweak).update(Buffer.concat([unit], 16_384));
    const mask = createCipheriv('aes-256-xts', key, tweak).update(Buffer.alloc(16_384));
    const whole = unit.length - (unit.length % 16);
    for (let at = 0; at < whole; at += 16)
      if (unit.subarray(at, at + 16).equals(Buffer.alloc(16))) plain.fill(0, at, at + 16);
    for (let at = whole; at < unit.length; at++) plain[at] = unit[at] ^ mask[at];
    units.push(plain.subarray(0, unit.length));
  }
  return Buffer.concat(units);
}

test('an appended segment is decrypted with node:crypto and the description of the format alone', async (t) => {
  const { disk, open, storedAs } = encryptedDisk(t);
  const [random, expected] = [new SimRandom(1), Buffer.alloc(2 ** 19)];
  await finished((done) => disk.preallocate(segmentPath(1), expected.length, done));
  let file = disk.open(segmentPath(1));
  for (let end = 0; end < 400_000;) {
    const length = end === 0 ? 300_004 : 4 * random.pick([1, 6, 15, 300, 5000]);
    expected.fill('canary ', end, end + length);
    file.write(expected, end, length + 12, end);
    end += length;
    if (random.chance(0.7)) continue;
    file.close();
    file = open().open(segmentPath(1));
  }
  const part = Buffer.alloc(20_001);
  t.is(file.read(part, 0, part.length, 16_381), part.length);
  t.true(part.equals(expected.subarray(16_381, 16_381 + part.length)));
  file.close();
  await finished((done) => disk.rename(segmentPath(1), segmentPath(2), done));
  t.deepEqual(open().list('log'), ['0000000000000002.seg']);
  t.false(readFileSync(storedAs(segmentPath(2))).includes('canary'));
  t.true(decryptAsDescribed(storedAs(segmentPath(2))).equals(expected));
  t.true(expected.equals(open().read(segmentPath(2))));
});

test('an encrypted file that is written whole keeps its size, and can be compressed and read in parts', async (t) => {
  const { disk, open, storedAs } = encryptedDisk(t);
  for (const [id, size] of [16_388, 65_536, 1_200_012].entries()) {
    const content = Buffer.alloc(size, `canary ${randomBytes(9).toString('hex')}`);
    const [path, compressed] = [segmentPath(id), compressedPath(id)];
    if (id === 0) disk.replace(path, content);
    else await finished((done) => disk.replaceLater(path, content, done));
    t.true(decryptAsDescribed(storedAs(path)).equals(content));
    const [end] = await finished<[Uint8Array]>((done) => disk.readLater(path, size - 1001, 999, done));
    t.true(content.subarray(-1001, -2).equals(end));

    const [stored] = await finished<[number]>((done) => disk.compress(path, compressed, size - 4, done));
    t.true(stored < size / 10);
    t.is(readFileSync(storedAs(compressed)).length, stored);
    t.is(decryptAsDescribed(storedAs(compressed)).toString('latin1', 0, 8), 'MEMDBLZ4');
    t.true(content.subarray(0, -4).equals(open().readCompressed(compressed)));
    const readFrom = (place: typeof COMPRESSED_FILE_START) =>
      finished<[Uint8Array, typeof place]>((done) => disk.readCompressedLater(compressed, place, 100_000, done));
    const parts: Uint8Array[] = [];
    for (let place = COMPRESSED_FILE_START; place.content < size - 4;)
      [parts[parts.length], place] = await readFrom(place);
    t.true(content.subarray(0, -4).equals(Buffer.concat(parts)));

    const damaged = readFileSync(storedAs(compressed));
    damaged[50] ^= 1;
    writeFileSync(storedAs(compressed), damaged);
    t.like(await t.throwsAsync(readFrom(COMPRESSED_FILE_START)), { kind: 'damaged' });
  }
});
