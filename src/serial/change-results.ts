import { type AppliedOperation, type KeyChange, SerialContent, type SerialState, SerialVerdict } from '@memdb/protocol';
import { applyChange, type Changed, type KeyContent } from '../model/apply-change.js';
import type { ChangeResult, SerialOperation, SerialResult, SerialTask } from './operation.js';

export function contentOf({ content, value, expiresAtMs, stamp }: SerialState): KeyContent {
  return { value: content === SerialContent.value ? value : undefined, expiresAtMs, stamp };
}

/** The answer to a change that led from one state to the other. */
export function changeResult(
  { tells }: KeyChange,
  applied: boolean,
  before: SerialState,
  after: SerialState,
): ChangeResult {
  const { value, expiresAtMs } = contentOf(tells === 'before' ? before : after);
  const { stamp } = after;
  if (tells === 'nothing') return { kind: 'changed', applied, stamp, value: undefined, expiresAtMs: 0 };
  return { kind: 'changed', applied, stamp, value, expiresAtMs };
}

/** The answer to a change that was not applied to `state`. */
export function refusedChange(
  state: SerialState,
  change: KeyChange,
  { kind }: Exclude<Changed, { kind: 'applied' }>,
): SerialResult {
  return kind === 'unmet' ? changeResult(change, false, state, state) : { kind };
}

/**
 * The answer to a retry of a change that the state remembers. A state keeps no past values, so the value of that time
 * is known only to the node that proposed the change, or while no later write has replaced it.
 */
export function knownChange(
  state: SerialState,
  { proposed }: SerialOperation,
  { change, valueBytesMax }: SerialTask & { readonly kind: 'change' },
  { verdict, stamp }: AppliedOperation,
): SerialResult {
  if (verdict === SerialVerdict.failed) {
    const changed = applyChange(contentOf(state), change, valueBytesMax);
    // It failed then but would succeed now. The reason is lost; all that is known is that it had no effect.
    return changed.kind === 'applied' ? { kind: 'cancelled' } : refusedChange(state, change, changed);
  }
  const isSame = (other: SerialState['stamp']): boolean => other.counter === stamp.counter && other.node === stamp.node;
  const result = proposed.find((one) => isSame(one.stamp))?.result;
  if (result !== undefined) return result;
  if (change.tells === 'nothing') return { kind: 'changed', applied: true, stamp, value: undefined, expiresAtMs: 0 };
  return change.tells === 'after' && isSame(state.stamp)
    ? changeResult(change, true, state, state)
    : { kind: 'untold' };
}
