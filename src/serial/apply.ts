import {
  compareBallots,
  Namespace,
  NO_OPERATIONS,
  type OperationId,
  operationIdOfStamp,
  packOperations,
  Resolution,
  SerialContent,
  type SerialState,
  SerialVerdict,
  type WireStamp,
} from '@memdb/protocol';
import { applyChange } from '../model/apply-change.js';
import { changeResult, contentOf, knownChange, refusedChange } from './change-results.js';
import { isSerialWrite, type SerialOperation, type SerialResult } from './operation.js';
import { packRegister, REGISTER_MAX, REGISTER_MIN, registerBytes, registerValue } from './register.js';
import { type Kept, RememberedOperations } from './remembered-operations.js';

const NO_VALUE = new Uint8Array(0);
const NO_STAMP: WireStamp = { counter: 0, node: 0 };

/**
 * The state from which a round starts. If nothing was accepted yet, `base` is the newest plain version, and its stamp
 * is remembered as the id of an applied operation. Otherwise that write could be applied, overwritten, and applied
 * again (docs/design/serial-keys.md#a-promise-refuses-plain-writes). A value that has expired at `wallMs` is deleted.
 */
export function adopt(base: SerialState, wallMs: number, stamp: () => WireStamp): SerialState {
  let state = base;
  if (base.accepted.counter === 0) {
    const isVersion = base.content !== SerialContent.never;
    const operations = isVersion
      ? packOperations([{ id: operationIdOfStamp(base.stamp), stamp: base.stamp, verdict: SerialVerdict.applied }])
      : NO_OPERATIONS;
    state = { ...base, forgotten: 0, operations };
  }
  if (state.expiresAtMs === 0 || state.expiresAtMs > wallMs) return state;
  return { ...state, content: SerialContent.tombstone, value: NO_VALUE, expiresAtMs: 0, stamp: stamp() };
}

/**
 * Applies operations in order, each exactly once: one whose id the state remembers gets its remembered result. `stamp`
 * gives each new version its stamp, and `kept` says how many operations the new state remembers.
 */
export function applyAll(
  namespace: number,
  base: SerialState,
  operations: readonly SerialOperation[],
  stamp: () => WireStamp,
  kept: Kept,
): { readonly state: SerialState; readonly results: SerialResult[] } {
  const remembered = new RememberedOperations(namespace, base, operations.length);
  let state = base;
  /** The writes since the last new version that had no effect. */
  const refused: (readonly [SerialOperation, SerialResult])[] = [];
  const results = operations.map((operation): SerialResult => {
    const { state: next, result } = apply(state, remembered, operation, stamp);
    if (next !== state) {
      for (const [earlier, its] of refused.splice(0))
        earlier.proposed = [...earlier.proposed, { stamp: next.stamp, result: its }];
    } else if (isRefusal(result)) refused.push([operation, result]);
    state = next;
    return result;
  });
  remembered.keep(kept);
  if (!remembered.hasChanged) return { state, results };
  const { operations: all, forgotten } = remembered;
  const isRegister = namespace === Namespace.counter && state.content === SerialContent.value;
  const value = isRegister ? packRegister(state.value, remembered.results) : state.value;
  return { state: { ...state, operations: all, forgotten, value }, results };
}

interface Applied {
  readonly state: SerialState;
  readonly result: SerialResult;
}

