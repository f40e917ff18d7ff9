import {
  chmodSync,
  chownSync,
  existsSync,
  linkSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

/** A user and group of this machine. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Makes a folder and its parents. A folder that exists keeps its mode. */
export function makeFolder(path: string, mode: number): void {
  if (mkdirSync(path, { recursive: true, mode }) !== undefined) chmodSync(path, mode);
}

export function moveFolder(from: string, to: string): void {
  renameSync(from, to);
}

/** Deletes these files of a folder, and the folder if it has no others. */
export function removeFiles(folder: string, names: readonly string[]): void {
  for (const name of names) rmSync(join(folder, name), { force: true });
  if (readdirSync(folder).length === 0) rmdirSync(folder);
}

/** Writes a new file. Throws if it exists. */
export function createFile(path: string, content: string | Uint8Array, mode: number): void {
  writeFileSync(path, content, { flag: 'wx', mode, flush: true });
  chmodSync(path, mode);
}

/** Writes a file so that a reader sees the old or the new one, and the new one only with its mode and owner. */
export function replaceFile(path: string, content: string | Uint8Array, mode: number, owner?: Owner): void {
  const next = `${path}.new`;
  rmSync(next, { force: true });
  createFile(next, content, mode);
  if (owner !== undefined) chownSync(next, owner.uid, owner.gid);
  renameSync(next, path);
}

/** Keeps a file that is about to be replaced, under the first free name of the form `PATH.~1~`, and returns that. */
export function backUpFile(path: string): string {
  let number = 1;
  while (existsSync(`${path}.~${number}~`)) number++;
  const backup = `${path}.~${number}~`;
  linkSync(path, backup);
  return backup;
}
