import { capabilitiesOf, Removal } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { isConditionMet } from '../model/apply-change.js';
import { Effect } from '../model/change.js';
import { isDatabaseKey } from '../model/root-keys.js';
import type { Store } from '../storage/store.js';
import type { ProposalDraft } from './draft.js';
import type { SerialOperation } from './operation.js';

export interface SpaceGuardContext {
  readonly store: Pick<Store, 'applications'>;
  readonly sets: Pick<ReplicaSets, 'format'>;
}

/**
 * Refuses a `set`, `delete`, `cas` or `change` that would replace or delete a space or an atomic database, and returns whether it has
 * (docs/design/spaces.md#what-ends-a-space). Hot path.
 */
export function refuseWriteToSpace(
  draft: ProposalDraft,
  operation: SerialOperation,
  { store: { applications }, sets }: SpaceGuardContext,
): boolean {
  const { task, key, change } = operation;
  if (task !== 'change' || !draft.head.isCollection) return false;
  const isDatabase = isDatabaseKey(key.bytes, key.start, key.length);
  if (!(isDatabase ? capabilitiesOf(sets.format).hiddenDatabaseKeys : draft.holdsSpace)) return false;
  if (!isConditionMet(change, draft.head, true, draft.value)) return false;
  const owner = applications.ownerOf(false, key.view, key.start, key.length);
  if (change.effect === Effect.remove && owner !== undefined && owner.application.removal !== Removal.none)
    return false;
  operation.result.kind = isDatabase ? 'holds-database' : 'holds-space';
  return true;
}
