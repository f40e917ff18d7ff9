import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { namesIn } from './file-calls.js';

/** The first process of a server has the data directory itself, and each further one a part of it: `process-2` and so on. */
const PART_NAME = /^process-([2-9]|[1-9]\d{1,2})$/;
/** What a part is called while it is being removed. */
const REMOVED_NAME = 'process-removed';

/** The data directory of one process, from 1. */
export function partOf(dataDir: string, process: number): string {
  return process === 1 ? dataDir : join(dataDir, `process-${process}`);
}

/** The processes beyond the first that have a part in a data directory, in their order. */
export function furtherParts(dataDir: string): number[] {
  const numbers = namesIn(dataDir).flatMap((name) => PART_NAME.exec(name)?.slice(1).map(Number) ?? []);
  return numbers.sort((a, b) => a - b);
}

/** Removes the part of a further process. A crash leaves all of it or nothing: half of a log would be taken for damage. */
export function removePart(dataDir: string, process: number): void {
  const removed = join(dataDir, REMOVED_NAME);
  rmSync(removed, { recursive: true, force: true });
  renameSync(partOf(dataDir, process), removed);
  rmSync(removed, { recursive: true, force: true });
}

/** Paths of all files below a directory, without those of other processes. */
export function ownFiles(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (PART_NAME.test(entry.name) || entry.name === REMOVED_NAME) return [];
    if (entry.isDirectory()) return ownFiles(path);
    return entry.isFile() ? [path] : [];
  });
}
