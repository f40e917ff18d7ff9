import {
  type ChangeCondition,
  type ChangeEffect,
  type ChangeExpiry,
  decodeCasReply,
  decodeChangeReply,
  encodeKeyChange,
  type KeyChange,
  Opcode,
  type WireStamp,
} from '@memdb/protocol';
import type { Duration, Instant, Key, Value } from '../options.js';
import { badArgument } from '../request/failures.js';
import { type Lifetime, SerialKeyRequest } from '../request/key-requests.js';
import type { ReadBody, Request } from '../request/request.js';
import { textOf } from '../request/text.js';
import { epochMsOf } from '../request/time.js';
import { checkedBytes, comparedValue, otherFieldsOf, ownKeyBytes, ownValue } from './arguments.js';
import { checkExpiryMs, checkTtlMs } from './settings.js';

/** An atomic, conditional update of one key; see `db.change`. */
export interface Change {
  /** The condition: the key is absent or present, has or lacks a value, or is at a version. Default: always true. */
  readonly if?:
    | 'absent'
    | 'present'
    | { readonly value: Value }
    | { readonly not: Value }
    | { readonly stamp: WireStamp };
  /**
   * The update to make if the condition holds; default: none. `add` reads the value as a signed 64-bit decimal integer
   * (0 if the key is absent), and is not applied if the sum would be outside `min` to `max`.
   */
  readonly then?:
    | 'delete'
    | { readonly set: Value }
    | { readonly append: Value }
    | { readonly add: bigint | number; readonly min?: bigint | number; readonly max?: bigint | number };
  /**
   * When the value expires. Default: `never` with `set`, otherwise `keep`. With `unlessSet`, a value that already has
   * an expiry keeps it.
   */
  readonly expiry?:
    | 'keep'
    | 'never'
    | { readonly ttlMs: number | Duration; readonly unlessSet?: boolean }
    | { readonly at: Date | Instant; readonly unlessSet?: boolean };
}

/** The result of `db.change`. */
export interface ChangeResult {
  /** Whether the condition held, and the change was made. */
  readonly applied: boolean;
  /** The previous value. Undefined if the key was absent, and after an applied `add` (see `sum`). */
  readonly before: string | undefined;
  /** The key's previous value (`before`) as bytes, for binary values. */
  readonly beforeBytes: Uint8Array | undefined;
  /** The new value after an applied `add`. */
  readonly sum: bigint | undefined;
  /** When the value in `before` or `sum` expires; undefined if it never does. */
  readonly expiresAt: Date | undefined;
  /** The stamp (Lamport timestamp) of the key's current version. */
  readonly stamp: WireStamp;
}

export const INT64_MIN: bigint = -(2n ** 63n);
export const INT64_MAX: bigint = 2n ** 63n - 1n;
const CHANGE_FIELD_NAMES: readonly string[] = ['if', 'then', 'expiry'];

/** Validates the arguments of `db.change` and builds its request. Throws MemDbError. */
export function changeRequest(name: Key, change: Change): Request<ChangeResult> {
  const { wire, ttlMs } = checkedChange(change);
  return wireChangeRequest(name, wire, { ttlMs, expiresAtMs: 0 }, changeReplyDecoder(change));
}

/** Throws MemDbError for an invalid change. */
export function checkedChange(change: Change): { readonly wire: KeyChange; readonly ttlMs: number } {
  const usage = "a change is { if, then, expiry }, such as { if: 'absent', then: { set: 'v' } }";
  if (typeof change !== 'object' || change === null) throw badArgument(`${usage}, not ${String(change)}.`);
  const unknown = Object.keys(change).find((part) => !CHANGE_FIELD_NAMES.includes(part));
  if (unknown !== undefined) throw badArgument(`${usage}, and has no ${unknown}.`);
  checkFields('if', change.if, [['value'], ['not'], ['stamp']]);
  checkFields('then', change.then, [['set'], ['append'], ['add', 'min', 'max']]);
  checkFields('expiry', change.expiry, [
    ['ttlMs', 'unlessSet'],
    ['at', 'unlessSet'],
  ]);
  const effect = effectOf(change.then);
  const { expiry = effect.kind === 'put' ? 'never' : 'keep' } = change;
  const ttlMs = typeof expiry === 'object' && 'ttlMs' in expiry ? checkTtlMs(expiry.ttlMs) : 0;
  const wire: KeyChange = {
    condition: conditionOf(change.if),
    effect,
    expiry: expiryOf(expiry),
    tells: effect.kind === 'add' ? 'after' : 'before',
  };
  return { wire, ttlMs };
}

/** Builds the request for a change in wire format. A `lifetime` overrides its expiry. */
export function wireChangeRequest<Result>(
  name: Key,
  change: KeyChange,
  lifetime: Lifetime,
  read: ReadBody<Result>,
): Request<Result> {
  return new SerialKeyRequest(Opcode.change, ownKeyBytes(name), encodeKeyChange(change), lifetime, read);
}

