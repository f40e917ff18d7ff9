import test from 'ava';
import { readLibrariesPayload, readPayload, writePayload } from '../../src/rdb/payload.js';
import { RdbError } from '../../src/rdb/values.js';
import { hexBytes, VALUES, withChecksum } from './samples.js';

test('a payload of DUMP is read as it was written', (t) => {
  const long = { type: 'list', elements: Array.from({ length: 2500 }, (_, at) => [`${at}`]) } as const;
  for (const value of [...VALUES, long]) t.deepEqual(readPayload(writePayload(value, 0)), value);
  t.deepEqual(readLibrariesPayload(withChecksum(hexBytes('f5 0161 f5 0162 0a00'))), ['a', 'b']);
});

test('a bad payload of DUMP is refused', (t) => {
  const cases: [Uint8Array, RegExp][] = [
    [hexBytes('00'), /checksum/],
    [hexBytes('00 0161 0a00 0000000000000000'), /checksum/],
    [withChecksum(hexBytes('00 0161 6300')), /unknown RDB version 99/],
    [withChecksum(hexBytes('0a00')), /cut off/],
    [withChecksum(hexBytes('01 05 0161 0a00')), /cut off/],
    [withChecksum(hexBytes('00 0161 00 0a00')), /goes on after its end/],
  ];
  for (const [payload, message] of cases) t.throws(() => readPayload(payload), { instanceOf: RdbError, message });
});

test("a stream's producers of idempotent adds are passed over", (t) => {
  // No entries, the last id 5-1, three entries added, and no groups.
  const stream = '00 00 0501 0000 0000 03 00';
  // The settings, the producer "p" with the ids "a" and "b", and the statistics.
  const producers = '3c0a 01 0170 02 0161 0500 0162 0501 0200';
  t.like(readPayload(withChecksum(hexBytes(`1a ${stream} ${producers} 0d00`))), {
    stream: { lastId: '5-1', entriesAdded: 3 },
  });
});
