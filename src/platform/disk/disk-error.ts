import { DiskError, type DiskErrorKind } from '../../ports/disk.js';

/** The `code` of a system error, or ''. Also accepts the plain objects in which worker threads report errors. */
export function systemErrorCode(error: unknown): string {
  if (typeof error !== 'object' || error === null || !('code' in error)) return '';
  return typeof error.code === 'string' ? error.code : '';
}

/** Converts the error of a call on `path` into a `DiskError`. */
export function toDiskError(path: string, action: string, error: unknown): DiskError {
  if (error instanceof DiskError) return error;
  const code = systemErrorCode(error);
  const kind = diskErrorKindOf(code);
  const reason = typeof error === 'object' && error !== null && 'message' in error ? error.message : error;
  return new DiskError(kind, path, `cannot ${action} ${path}: ${operatorAdviceFor(kind, code)}${reason}`, error);
}

/** Runs a file system call, and converts any exception into a `DiskError` that names `action` and `path`. */
export function withDiskErrors<T>(path: string, action: string, call: () => T): T {
  try {
    return call();
  } catch (error) {
    throw toDiskError(path, action, error);
  }
}

function diskErrorKindOf(code: string): DiskErrorKind {
  switch (code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return 'full';
    case 'ENOENT':
    case 'ENOTDIR':
      return 'missing';
    case 'EMFILE':
    case 'ENFILE':
    // A worker thread needs a few descriptors to start.
    case 'ERR_WORKER_INIT_FAILED':
      return 'no-descriptor';
    default:
      return 'io';
  }
}

function operatorAdviceFor(kind: DiskErrorKind, code: string): string {
  if (kind === 'full') return 'the disk (or its quota) is full, free some space: ';
  if (code === 'EACCES')
    return 'the directory must belong to the user that runs memdb, with all files in it (chown -R): ';
  if (kind === 'no-descriptor') return 'too many open files, raise the limit (ulimit -n): ';
  return '';
}
