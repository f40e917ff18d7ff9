import { deepStrictEqual } from 'node:assert';
import { readPayload, writePayload } from '../../../src/rdb/payload.js';
import { RdbError, type RdbItem } from '../../../src/rdb/values.js';
import { hexBytes, PACKED_VALUES, readAll, VALUES, withChecksum } from '../../rdb/samples.js';
import type { FuzzTarget } from './fuzz.js';

const HEADERS = ['REDIS0014', 'VALKEY080'];
/** The end of a file without a checksum, which would hide every other fault. */
const END = hexBytes('ff 0000000000000000');

/**
 * The reader of RDB throws nothing but RdbError, reads the same in pieces of any size, and what it has read can be
 * written. An input is a byte that chooses the header, and the records.
 */
export const rdbTarget: FuzzTarget = {
  name: 'rdb',
  corpus: () =>
    [
      ...VALUES.map((value) => writePayload(value, 0).subarray(0, -10)),
      ...PACKED_VALUES.map(([hex]) => hexBytes(hex)),
    ].map((value) => Uint8Array.of(Number(value[0] === 22), value[0], 0, ...value.subarray(1))),
  run: (input, random) => {
    const file = Buffer.concat([Buffer.from(HEADERS[(input[0] ?? 0) % 2]), input.subarray(1), END]);
    const items = orRefused(() => readAll(file));
    deepStrictEqual(
      orRefused(() => readAll(file, 1 + random.below(20))),
      items,
    );
    for (const item of items ?? ([] as RdbItem[])) {
      if (item.kind === 'key' && item.value.type !== 'other') readPayload(writePayload(item.value, 0));
    }
    orRefused(() =>
      readPayload(withChecksum(Buffer.concat([input.subarray(1, 2), input.subarray(3), hexBytes('0e00')]))),
    );
  },
};

function orRefused<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof RdbError) return undefined;
    throw error;
  }
}
