import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ScratchFile } from '../../ports/scratch-file.js';
import { FILE_MODE } from './file-calls.js';

/** A file in the directory for temporary files. It has no name, so it vanishes with the process. */
export function openScratchFile(): ScratchFile {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-'));
  const descriptor = openSync(join(directory, 'scratch'), 'a+', FILE_MODE);
  rmSync(directory, { recursive: true });
  return {
    append: (bytes) => writeFileSync(descriptor, bytes),
    read: (position, length) => {
      const bytes = Buffer.allocUnsafe(length);
      return bytes.subarray(0, readSync(descriptor, bytes, 0, length, position));
    },
    close: () => closeSync(descriptor),
  };
}
