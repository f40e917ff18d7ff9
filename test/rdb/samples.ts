import { Crc64 } from '../../src/rdb/crc64.js';
import { RdbReader } from '../../src/rdb/reader.js';
import type { RdbItem } from '../../src/rdb/values.js';
import type { WritableValue } from '../../src/rdb/write-value.js';

/** A value of each type that MemDB writes. */
export const VALUES: readonly WritableValue[] = [
  { type: 'string', value: Buffer.from([0, 255]) },
  { type: 'list', elements: [['a'], [''], ['x'.repeat(70)]] },
  { type: 'set', elements: [['\xff']] },
  {
    type: 'zset',
    elements: [
      ['a', '-inf'],
      ['b', '0.1'],
      ['c', '1e+300'],
    ],
  },
  {
    type: 'hash',
    elements: [
      ['a', '1'],
      ['b', '2', '4102444800000'],
      ['c', '3', '4102444800007'],
    ],
  },
  {
    type: 'stream',
    elements: [
      ['1-5', 'f', 'v'],
      ['2-0', 'f', 'w'.repeat(200)],
      ['18446744073709551615-1', 'g', '', 'f', '1'],
    ],
    stream: {
      lastId: '18446744073709551615-9',
      entriesAdded: 7,
      maxDeletedId: '1-6',
      groups: [
        { name: 'new', lastId: '0-0', entriesRead: undefined, consumers: [], pending: [] },
        {
          ...{ name: 'old', lastId: '2-0', entriesRead: 3, consumers: ['idle', 'busy'] },
          pending: [{ id: '1-5', consumer: 'busy', deliveredAtMs: 1_700_000_000_000, deliveries: 2 }],
        },
      ],
    },
  },
];

/** The encodings that MemDB only reads, each as the type and the value in hexadecimal, with its elements. */
export const PACKED_VALUES: readonly (readonly [hex: string, elements: string])[] = [
  // A zipmap whose value has an unused byte.
  ['09 09 01 0161 0201 6263 00 ff', 'a,bc'],
  // A ziplist with a string, and integers of 4, 8, 16 and 24 bits.
  ['0a 1c 1c000000 16000000 0500 000161 03f3 02fe80 03c00080 04f0000080 ff', 'a 2 -128 -32768 -8388608'],
  ['0b 10 04000000 02000000 00000080 07000000', '-2147483648 7'],
  ['0c 13 13000000 0d000000 0200 000161 0303312e35 ff', 'a,1.5'],
  ['0e 01 0e 0e000000 0a000000 0100 000161 ff', 'a'],
  ['03 02 0161 03312e35 0162 ff', 'a,1.5 b,-inf'],
  // A plain node, and a listpack with integers of 7, 13 and 64 bits.
  ['12 02 01 0161 02 16 16000000 0300 0501 dfff02 f4ffffffffffffff7f09 ff', 'a 5 -1 9223372036854775807'],
  // Integers as strings, and LZF: a literal, and a reference that overlaps it.
  ['01 04 c0ff c10080 c2ffffff7f c3 05 0c 0061 e00200', `-1 -32768 2147483647 ${'a'.repeat(12)}`],
  ['19 0500000000000000 0f 0f000000 0300 816102 816202 0501 ff', 'a,b,5'],
];

export const hexBytes = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');

export function withChecksum(bytes: Uint8Array): Buffer {
  return Buffer.concat([bytes, new Crc64().add(bytes).bytes]);
}

/** A file with these records. */
export function fileOf(hex: string, header = 'REDIS0012'): Buffer {
  return withChecksum(Buffer.concat([Buffer.from(header), hexBytes(`${hex} ff`)]));
}

/** A file with the key "k". */
export function fileOfValue(hex: string): Buffer {
  return fileOf(`${hex.slice(0, 2)} 016b ${hex.slice(2)}`);
}

/** Reads a file in pieces of `length` bytes, and joins the pieces of each collection. */
export function readAll(file: Uint8Array, length: number = file.length): RdbItem[] {
  const reader = new RdbReader();
  const items: RdbItem[] = [];
  for (let at = 0; at < file.length; at += length) {
    for (const item of reader.push(file.subarray(at, at + length))) {
      const last = items.at(-1);
      if (last?.kind === 'key' && 'hasMore' in last.value && item.kind === 'key' && 'elements' in item.value)
        items.splice(-1, 1, {
          ...item,
          value: { ...item.value, elements: [...last.value.elements, ...item.value.elements] },
        });
      else items.push(item);
    }
  }
  reader.end();
  return items;
}
