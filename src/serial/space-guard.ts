import { Removal } from '@memdb/protocol';
import { isConditionMet } from '../model/apply-change.js';
import { Effect } from '../model/change.js';
import type { Store } from '../storage/store.js';
import type { ProposalDraft } from './draft.js';
import type { SerialOperation } from './operation.js';

/**
 * Refuses a `set`, `delete`, `cas` or `change` that would replace or delete a space, and returns whether it has
 * (docs/design/spaces.md#what-ends-a-space). Hot path.
 */
export function refuseWriteToSpace(
  draft: ProposalDraft,
  operation: SerialOperation,
  { applications }: Pick<Store, 'applications'>,
): boolean {
  const { task, key, change } = operation;
  if (task !== 'change' || !draft.holdsSpace || !isConditionMet(change, draft.head, true, draft.value)) return false;
  const owner = applications.ownerOf(false, key.view, key.start, key.length);
  if (change.effect === Effect.remove && owner !== undefined && owner.application.removal !== Removal.none)
    return false;
  operation.result.kind = 'holds-space';
  return true;
}
