import {
  type Ballot,
  type ChangeReply,
  decodeKeyChange,
  type KeyChange,
  Opcode,
  type OperationId,
  REGISTER_NUMBER_BYTES,
  type SerialRequest,
  type WireStamp,
} from '@memdb/protocol';
import type { ReplyTarget } from '../replies/replies.js';

/** What is asked of a serial key. */
export type SerialTask =
  | { readonly kind: 'read' }
  | { readonly kind: 'write'; readonly value: Uint8Array | undefined; readonly expiresAtMs: number }
  | {
      readonly kind: 'cas';
      readonly expected: Uint8Array | undefined;
      readonly next: Uint8Array | undefined;
      readonly expiresAtMs: number;
    }
  /** No value becomes longer than `valueBytesMax`. */
  | { readonly kind: 'change'; readonly change: KeyChange; readonly valueBytesMax: number }
  /** Adds to the register of a counter; the amount may be negative. */
  | { readonly kind: 'add'; readonly amount: bigint }
  /** Reads a counter: the value of its register plus `entries`, the sum of its entries. */
  | { readonly kind: 'sum'; readonly entries: bigint }
  /** Asks whether the operation with this id was applied, and cancels it if not. */
  | { readonly kind: 'resolve'; readonly of: OperationId }
  /**
   * Maintenance by the node itself: completes an undecided round and deletes an expired value. A deleted key also
   * forgets its operations, if `forgets` is still its accepted ballot.
   */
  | { readonly kind: 'settle'; readonly forgets: Ballot | undefined };

/** Names a serial key, or the register of a counter. */
export interface SerialName {
  /** A `Namespace`. */
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
}

/** Where the answer goes, and by when. The target is undefined for the node's own maintenance. */
export interface SerialAsker {
  readonly target: ReplyTarget | undefined;
  readonly opcode: number;
  readonly correlation: number;
  readonly deadlineMs: number;
}

/** One operation on its way; it is answered through `target` exactly once. */
export interface SerialOperation extends SerialName, SerialAsker {
  readonly task: SerialTask;
  /** Undefined if the client gave none, until the coordinator applies or forwards the operation. */
  id: OperationId | undefined;
  /** This is a retry, so an earlier attempt may have been applied. */
  isRepeated: boolean;
  /**
   * An earlier attempt may have gone to another node. It may have been applied at any time since the client chose the
   * id, or may still arrive.
   */
  isElsewhere: boolean;
  /** Every version that this node has proposed for it has a counter above this one; 0 before its first round here. */
  since: number;
  /** An Accept with its effect was sent, so from now on a failure has an unknown outcome. */
  isSent: boolean;
  /** Its results in the proposals of this node, any of which may be decided, as far as a state does not keep them. */
  proposed: readonly ProposedResult[];
  /** Bytes of its values that the coordinator has counted against its limit. */
  heldBytes: number;
  /** The coordinator counts it among the unanswered. */
  isCounted: boolean;
}

/** A result that holds if the version with this stamp becomes part of the key's history. */
export interface ProposedResult {
  /** The operation's own version or, if it wrote none, a later one of the same proposal. */
  readonly stamp: WireStamp;
  readonly result: SerialResult;
}

/** The result of a change that was applied, or whose condition did not hold. */
export interface ChangeResult extends ChangeReply {
  readonly kind: 'changed';
}

/** What a round made of an operation. */
export type SerialResult =
  | ChangeResult
  /** A change had no effect, since the value is no number or would become too long. */
  | { readonly kind: 'no-number' | 'too-long' }
  /** A change was applied earlier, and the value that it was to return is no longer known. */
  | { readonly kind: 'untold' }
  | {
      readonly kind: 'done';
      readonly stamp: WireStamp;
      readonly value: Uint8Array | undefined;
      /** When the value that a read found expires; 0 for never. */
      readonly expiresAtMs: number;
    }
  | {
      readonly kind: 'compared';
      readonly applied: boolean;
      readonly stamp: WireStamp;
      readonly actual: Uint8Array | undefined;
    }
  | { readonly kind: 'added'; readonly stamp: WireStamp; readonly value: bigint }
  /** An add would have led out of the range: nothing was added. */
  | { readonly kind: 'overflow' }
  | { readonly kind: 'summed'; readonly value: bigint }
  | { readonly kind: 'resolved'; readonly resolution: number; readonly stamp: WireStamp }
  /** A `resolve` cancelled it, or an earlier attempt failed its comparison. */
  | { readonly kind: 'cancelled' }
  /** It was not applied, and must not be any more, since a later write of its connection was. */
  | { readonly kind: 'overtaken' }
  /** The state has forgotten whether it was applied. */
  | { readonly kind: 'forgotten' };

