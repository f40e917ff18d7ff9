import { spawnSync } from 'node:child_process';
import { systemErrorCode } from './disk-error.js';

/**
 * Node.js cannot call flock(2), so one of these programs locks the file that it inherits as descriptor 3. The lock
 * belongs to the open file and outlives the program. Both exit with 1, silently, if another process has the lock.
 */
const FLOCK_COMMANDS: readonly (readonly [string, ...string[]])[] = [
  ['flock', '-n', '3'],
  [
    'perl',
    '-e',
    'open(my $f, "<&=", 3) or die "$!\\n"; exit 0 if flock($f, 6); exit 1 if $!{EWOULDBLOCK}; die "flock: $!\\n"',
  ],
];

/** The result of trying flock: `held` by this process, `taken` by another, or `unknown` if locking is unavailable. */
export type KernelLock = { readonly state: 'held' | 'taken' } | { readonly state: 'unknown'; readonly why: string };

/**
 * Takes the kernel lock on an open file. It is released when the file is closed, however the process ends. Containers
 * see each other's locks, and so do machines if their network file system supports them.
 */
export function takeKernelLock(descriptor: number): KernelLock {
  for (const [program, ...words] of FLOCK_COMMANDS) {
    const run = spawnSync(program, words, { stdio: ['ignore', 'ignore', 'pipe', descriptor], encoding: 'utf8' });
    if (run.error !== undefined) {
      if (['ENOENT', 'EACCES', 'EPERM'].includes(systemErrorCode(run.error))) continue;
      throw run.error;
    }
    if (run.status === 0) return { state: 'held' };
    if (run.status === 1 && run.stderr === '') return { state: 'taken' };
    return { state: 'unknown', why: run.stderr.trim() || `${program} ended with ${run.signal ?? run.status}` };
  }
  return { state: 'unknown', why: 'neither `flock` nor `perl` is installed' };
}
