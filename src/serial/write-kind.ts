import { Opcode } from '@memdb/protocol';
import type { WriteKind } from '../applications/application-limits.js';
import { Condition, Effect } from '../model/change.js';
import type { SerialOperation } from './operation.js';

/** What a serial operation may do to its application; undefined if no application refuses it. Hot path. */
export function writeKindOf(operation: SerialOperation, opcode: number): WriteKind | undefined {
  const { task, change, mayBeApplied } = operation;
  if (!operation.isWrite) return undefined;
  if (task === 'add') return mayBeApplied || opcode === Opcode.counterDelete ? undefined : 'serial-add';
  if (mayBeApplied) return 'repeat';
  const replaces =
    change.effect === Effect.put &&
    change.condition === Condition.value &&
    change.value.length <= change.compared.length;
  if (task !== 'change' || change.effect === Effect.line) return 'evaluated';
  if (change.effect >= Effect.put && !replaces) return 'value';
  return change.condition === Condition.present || change.condition === Condition.value ? 'evaluated' : 'no-value';
}