/** Applies one operation. `state.operations` is stale during a round; `remembered` is current. */
function apply(
  state: SerialState,
  remembered: RememberedOperations,
  operation: SerialOperation,
  stamp: () => WireStamp,
): Applied {
  const { task } = operation;
  const known = isSerialWrite(operation) ? find(state, remembered, operation) : undefined;
  if (known !== undefined) return { state, result: known };
  switch (task.kind) {
    case 'read':
      return {
        state,
        result: { kind: 'done', stamp: state.stamp, value: heldValue(state), expiresAtMs: state.expiresAtMs },
      };
    case 'sum':
      return { state, result: { kind: 'summed', value: registerValue(state) + task.entries } };
    case 'settle': {
      const { accepted, content } = state;
      // If a later ballot was accepted, this may be a newer deletion, whose operations can still be retried.
      const isOld = task.forgets !== undefined && compareBallots(accepted, task.forgets) === 0;
      if (isOld && content !== SerialContent.value) remembered.clear(state.stamp.counter);
      return { state, result: resultOf(state) };
    }
    case 'resolve':
      return { state, result: resolve(state, remembered, task.of) };
    case 'write': {
      const next = write(state, remembered, operation, task.value, task.expiresAtMs, stamp);
      return { state: next, result: resultOf(next) };
    }
    case 'add':
      return add(state, remembered, operation, task.amount, stamp);
    case 'cas': {
      const actual = heldValue(state);
      if (!isEqual(actual, task.expected)) {
        keepFailure(state, remembered, operation);
        return { state, result: { kind: 'compared', applied: false, stamp: state.stamp, actual } };
      }
      const next = write(state, remembered, operation, task.next, task.expiresAtMs, stamp);
      return { state: next, result: { kind: 'compared', applied: true, stamp: next.stamp, actual: undefined } };
    }
    case 'change': {
      const changed = applyChange(contentOf(state), task.change, task.valueBytesMax);
      if (changed.kind !== 'applied') {
        keepFailure(state, remembered, operation);
        return { state, result: refusedChange(state, task.change, changed) };
      }
      const next = write(state, remembered, operation, changed.value, changed.expiresAtMs, stamp);
      const result = changeResult(task.change, true, state, next);
      operation.proposed = [...operation.proposed, { stamp: next.stamp, result }];
      return { state: next, result };
    }
  }
}

/** The result for an operation that is remembered, or may be forgotten; undefined if it is to be applied. */
function find(
  state: SerialState,
  remembered: RememberedOperations,
  operation: SerialOperation,
): SerialResult | undefined {
  const { id, task } = operation;
  const index = id === undefined ? -1 : remembered.find(id);
  const known = index === -1 ? undefined : remembered.at(index);
  if (known === undefined || known.verdict === SerialVerdict.failed) {
    // Judged anew, it would see the operations that came after it.
    const earlier = operation.proposed.find(({ stamp, result }) => isRefusal(result) && remembered.hasVersion(stamp));
    if (earlier !== undefined) return earlier.result;
    if (id === undefined) return undefined;
    if (known === undefined && isForgotten(state, remembered, operation, id)) return { kind: 'forgotten' };
    if (remembered.hasLater(id)) {
      if (known === undefined) remembered.add({ id, stamp: NO_STAMP, verdict: SerialVerdict.cancelled });
      return { kind: 'overtaken' };
    }
    if (known === undefined) return undefined;
  }
  if (known.verdict === SerialVerdict.cancelled) return { kind: 'cancelled' };
  if (task.kind === 'add') {
    if (known.verdict === SerialVerdict.failed) return { kind: 'overflow' };
    return { kind: 'added', stamp: known.stamp, value: remembered.resultAt(index) };
  }
  if (task.kind === 'change') return knownChange(state, operation, task, known);
  if (known.verdict === SerialVerdict.failed) {
    const actual = heldValue(state);
    // The value that it failed against is gone. Answer with the present one if that differs too, else with an error.
    if (task.kind !== 'cas' || isEqual(actual, task.expected)) return { kind: 'cancelled' };
    return { kind: 'compared', applied: false, stamp: state.stamp, actual };
  }
  const { stamp } = known;
  return task.kind === 'cas'
    ? { kind: 'compared', applied: true, stamp, actual: undefined }
    : { kind: 'done', stamp, value: undefined, expiresAtMs: 0 };
}

/**
 * Whether an operation that the state does not remember may have been applied, and then forgotten.
 *
 * A retry may be forgotten if an earlier attempt can have been applied before the oldest remembered version: at any
 * time since the id was chosen or, if all attempts came to this node, since its first round here.
 *
 * A first attempt can only have been overtaken by a retry or by a `resolve`, and `remembered.forgotten` covers those. A
 * stricter check would keep a distant client from ever writing a key that others write all the time.
 */
function isForgotten(
  state: SerialState,
  remembered: RememberedOperations,
  operation: SerialOperation,
  { sequence }: OperationId,
): boolean {
  if (sequence <= remembered.forgotten) return true;
  const { isRepeated, isElsewhere, since } = operation;
  return isRepeated && (isElsewhere ? sequence : since) <= remembered.forgottenUpTo(state.stamp.counter);
}

