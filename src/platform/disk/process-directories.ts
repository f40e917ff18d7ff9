import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { namesIn } from './file-calls.js';

/** Matches `process-2` etc., the data subdirectories of a multi-process server. Process 1 uses the parent itself. */
const PROCESS_DIRECTORY_PATTERN = /^process-([2-9]|[1-9]\d{1,2})$/;
/** The temporary name of a `process-N` data subdirectory while it is being removed. */
const REMOVED_DIRECTORY_NAME = 'process-removed';

/** The data directory of a process. Processes are numbered from 1. */
export function processDirectory(dataDir: string, process: number): string {
  return process === 1 ? dataDir : join(dataDir, `process-${process}`);
}

/** The numbers of the processes that have a subdirectory in a data directory, in ascending order. */
export function extraProcessNumbers(dataDir: string): number[] {
  const numbers = namesIn(dataDir).flatMap((name) => PROCESS_DIRECTORY_PATTERN.exec(name)?.slice(1).map(Number) ?? []);
  return numbers.sort((a, b) => a - b);
}

/** Removes a process's subdirectory atomically, because half of a log would be taken for damage after a crash. */
export function removeProcessDirectory(dataDir: string, process: number): void {
  const removed = join(dataDir, REMOVED_DIRECTORY_NAME);
  rmSync(removed, { recursive: true, force: true });
  renameSync(processDirectory(dataDir, process), removed);
  rmSync(removed, { recursive: true, force: true });
}

/** Paths of all files below a data directory, except in the `process-N` subdirectories of other processes. */
export function listFilesExceptOtherProcesses(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (PROCESS_DIRECTORY_PATTERN.test(entry.name) || entry.name === REMOVED_DIRECTORY_NAME) return [];
    if (entry.isDirectory()) return listFilesExceptOtherProcesses(path);
    return entry.isFile() ? [path] : [];
  });
}
