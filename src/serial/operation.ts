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
  /** Of the register of a counter: negative amounts are subtracted. */
  | { readonly kind: 'add'; readonly amount: bigint }
  /** The value of a counter: of its register, and of its entries, which were read already. */
  | { readonly kind: 'sum'; readonly entries: bigint }
  /** What became of the operation with that id; if it had no effect so far, it never will. */
  | { readonly kind: 'resolve'; readonly of: OperationId }
  /**
   * The node's own: makes what is undecided decided, what has expired deleted, and what is deleted small, if nothing was
   * accepted since the ballot `forgets`.
   */
  | { readonly kind: 'settle'; readonly forgets: Ballot | undefined };

/** What has a register of its own: a key, or a counter. */
export interface SerialName {
  /** A `Namespace`. */
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
}

/** Where the answer goes, and by when; the target is undefined for what a node does for itself. */
export interface SerialAsker {
  readonly target: ReplyTarget | undefined;
  readonly opcode: number;
  readonly correlation: number;
  readonly deadlineMs: number;
}

/** One operation on its way; it is answered through `target` exactly once. */
export interface SerialOperation extends SerialName, SerialAsker {
  readonly task: SerialTask;
  /** Undefined until it is applied, for what its coordinator names itself. */
  id: OperationId | undefined;
  /** An earlier copy of it may have had its effect. */
  isRepeated: boolean;
  /**
   * The earlier copy may have gone to another node. It may have had its effect at any time since the client named the
   * operation, or may arrive later.
   */
  isElsewhere: boolean;
  /** The first round of this node that carried it gave its version a counter above this one. 0 before that round. */
  since: number;
  /** An Accept that carries its effect has left: from then on its outcome may be unknown. */
  isSent: boolean;
  /** Of a change: its result by the stamp of each version that this node has proposed for it, any of which may be decided. */
  proposed: readonly ChangeResult[];
  /** Of its values, as the coordinator counts them while it is under way there. */
  heldBytes: number;
  /** The coordinator counts it among the unanswered. */
  isCounted: boolean;
}

/** What a change that was applied, or whose condition did not hold, is answered. */
export interface ChangeResult extends ChangeReply {
  readonly kind: 'changed';
}

/** What a round made of an operation. */
export type SerialResult =
  | ChangeResult
  /** A change had no effect, since the value is no number or would become too long. */
  | { readonly kind: 'no-number' | 'too-long' }
  /** A change was applied, and what it is to tell is not known any more. */
  | { readonly kind: 'untold' }
  | {
      readonly kind: 'done';
      readonly stamp: WireStamp;
      readonly value: Uint8Array | undefined;
      /** Of the value that a read found; 0: it never expires. */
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
  /** It was resolved as not applied before this copy of it came. */
  | { readonly kind: 'cancelled' }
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

/** The longest number of 64 bits in digits. */
const NUMBER_TEXT_BYTES = 20;

/** Bytes of value that it may store; 0: it reads, deletes, or concerns what is there. An empty value counts as one. */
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

/** Bytes of the values that it holds. */
export function heldBytesOf(task: SerialTask): number {
  return valuesOf(task).reduce((sum, value) => sum + (value?.length ?? 0), 0);
}

/** Bytes of the longest of them. */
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

const NONE: readonly ChangeResult[] = [];
const NO_BYTES = new Uint8Array(0);

export function serialOperation(
  { namespace, key, hash }: SerialName,
  task: SerialTask,
  { target, opcode, correlation, deadlineMs }: SerialAsker,
  id: OperationId | undefined,
  isRepeated: boolean,
): SerialOperation {
  // In one literal: to spread an object and add properties to it takes the engine 5 µs.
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

/** What a request asks for; the coordinator has fixed the deadline of its value. Throws ProtocolError. */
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
