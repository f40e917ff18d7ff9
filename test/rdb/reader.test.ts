import test from 'ava';
import { Crc64 } from '../../src/rdb/crc64.js';
import { VERSION_REDIS_7, VERSION_REDIS_7_4, VERSION_VALKEY_9 } from '../../src/rdb/format.js';
import { AppendOnlyFileError, RdbReader } from '../../src/rdb/reader.js';
import { RdbError, type RdbItem } from '../../src/rdb/values.js';
import { disputedLengthIn } from '../../src/rdb/write-stream.js';
import { RdbWriter } from '../../src/rdb/writer.js';
import { fileOf, fileOfValue, hexBytes, PACKED_VALUES, readAll, VALUES } from './samples.js';

const ITEMS: readonly RdbItem[] = [
  { kind: 'library', code: '#!lua name=a' },
  ...VALUES.map((value, at) => {
    const head = { database: at >> 1, key: Buffer.from(`k${at}`), expiresAtMs: at % 2 === 0 ? undefined : 2 ** 42 };
    return { kind: 'key', head, value } as const;
  }),
];

function written(version: number): Buffer {
  const writer = new RdbWriter(version, 0);
  const pieces = ITEMS.map((item, at) => {
    if (item.kind === 'library') writer.addLibrary(item.code);
    else writer.addKey(item.head, VALUES[at - 1]);
    return writer.take();
  });
  return Buffer.concat([...pieces, writer.finish()]);
}

const valueAt = (item: RdbItem) => (item.kind === 'key' ? item.value : undefined);
const elementsAt = (item: RdbItem): string => {
  const value = valueAt(item);
  return value !== undefined && 'elements' in value ? value.elements.join(' ') : '';
};

test('the checksum of RDB is that of Redis, however the bytes are divided', (t) => {
  t.is(new Crc64().add(Buffer.from('123456789')).bytes.readBigUInt64LE(), 0xe9c6d914c4b8d9can);
  t.deepEqual(
    new Crc64().add(Buffer.from('123')).add(Buffer.from('456789')).bytes,
    new Crc64().add(Buffer.from('123456789')).bytes,
  );
});

test('an RDB file is read as it was written, in pieces of any size', (t) => {
  for (const version of [VERSION_REDIS_7_4, VERSION_VALKEY_9])
    for (const length of [1, 7, 1000]) t.deepEqual(readAll(written(version), length), ITEMS);
  t.is(elementsAt(readAll(written(VERSION_REDIS_7))[5]), 'a,1 b,2 c,3', 'Redis 7.0 has no expiry of fields');
});

test('both forms of the disputed length in a listpack are read, and either can be written', (t) => {
  const elements = [
    ['1-1', 'f', 'x'.repeat(16_378)],
    ['1-2', 'f', ''],
  ];
  t.deepEqual([disputedLengthIn(elements), disputedLengthIn([['1-1', 'f', 'x'.repeat(122)]])], [16_378, undefined]);
  for (const [version, hex] of [
    [VERSION_REDIS_7, '78 00ffff'],
    [VERSION_VALKEY_9, '78 7fff'],
  ] as const) {
    const writer = new RdbWriter(version, 0, version === VERSION_VALKEY_9);
    writer.addKey({ database: 0, key: Buffer.from('k'), expiresAtMs: undefined }, { type: 'stream', elements });
    const file = Buffer.from(writer.finish());
    t.true(file.includes(hexBytes(hex)));
    t.like(valueAt(readAll(file)[0]), { elements });
  }
});

test('the packed and the older encodings of RDB are read', (t) => {
  for (const [hex, elements] of PACKED_VALUES) t.is(elementsAt(readAll(fileOfValue(hex), 1)[0]), elements, hex);
});

