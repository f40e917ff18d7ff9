import { RecordKind } from '../model/record.js';
import type { Timers } from '../ports/timers.js';
import type { NodeComponents } from './recovery.js';

/** How often a starting node checks whether its log is ready for writes, or the disk is full. */
const DISK_POLL_MS = 10;

/**
 * Calls `begin` once the node can issue Lamport stamps and its log is writable, or once the disk turns out to be
 * full (the node then serves only reads).
 */
export function whenStorageIsReady(
  { lamport, store }: NodeComponents,
  timers: Timers,
  isRunning: () => boolean,
  begin: () => void,
): void {
  let hasStamps = false;
  let hasBegun = false;
  const check = (): void => {
    if (hasBegun || !isRunning()) return;
    const admission = store.admissionForClient(0, RecordKind.value);
    hasBegun = admission === 'disk-full' || (hasStamps && admission !== 'busy');
    if (hasBegun) begin();
  };
  const poll = (): void => {
    check();
    if (!hasBegun && isRunning()) timers.start(DISK_POLL_MS, poll);
  };
  lamport.extendLease(() => {
    hasStamps = true;
    check();
  });
  poll();
}
