import { statSync, unwatchFile, watchFile } from 'node:fs';

/** Polling interval. Polling also notices a file replaced by rename, or a changed symbolic link. */
const pollIntervalMs = 1_000;

/** Calls `changed` some time after the content of `path` may have changed. Returns a function that stops watching. */
export function watchForChange(path: string, changed: () => void): () => void {
  const listener = (): void => changed();
  watchFile(path, { interval: pollIntervalMs, persistent: false }, listener);
  return () => unwatchFile(path, listener);
}

/** True when the file's mode lets other users read it. */
export function isReadableByOthers(path: string): boolean {
  const { mode, uid, gid } = statSync(path);
  // Kubernetes mounts secrets as another user's files, readable through the group. That is allowed.
  const isByGroup = uid !== process.geteuid?.() && gid === process.getegid?.();
  return (mode & (isByGroup ? 0o007 : 0o077)) !== 0;
}
