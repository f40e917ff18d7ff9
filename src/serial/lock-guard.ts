import { byteText, decodeLockLine, encodeCommands, isLineOfKey, isLockEdit, Removal, textBytes } from '@memdb/protocol';
import { isConditionMet } from '../model/apply-change.js';
import { Effect } from '../model/change.js';
import { beginsLikeLine } from '../model/edit-line.js';
import type { Store } from '../storage/store.js';
import type { ProposalDraft } from './draft.js';
import type { SerialOperation } from './operation.js';

export interface LockGuardContext {
  readonly store: Pick<Store, 'applications' | 'changedLocks'>;
}

/** Whether an operation is a `change` that adds, renews or removes tickets of a lock. Hot path. */
export function changesLine({ task, change }: SerialOperation): boolean {
  return task === 'change' && change.effect === Effect.line;
}

/** Whether it is that, or the script that does the same. Hot path. */
export function editsLock(operation: SerialOperation): boolean {
  const { bytes, view, start, length } = operation.change.value;
  if (operation.task !== 'execute') return changesLine(operation);
  return !operation.isInSpace && isLockEdit(bytes, view, start, start + length);
}

/** Whether an `execute` is a single `GET`, with which the Java client reads a lock. */
function onlyReads({ task, key, change: { value } }: SerialOperation): boolean {
  if (task !== 'execute') return false;
  const read = encodeCommands([[textBytes('get'), key.subarray()]], value.bytes[value.start]);
  return Buffer.compare(read, value.subarray()) === 0;
}

/**
 * Refuses a write that would replace or delete a held lock, and returns whether it has
 * (docs/design/transactions-and-locks.md#writes-leave-a-lock-alone). Hot path.
 */
export function refuseWriteToLock(
  draft: ProposalDraft,
  operation: SerialOperation,
  context: LockGuardContext,
): boolean {
  const { head, value } = draft;
  const { task, key, change } = operation;
  if (!draft.hasValue || head.hasRoot || head.expiresAtMs !== 0 || task === 'add') return false;
  if (!beginsLikeLine(value.view, value.start, value.start + value.length) || editsLock(operation)) return false;
  if (onlyReads(operation)) return false;
  if (task === 'change' && !isConditionMet(change, head, true, value)) return false;
  if (!isLineOfKey(decodeLockLine(value.subarray()) ?? [], key.subarray())) return false;
  const { applications, changedLocks } = context.store;
  const owner = applications.ownerOf(false, key.view, key.start, key.length);
  if (owner !== undefined && owner.application.removal !== Removal.none) return false;
  // This node may have stopped timing the lock, and nothing else would end it if its programs are dead.
  changedLocks.add(byteText(key.subarray()));
  operation.result.kind = 'locked';
  return true;
}