/** Builds the request for a compare-and-set of a stored key. Throws MemDbError. Hot path. */
export function casRequest<Result>(
  name: Key,
  expected: Value | undefined,
  next: Value | undefined,
  lifetime: Lifetime,
  read: ReadBody<Result>,
): Request<Result> {
  const value = next === undefined ? undefined : ownValue(next);
  return new SerialKeyRequest(
    Opcode.cas,
    ownKeyBytes(name),
    value,
    lifetime,
    read,
    expected === undefined ? undefined : comparedValue(expected),
  );
}

/** Reads whether a `cas` was applied. */
export function readCasVerdict(bytes: Uint8Array, view: DataView, start: number, end: number): boolean {
  return decodeCasReply(bytes, view, start, end).applied;
}

/** Returns a function that decodes the reply to a `db.change` request into a `ChangeResult`. */
export function changeReplyDecoder(change: Change) {
  const isAdd = typeof change.then === 'object' && 'add' in change.then;
  return (bytes: Uint8Array, view: DataView, start: number, end: number): ChangeResult => {
    const { applied, stamp, expiresAtMs, value } = decodeChangeReply(bytes, view, start, end);
    const text = value === undefined ? undefined : textOf(value);
    const isSum = isAdd && applied && text !== undefined;
    return {
      applied,
      before: isSum ? undefined : text,
      beforeBytes: isSum ? undefined : value,
      sum: isSum ? BigInt(text) : undefined,
      expiresAt: expiresAtMs === 0 ? undefined : new Date(expiresAtMs),
      stamp,
    };
  };
}

/** Throws MemDbError if a part of a change has a field that its form would ignore. The first field names a form. */
function checkFields(part: keyof Change, given: unknown, forms: readonly (readonly [string, ...string[]])[]): void {
  if (typeof given !== 'object' || given === null) return;
  const form = forms.find(([first]) => first in given);
  const [other] = form === undefined ? [] : otherFieldsOf(given, form);
  if (other !== undefined)
    throw badArgument(`${part}: { ${form?.join(', ')} } has no ${other}; a change is { if, then, expiry }.`);
}

function conditionOf(condition: Change['if']): ChangeCondition {
  if (condition === undefined) return { kind: 'none' };
  if (condition === 'absent' || condition === 'present') return { kind: condition };
  if (typeof condition === 'object' && condition !== null) {
    if ('value' in condition) return { kind: 'value', value: checkedBytes(comparedValue(condition.value)) };
    if ('not' in condition) return { kind: 'otherValue', value: checkedBytes(comparedValue(condition.not)) };
    if (typeof condition.stamp?.counter === 'number' && typeof condition.stamp.node === 'number')
      return { kind: 'stamp', stamp: condition.stamp };
  }
  throw badArgument(
    `if is 'absent', 'present', { value }, { not: value } or { stamp }, not ${JSON.stringify(condition)}.`,
  );
}

function effectOf(effect: Change['then']): ChangeEffect {
  if (effect === undefined) return { kind: 'keep' };
  if (effect === 'delete') return { kind: 'remove' };
  if (typeof effect === 'object' && effect !== null) {
    if ('set' in effect) return { kind: 'put', value: checkedBytes(effect.set) };
    if ('append' in effect) return { kind: 'append', value: checkedBytes(effect.append) };
    if ('add' in effect) {
      const { add, min = INT64_MIN, max = INT64_MAX } = effect;
      return {
        kind: 'add',
        amount: checkedInt64(add),
        least: checkedInt64(min),
        most: checkedInt64(max),
        saturates: false,
      };
    }
  }
  throw badArgument(
    `then is 'delete', { set: value }, { append: value } or { add: 1 }, not ${JSON.stringify(effect)}.`,
  );
}

function expiryOf(expiry: NonNullable<Change['expiry']>): ChangeExpiry {
  if (expiry === 'keep' || expiry === 'never') return { kind: expiry };
  if (typeof expiry === 'object' && expiry !== null) {
    const { unlessSet = false } = expiry;
    if (typeof unlessSet !== 'boolean') throw badArgument('unlessSet is true or false.');
    // The node that receives the change turns the time to live into an absolute expiry.
    if ('ttlMs' in expiry && expiry.ttlMs !== undefined) return { kind: 'at', ms: 0, unlessSet };
    const ms = 'at' in expiry ? epochMsOf(expiry.at) : Number.NaN;
    if (ms > 0) return { kind: 'at', ms: checkExpiryMs(ms), unlessSet };
  }
  throw badArgument(`expiry is 'keep', 'never', { ttlMs } or { at: date }, not ${JSON.stringify(expiry)}.`);
}

export function checkedInt64(amount: bigint | number): bigint {
  const isWhole = typeof amount === 'bigint' || Number.isSafeInteger(amount);
  const number = isWhole ? BigInt(amount) : undefined;
  if (number !== undefined && number >= INT64_MIN && number <= INT64_MAX) return number;
  const given = typeof amount === 'string' ? `the text '${amount}'` : amount;
  throw badArgument(`an amount is a whole number of 64 bits, not ${given}: write 1 or 1n.`);
}
