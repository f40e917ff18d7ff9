import { chmodSync, chownSync, existsSync, linkSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';

/** A user and group of this machine. */
export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Makes a folder and its parents. A folder that exists keeps its mode. */
export function makeFolder(path: string, mode: number): void {
  if (mkdirSync(path, { recursive: true, mode }) !== undefined) chmodSync(path, mode);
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
