import type { Disk } from '../../ports/disk.js';
import type { ScratchFile } from '../../ports/scratch-file.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import type { SegmentFile, SegmentFiles } from '../segment-files.js';

/** The verified and decrypted content of an object. */
export interface LocalRange {
  readonly object: string;
  readonly content: Uint8Array;
}

/** Where a range of a segment lies: at the start of its object's file, or at `position` in the spool. */
interface Extent {
  readonly object: string;
  readonly position: number;
  readonly bytes: number;
}

/** The segments of a restore point as whole files. They are read from a spool if there is one, and else in place. */
export class LocalSegments implements SegmentFiles {
  readonly #disk: Disk | undefined;
  readonly #spool: ScratchFile | undefined;
  readonly #extents: Map<string, readonly Extent[]> = new Map();
  #spooledBytes = 0;

  constructor(disk: Disk | undefined, spool: ScratchFile | undefined) {
    this.#disk = disk;
    this.#spool = spool;
  }

  add(path: string, ranges: readonly LocalRange[]): void {
    const extents = ranges.map(({ object, content }) => ({
      object,
      position: this.#append(content),
      bytes: content.length,
    }));
    this.#extents.set(path, extents);
  }

  exists(path: string): boolean {
    return this.#extents.has(path);
  }

  read(path: string): Uint8Array {
    const content = Buffer.allocUnsafeSlow(this.#extents.get(path)?.reduce((sum, { bytes }) => sum + bytes, 0) ?? 0);
    return content.subarray(0, this.open(path).read(content, 0, content.length, 0));
  }

  open(path: string): SegmentFile {
    const extents = this.#extents.get(path) ?? [];
    const read = (target: Uint8Array, offset: number, length: number, position: number): number => {
      let [done, skipped] = [0, position];
      for (const extent of extents) {
        const wanted = Math.min(extent.bytes - skipped, length - done);
        if (wanted > 0)
          done += this.#readExtent(extent, skipped, target.subarray(offset + done, offset + done + wanted));
        skipped = Math.max(0, skipped - extent.bytes);
      }
      return done;
    };
    return { read, close: () => {} };
  }

  #append(content: Uint8Array): number {
    try {
      this.#spool?.append(content);
    } catch (error) {
      const message = `the restore point cannot be copied to the directory for temporary files: ${messageOf(error)}. Set TMPDIR to one with room for the size that \`memdb backups\` shows`;
      throw new CliError('spool-failed', ExitCode.failed, message, error);
    }
    this.#spooledBytes += content.length;
    return this.#spooledBytes - content.length;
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
