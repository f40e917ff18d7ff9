import { RecordKind } from '../../../../src/model/record.js';
import type { Segment } from '../../../../src/storage/log/segment.js';
import { segmentPath } from '../../../../src/storage/log/segment-header.js';
import { StorageError } from '../../../../src/storage/log/storage-error.js';
import type { Store } from '../../../../src/storage/store.js';
import type { SimDiskImage } from '../world/sim-disk-image.js';
import { storedAt } from '../world/sim-encryption.js';
import type { SimFile } from '../world/sim-file.js';

/** The position of a record in a log. */
export interface Place {
  readonly segment: Segment;
  readonly offset: number;
  readonly bytes: number;
  readonly key: string;
  readonly lsn: number;
}

/** All records of keys in the log, in log order. */
export function places(store: Store): Place[] {
  const found: Place[] = [];
  const cursor = store.logCursor(0);
  while (cursor.next()) {
    // Counter 0 marks the node's own records, but also a promise on an absent serial key.
    if (cursor.counter === 0 && cursor.kind !== RecordKind.serial) continue;
    const { segment, offset, bytes, keyStart, keyLength, lsn } = cursor;
    found.push({
      segment,
      offset,
      bytes,
      key: Buffer.from(segment.bytes.slice(keyStart, keyStart + keyLength)).toString(),
      lsn,
    });
  }
  return found;
}

/** Flips one bit of a record in memory. */
export function flipInMemory({ segment, offset }: Place, byte: number, bit: number): void {
  segment.bytes[offset + byte] ^= 1 << bit;
}

/** Flips one bit of a record in its file, and returns that file. */
export function flipInFile(image: SimDiskImage, { segment, offset }: Place, byte: number, bit: number): SimFile {
  const file = image.file(storedAt(image, segmentPath(segment.id)).path);
  if (file === undefined) throw new Error(`there is no file ${segmentPath(segment.id)} to damage`);
  file.flipBit(offset + byte, bit);
  return file;
}

/** Returns the result of `ask`, or `ended` if it met a flipped bit, which would end the node. */
export function unlessEnded<T>(ask: () => T): T | 'ended' {
  try {
    return ask();
  } catch (error) {
    if (error instanceof StorageError && error.code === 'damaged-memory') return 'ended';
    // A flipped length may point outside of the buffer.
    if (error instanceof RangeError) return 'ended';
    throw error;
  }
}
