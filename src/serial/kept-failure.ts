import { capabilitiesOf } from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { applyChangeInPlace } from '../model/apply-change.js';
import { Returns } from '../model/change.js';
import { editLine } from '../model/edit-line.js';
import { Span } from '../model/span.js';
import type { Turn } from '../ports/turn.js';
import { admitsAdd } from './counter-add.js';
import type { ProposalDraft } from './draft.js';
import { encodeKeptResult, restoreKeptResult } from './kept-result.js';
import { changesLine } from './lock-guard.js';
import type { SerialOperation } from './operation.js';
import type { ResultKind } from './result.js';

/** A key stores the index of a failure in this list, plus 1. Others, such as a full memory, may pass, and are stored as 0. */
const FAILURES: readonly ResultKind[] = [
  'unmet',
  'no-number',
  'too-long',
  'overflow',
  'too-many-times',
  'window-passed',
  'wrong-type',
  'bad-edit',
  'locked',
  'holds-space',
  'holds-database',
  'no-space',
  'space-full',
];
/** Added to that index if the write has returned a value. */
const HAS_VALUE = 64;

interface FailureContext {
  readonly sets: Pick<ReplicaSets, 'format'>;
  readonly turn: Pick<Turn, 'wallMs' | 'beginMs'>;
}

/**
 * Has the key remember the result of a write that has changed nothing, and returns its index in the deduplication list, or -1.
 * It need not if this is a first attempt, and no other write of its sender is in flight: a retry is then evaluated anew
 * (docs/design/serial-keys.md#an-operation-has-its-effect-once). Hot path.
 */
export function keepFailure(draft: ProposalDraft, operation: SerialOperation, { sets }: FailureContext): number {
  const { remembered, failedIds, head } = draft;
  const { result, task, terms, isElsewhere } = operation;
  if (operation.sequence === 0) return -1;
  const { keepsFailures } = capabilitiesOf(sets.format);
  const failure = keepsFailures ? FAILURES.indexOf(result.kind) + 1 : 0;
  if (!isElsewhere && (failure === 0 || terms.followedUpTo === 0)) {
    if (!keepsFailures) failedIds.onFailed(operation);
    return -1;
  }
  const keepsValue = failure !== 0 && task === 'change' && result.kind === 'unmet' && result.hasValue;
  const index = remembered.addFailure(operation, failure + (keepsValue ? HAS_VALUE : 0), head);
  if (keepsValue) remembered.setReply(index, encodeKeptResult(result, true));
  else if (task === 'add') remembered.numbers[index] = result.number;
  return index;
}

/** Gives a retry the result that `keepFailure` has kept at `index`. It is `cancelled` if a part of that is lost. */
export function restoreFailure(
  draft: ProposalDraft,
  operation: SerialOperation,
  index: number,
  { turn }: FailureContext,
): void {
  const { remembered } = draft;
  const { result, task } = operation;
  const failure = remembered.failureAt(index);
  const kept = draft.storedReplyAt(index);
  result.set('unmet', remembered.counterAt(index), remembered.nodeAt(index));
  // A refused add stays refused, but tells how long to wait from now on.
  if (operation.max !== undefined) admitsAdd(draft, operation, turn);
  else if (failure === 0 && task !== 'execute') recomputeFailure(draft, operation);
  if (failure !== 0) result.kind = FAILURES[(failure % HAS_VALUE) - 1];
  if (result.kind !== 'unmet' || (failure === 0 && task !== 'execute')) return;
  // A register without a version stores no numbers.
  if (task === 'add') result.number = result.counter === 0 ? draft.plain.sum : remembered.numbers[index];
  else if (changesLine(operation)) setLatestLine(draft, operation);
  else if (task === 'execute' && kept !== undefined) result.setValue(new Span().pointToWholeArray(kept), 0);
  else if (task === 'execute') result.kind = 'cancelled';
  else if (failure >= HAS_VALUE && (kept === undefined || !restoreKeptResult(kept, draft, result)))
    result.kind = 'cancelled';
}

/** A later version of a lock's line serves its editor as well. */
export function setLatestLine(draft: ProposalDraft, { result }: SerialOperation): void {
  draft.copyValueToResult(result.set(result.kind, draft.head.stampCounter, draft.head.stampNode));
}

/** Tries a failed write whose result was not kept on the key's present state, without changing that. */
export function recomputeFailure(draft: ProposalDraft, operation: SerialOperation): void {
  const { head } = draft;
  const { result, task, change, valueBytesMax } = operation;
  const [triedHead, triedValue] = [Object.assign(new SerialHead(), head), new Span().pointToSame(draft.value)];
  let kind: ResultKind = 'overflow';
  if (changesLine(operation)) {
    const line = head.isCollection ? 'wrong-type' : editLine(draft.hasValue ? draft.value : undefined, change.value, 0);
    kind = typeof line === 'string' ? line : 'applied';
  } else if (task === 'change') kind = applyChangeInPlace(triedHead, triedValue, change, valueBytesMax);
  const ifApplicable = draft.holdsSpace ? 'holds-space' : 'cancelled';
  result.set(kind === 'applied' ? ifApplicable : kind, head.stampCounter, head.stampNode);
  if (kind === 'unmet' && change.returns !== Returns.nothing) draft.copyValueToResult(result);
}
