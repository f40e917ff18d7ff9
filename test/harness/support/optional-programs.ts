import { spawnSync } from 'node:child_process';
import type { ExecutionContext } from 'ava';

/** True, and the test is marked as skipped, if none of `programs` is on the `PATH`. */
export function lacksPrograms(t: ExecutionContext, ...programs: string[]): boolean {
  if (programs.some((name) => spawnSync('/bin/sh', ['-c', `command -v ${name}`]).status === 0)) return false;
  t.log(`skipped: no ${programs.join(' or ')}`);
  t.pass();
  return true;
}
