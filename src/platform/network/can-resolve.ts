import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { NAMES } from '@memdb/client/parts/platform/name-lookup.js';

const PATIENCE_MS = 500;

/** Whether this process finds an address for `host` without a long wait. */
export async function canResolve(host: string): Promise<boolean> {
  if (isIP(host) !== 0) return true;
  const found = NAMES.addressesOf(host).then(
    () => true,
    () => false,
  );
  const answered = new AbortController();
  return await Promise.race([found, sleep(PATIENCE_MS, false, { signal: answered.signal })]).finally(() =>
    answered.abort(),
  );
}
