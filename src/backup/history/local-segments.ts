import type { Disk } from '../../ports/disk.js';
import type { SegmentFile, SegmentFiles } from '../segment-files.js';
import type { Spool } from '../spool.js';

/** The decrypted content of an object. */
export interface LocalRange {
  readonly object: string;
  readonly content: Uint8Array;
  /** The length of the range. What a damaged object lacks of it is read as zeros. */
  readonly bytes: number;
}

/** Where a range of a segment lies: at the start of its object's file, or at `position` in the spool. */
interface Extent {
  readonly object: string;
  readonly position: number;
  readonly bytes: number;
  readonly heldBytes: number;
}

/** The segments of a restore point as whole files. They are read from a spool if there is one, and else in place. */
export class LocalSegments implements SegmentFiles {
  readonly #disk: Disk | undefined;
  readonly #spool: Spool | undefined;
  readonly #extents: Map<string, readonly Extent[]> = new Map();

  constructor(disk: Disk | undefined, spool: Spool | undefined) {
    this.#disk = disk;
    this.#spool = spool;
  }

  add(path: string, ranges: readonly LocalRange[]): void {
    const extents = ranges.map(({ object, content, bytes }) => ({
      object,
      position: this.#spool?.append(content) ?? 0,
      bytes,
      heldBytes: content.length,
    }));
    this.#extents.set(path, extents);
  }

  read(path: string): Uint8Array {
    const extents = this.#extents.get(path) ?? [];
    if (this.#spool !== undefined && extents.length === 1)
      return this.#spool.read(extents[0].position, extents[0].heldBytes);
    const content = Buffer.allocUnsafeSlow(extents.reduce((sum, { bytes }) => sum + bytes, 0));
    return content.subarray(0, this.open(path).read(content, 0, content.length, 0));
  }

  open(path: string): SegmentFile {
    const extents = this.#extents.get(path) ?? [];
    const read = (target: Uint8Array, offset: number, length: number, position: number): number => {
      let [done, skipped] = [0, position];
      for (const extent of extents) {
        const wanted = Math.min(extent.bytes - skipped, length - done);
        if (wanted > 0) {
          const into = target.subarray(offset + done, offset + done + wanted);
          const held = extent.heldBytes - skipped;
          into.fill(0, held > 0 ? this.#readExtent(extent, skipped, into.subarray(0, held)) : 0);
          done += wanted;
        }
        skipped = Math.max(0, skipped - extent.bytes);
      }
      return done;
    };
    return { read, close: () => {} };
  }

  #readExtent({ object, position }: Extent, from: number, into: Uint8Array): number {
    if (this.#spool !== undefined) return this.#spool.read(position + from, into.length).copy(into);
    const file = this.#disk?.open(object, true);
    try {
      return file?.read(into, 0, into.length, from) ?? 0;
    } finally {
      file?.close();
    }
  }
}
