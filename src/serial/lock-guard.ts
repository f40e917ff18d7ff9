import { byteText, claimIn, decodeLockLine, encodeCommands, isLineOfKey, Removal, textBytes } from '@memdb/protocol';
import { isConditionMet } from '../model/apply-change.js';
import { Effect } from '../model/change.js';
import { beginsLikeLine } from '../model/edit-line.js';
import type { Span } from '../model/span.js';
import type { Store } from '../storage/store.js';
import type { ProposalDraft } from './draft.js';
import type { SerialOperation } from './operation.js';

const [SCRIPT_OF_LOCKS_BYTES, LAST_BYTE_OF_EDITS] = [1000, ']'.charCodeAt(0)];
const LINE_OF_SCRIPT = 'line[#line + 1], places[ticket.holder], count, isChanged = ticket';

export interface LockGuardContext {
  readonly store: Pick<Store, 'applications' | 'changedLocks'>;
}

/** Whether an operation is a `change` that adds, renews or removes tickets of a lock. Hot path. */
export function changesLine({ task, change }: SerialOperation): boolean {
  return task === 'change' && change.effect === Effect.line;
}

/** Whether these commands end with the script by which clients before release 0.9.0 edit a lock. Hot path. */
export function isScriptOfLocks({ bytes, start, length }: Span): boolean {
  if (bytes[start + length - 1] !== LAST_BYTE_OF_EDITS || length < SCRIPT_OF_LOCKS_BYTES) return false;
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, length).includes(LINE_OF_SCRIPT);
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
  if (!beginsLikeLine(value.view, value.start, value.start + value.length) || changesLine(operation)) return false;
  if (onlyReads(operation)) return false;
  if (task === 'change' && !isConditionMet(change, head, true, value)) return false;
  if (!isLineOfKey(decodeLockLine(value.subarray()) ?? [], key.subarray())) return false;
  // One that was made in cluster format 9 has no expiry.
  if (claimIn(key.subarray(), value.subarray()) !== undefined) return false;
  const { applications, changedLocks } = context.store;
  const owner = applications.ownerOf(false, key.view, key.start, key.length);
  if (owner !== undefined && owner.application.removal !== Removal.none) return false;
  // This node may have stopped timing the lock, and nothing else would end it if its programs are dead.
  changedLocks.add(byteText(key.subarray()));
  operation.result.kind = 'locked';
  return true;
}