test('the RDB records that hold no key are passed over, and the types of modules are named', (t) => {
  const moduleData = '02 05 01 05 03 00000000 04 0000000000000000 05 0161 00';
  const records = `fa 0161 0162 fb 01 00 f4 01 02 03 f7 01 02 02 ${moduleData} f8 05 f9 05 f3 01 00000000 ${moduleData} fd 01000000`;
  const items = readAll(
    fileOf(`${records} 07 016b 81 45e25238df912c00 ${moduleData} 1c 016c 02 00 00 01 0700000000000000 05 00 0161`),
    1,
  );
  t.deepEqual(items.map(valueAt), [
    { type: 'other', name: 'ReJSON-RL' },
    { type: 'other', name: 'array' },
  ]);
  t.like(items, [{ head: { expiresAtMs: 1000 } }, { head: { expiresAtMs: undefined } }]);
});

test('a large collection leaves the RDB reader in pieces, long before its end', (t) => {
  const reader = new RdbReader();
  // A list of 2^31 elements.
  t.deepEqual([...reader.push(Buffer.concat([Buffer.from('REDIS0010'), hexBytes('01 016b 80 80000000')]))], []);
  const piece = hexBytes('0161'.repeat(5000));
  for (let round = 0; round < 3; round++) {
    const counts = [...reader.push(piece)].map((item) => elementsAt(item).split(' ').length);
    t.deepEqual(counts, [1000, 1000, 1000, 1000, 1000]);
  }
});

test('an RDB file that is cut off anywhere, or has any bit flipped, is refused', (t) => {
  const file = written(VERSION_REDIS_7_4);
  for (let at = 0; at < file.length; at++) {
    t.throws(() => readAll(file.subarray(0, at), 100), { instanceOf: RdbError, message: /^is cut off/ });
    const flipped = Buffer.from(file);
    flipped[at] ^= 1 << (at % 8);
    t.throws(() => readAll(flipped), { instanceOf: RdbError }, `at ${at}`);
  }
});

test('the error for a bad RDB file names the fault and its place', (t) => {
  const cases: [Uint8Array, RegExp][] = [
    [fileOf('', 'REDIS0099'), /^has the unknown RDB version 99/],
    [fileOf('', 'VALKEY090'), /^has the unknown RDB version 90/],
    [Buffer.from('key,value\n'), /^does not begin as an RDB file/],
    [fileOfValue('00 80 10000000 61'), /length is wrong.* claims 268435456 bytes \(at byte 27, in the key "k"\)/],
    [fileOfValue('00 81 0000010000000000'), /a string claims 1099511627776 bytes/],
    [fileOfValue('01 81 ffffffffffffffff'), /a length claims 18446744073709551615/],
    [fileOfValue('00 c3 02 80 10000000 0061'), /compressed string does not have the 268435456 bytes/],
    [fileOfValue('00 c3 02 03 2005'), /compressed string/],
    [fileOfValue('14 0a 0a000000 0200 816102 ff'), /listpack claims 2 items, and has 1/],
    [fileOfValue('14 0a 0a000000 0100 896102 ff'), /listpack has a length that goes beyond its end/],
    [fileOfValue('05 01 0161 000000000000f87f'), /a score is not a number/],
    [fileOfValue('63 00'), /unknown type 99/],
    [fileOf('f3', 'VALKEY080'), /while slots moved/],
    [Buffer.concat([fileOf(''), fileOf('')]), /goes on after its end/],
    [Buffer.concat([fileOf('').subarray(0, -1), hexBytes('00')]), /checksum is wrong/],
  ];
  for (const [file, message] of cases) t.throws(() => readAll(file), { instanceOf: RdbError, message });
});

test('an append-only file is no RDB file, but one without a checksum or with the mark of a transfer is', (t) => {
  const flagged = fileOf(`fa 08 ${Buffer.from('aof-base').toString('hex')} c001`);
  for (const file of [flagged, Buffer.concat([fileOf(''), Buffer.from('*1\r\n')])])
    t.throws(() => readAll(file), { instanceOf: AppendOnlyFileError });
  t.deepEqual(readAll(fileOf('').fill(0, 10)), []);
  t.deepEqual(readAll(Buffer.concat([fileOf(''), Buffer.from('0f'.repeat(20))]), 3), []);
});