/** Whether a write was judged, and had no effect. */
function isRefusal(result: SerialResult): boolean {
  if (result.kind === 'changed' || result.kind === 'compared') return !result.applied;
  return result.kind === 'no-number' || result.kind === 'too-long';
}

function appliedBy({ isElsewhere }: SerialOperation): number {
  return isElsewhere ? SerialVerdict.repeated : SerialVerdict.applied;
}

function write(
  state: SerialState,
  remembered: RememberedOperations,
  operation: SerialOperation,
  value: Uint8Array | undefined,
  expiresAtMs: number,
  nextStamp: () => WireStamp,
): SerialState {
  const stamp = nextStamp();
  // An operation without an id is named after its first stamp, and every retry carries that id.
  operation.id ??= operationIdOfStamp(stamp);
  remembered.add({ id: operation.id, stamp, verdict: appliedBy(operation) });
  // A comparison may name a time to live and delete: a deletion has no deadline.
  return value === undefined
    ? { ...state, content: SerialContent.tombstone, value: NO_VALUE, expiresAtMs: 0, stamp }
    : { ...state, content: SerialContent.value, value, expiresAtMs, stamp };
}

function add(
  state: SerialState,
  remembered: RememberedOperations,
  operation: SerialOperation,
  amount: bigint,
  nextStamp: () => WireStamp,
): Applied {
  const value = registerValue(state) + amount;
  if (value < REGISTER_MIN || value > REGISTER_MAX) {
    keepFailure(state, remembered, operation);
    return { state, result: { kind: 'overflow' } };
  }
  const stamp = nextStamp();
  operation.id ??= operationIdOfStamp(stamp);
  remembered.add({ id: operation.id, stamp, verdict: appliedBy(operation) }, value);
  const next = { ...state, content: SerialContent.value, stamp, value: registerBytes(value), expiresAtMs: 0 };
  return { state: next, result: { kind: 'added', stamp, value } };
}

/**
 * Remembers that a retry failed. Otherwise a delayed earlier attempt would be judged anew, and could be applied
 * (docs/design/serial-keys.md#an-operation-has-its-effect-once). A first attempt needs no such note.
 */
function keepFailure(state: SerialState, remembered: RememberedOperations, { id, isElsewhere }: SerialOperation): void {
  if (id !== undefined && isElsewhere) remembered.add({ id, stamp: state.stamp, verdict: SerialVerdict.failed });
}

/** An operation that was not applied is remembered as cancelled, so that the answer stays true if it arrives late. */
function resolve(state: SerialState, remembered: RememberedOperations, id: OperationId): SerialResult {
  const index = remembered.find(id);
  if (index !== -1) {
    const { verdict, stamp } = remembered.at(index);
    const isApplied = verdict === SerialVerdict.applied || verdict === SerialVerdict.repeated;
    return { kind: 'resolved', resolution: isApplied ? Resolution.applied : Resolution.notApplied, stamp };
  }
  if (id.sequence <= remembered.forgottenUpTo(state.stamp.counter)) {
    return { kind: 'resolved', resolution: Resolution.unknown, stamp: NO_STAMP };
  }
  remembered.add({ id, stamp: NO_STAMP, verdict: SerialVerdict.cancelled });
  return { kind: 'resolved', resolution: Resolution.notApplied, stamp: NO_STAMP };
}

function resultOf(state: SerialState): SerialResult {
  return { kind: 'done', stamp: state.stamp, value: undefined, expiresAtMs: 0 };
}

/** The value of the key; undefined when it has none. */
function heldValue(state: SerialState): Uint8Array | undefined {
  return state.content === SerialContent.value ? state.value : undefined;
}

function isEqual(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  return Buffer.compare(one, other) === 0;
}

/** The state as it is proposed in the ballot `accepted`, with the next ballot `promised` along with it. */
export function proposalOf(
  state: SerialState,
  accepted: SerialState['accepted'],
  promised: SerialState['promised'],
): SerialState {
  const proposal = { ...state, accepted, promised, isVote: true };
  const { content, operations, forgotten } = state;
  const isSettled = content === SerialContent.tombstone && operations.length === 0 && forgotten !== 0;
  if (!isSettled || forgotten > accepted.counter) return proposal;
  // Fields that equal the ballot are not stored, so a deleted key takes only 32 bytes and its name.
  return { ...proposal, forgotten: accepted.counter, stamp: { counter: accepted.counter, node: accepted.node } };
}
