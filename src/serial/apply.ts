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
 * What a round starts from: the state of the highest accepted ballot or, where nothing was accepted, the newest plain
 * version, whose stamp enters as the id of an operation that was applied. Otherwise that write could be applied,
 * overwritten, and applied again (docs/design/serial-keys.md#a-promise-refuses-plain-writes). What has expired at
 * `wallMs` is deleted by this very round.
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
 * Applies operations one after the other, each exactly once: one whose id the state knows is answered from there. `stamp`
 * gives each version a stamp of its own. The results stand in the order of the operations. Of all operations the state remembers
 * those that are to be kept.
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
  const results = operations.map((operation): SerialResult => {
    const applied = apply(state, remembered, operation, stamp);
    state = applied.state;
    return applied.result;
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

/** What `state` itself says of operations is out of date while `remembered` is added to. */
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
      // Since the old deletion was found the key may have had a value and lost it again: that one's retries have not ended.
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
      operation.proposed = [...operation.proposed, result];
      return { state: next, result };
    }
  }
}

/** The result of an operation that is remembered, or may be forgotten; undefined: it is to be applied. */
function find(
  state: SerialState,
  remembered: RememberedOperations,
  operation: SerialOperation,
): SerialResult | undefined {
  const { id, task } = operation;
  if (id === undefined) return undefined;
  const index = remembered.find(id);
  if (index === -1) return isForgotten(state, remembered, operation, id) ? { kind: 'forgotten' } : undefined;
  const known = remembered.at(index);
  if (known.verdict === SerialVerdict.cancelled) return { kind: 'cancelled' };
  if (task.kind === 'add') {
    if (known.verdict === SerialVerdict.failed) return { kind: 'overflow' };
    return { kind: 'added', stamp: known.stamp, value: remembered.resultAt(index) };
  }
  if (task.kind === 'change') return knownChange(state, operation, task, known);
  if (known.verdict === SerialVerdict.failed) {
    const actual = heldValue(state);
    // What it was compared with then is gone; what it is compared with now differs too, or it is only said to have failed.
    if (task.kind !== 'cas' || isEqual(actual, task.expected)) return { kind: 'cancelled' };
    return { kind: 'compared', applied: false, stamp: state.stamp, actual };
  }
  const { stamp } = known;
  return task.kind === 'cas'
    ? { kind: 'compared', applied: true, stamp, actual: undefined }
    : { kind: 'done', stamp, value: undefined, expiresAtMs: 0 };
}

/**
 * Whether the state may have forgotten what became of an operation that it does not remember.
 *
 * A repeated copy may be forgotten if the operation can have been applied before the oldest version that the state
 * remembers: at any time since it was named, or, where all copies came to this node, since its first round here.
 *
 * A first copy can only have been overtaken by a repeated copy or by a `resolve`. `remembered.forgotten` covers those. If
 * more were asked of it, a client that is far away could not write a key that others write all the time.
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
  // Its coordinator names it, once: every further copy of it carries this id.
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
 * The failure of a repeated copy is kept, or an earlier copy that is late would be judged anew, and have an effect
 * (docs/design/serial-keys.md#an-operation-has-its-effect-once). That of a first copy is not, since no other one exists.
 */
function keepFailure(state: SerialState, remembered: RememberedOperations, { id, isElsewhere }: SerialOperation): void {
  if (id !== undefined && isElsewhere) remembered.add({ id, stamp: state.stamp, verdict: SerialVerdict.failed });
}

/** What was not applied so far is cancelled: a late copy of it finds that, so the answer stays true. */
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

/** The state in the form in which it is proposed: in `ballot`, with `next` promised along with it. */
export function proposalOf(
  state: SerialState,
  accepted: SerialState['accepted'],
  promised: SerialState['promised'],
): SerialState {
  const proposal = { ...state, accepted, promised, isVote: true };
  const { content, operations, forgotten } = state;
  const isSettled = content === SerialContent.tombstone && operations.length === 0 && forgotten !== 0;
  if (!isSettled || forgotten > accepted.counter) return proposal;
  // What equals the ballot is not written down, so that a deleted key takes 32 bytes and its name.
  return { ...proposal, forgotten: accepted.counter, stamp: { counter: accepted.counter, node: accepted.node } };
}