/** Whether it may change the key, or the register. */
export function isSerialWrite({ task }: SerialOperation): boolean {
  switch (task.kind) {
    case 'write':
    case 'cas':
    case 'change':
    case 'add':
      return true;
    case 'read':
    case 'sum':
    case 'resolve':
    case 'settle':
      return false;
  }
}

/** Length of the longest signed 64-bit number in decimal. */
const NUMBER_TEXT_BYTES = 20;

/** Bytes of value that the task may store, at least 1; 0 if it stores no new value. */
export function writtenBytes(task: SerialTask): number {
  switch (task.kind) {
    case 'write':
      return task.value === undefined ? 0 : Math.max(1, task.value.length);
    case 'cas':
      return task.next === undefined ? 0 : Math.max(1, task.next.length);
    case 'change': {
      const { effect } = task.change;
      if (effect.kind === 'add') return NUMBER_TEXT_BYTES;
      return 'value' in effect ? Math.max(1, effect.value.length) : 0;
    }
    case 'add':
      return REGISTER_NUMBER_BYTES;
    case 'read':
    case 'sum':
    case 'resolve':
    case 'settle':
      return 0;
  }
}

/** Total size of the values that the task carries. */
export function heldBytesOf(task: SerialTask): number {
  return valuesOf(task).reduce((sum, value) => sum + (value?.length ?? 0), 0);
}

/** Size of the longest value that the task carries. */
export function longestValue(task: SerialTask): number {
  return valuesOf(task).reduce((most, value) => Math.max(most, value?.length ?? 0), 0);
}

function valuesOf(task: SerialTask): readonly (Uint8Array | undefined)[] {
  if (task.kind === 'write') return [task.value];
  if (task.kind === 'cas') return [task.expected, task.next];
  if (task.kind !== 'change') return [];
  const { condition, effect } = task.change;
  return ['value' in condition ? condition.value : undefined, 'value' in effect ? effect.value : undefined];
}

const NONE: readonly ProposedResult[] = [];
const NO_BYTES = new Uint8Array(0);

export function serialOperation(
  { namespace, key, hash }: SerialName,
  task: SerialTask,
  { target, opcode, correlation, deadlineMs }: SerialAsker,
  id: OperationId | undefined,
  isRepeated: boolean,
): SerialOperation {
  // One literal, because spreading an object and adding properties takes V8 5 µs.
  return {
    namespace,
    key,
    hash,
    task,
    target,
    opcode,
    correlation,
    deadlineMs,
    id,
    isRepeated,
    isElsewhere: isRepeated,
    since: 0,
    isSent: false,
    proposed: NONE,
    heldBytes: 0,
    isCounted: false,
  };
}

/** The task of a request; `expiresAtMs` is its time to live as a point in time. Throws `ProtocolError`. */
export function serialTask(
  opcode: number,
  request: SerialRequest,
  expiresAtMs: number,
  valueBytesMax: number,
): SerialTask {
  const { id, value, expected } = request;
  switch (opcode) {
    case Opcode.change: {
      const change = decodeKeyChange(value ?? NO_BYTES);
      const isTimed = change.expiry.kind === 'at' && expiresAtMs !== 0;
      const expiry = isTimed ? { ...change.expiry, ms: expiresAtMs } : change.expiry;
      return { kind: 'change', change: { ...change, expiry }, valueBytesMax };
    }
    case Opcode.cas:
      return { kind: 'cas', expected, next: value, expiresAtMs };
    case Opcode.set:
    case Opcode.delete:
      return { kind: 'write', value, expiresAtMs };
    case Opcode.resolve:
      if (id === undefined) throw new Error('a resolve names no operation');
      return { kind: 'resolve', of: id };
    case Opcode.get:
    case Opcode.contains:
      return { kind: 'read' };
    default:
      throw new Error(`operation 0x${opcode.toString(16)} is not one on a serial key`);
  }
}
