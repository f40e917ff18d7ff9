import type { Limit } from './documents.js';
import { showBytes, showCount } from './format.js';

const NAMES: Readonly<Record<string, string>> = {
  log: 'node capacity',
  container: 'container memory',
  machine: 'machine memory',
};

export const LIMIT_TONES = { ok: undefined, near: 'warning', reached: 'critical' } as const;

/** A limit that is a setting has the name of that setting. */
export function limitName({ name }: Limit): string {
  return NAMES[name] ?? name;
}

/** What is left of a limit: "412 MiB", "1200 keys", "none". */
export function showHeadroom({ state, evicts, unit, used, max }: Limit): string {
  if (state === 'reached') return 'none';
  // Eviction begins before the limit, and keeps the rest free.
  if (evicts) return 'evicts';
  const left = Math.max(0, max - used);
  return unit === 'bytes' ? showBytes(left) : `${showCount(left)}${unit === 'keys' ? ' keys' : ''}`;
}

/** "52 MiB of 64 MiB" */
export function showUse({ unit, used, max }: Limit): string {
  const show = unit === 'bytes' ? showBytes : showCount;
  return `${show(used)} of ${show(max)}`;
}
