import { BodyReader } from './body-reader.js';
import { BodyWriter } from './body-writer.js';
import { viewOf } from './bytes.js';
import type { WireStamp } from './stamp.js';

/** The precondition of a `change` operation (an atomic conditional update of one key). */
export type ChangeCondition =
  | { readonly kind: 'none' | 'absent' | 'present' }
  | { readonly kind: 'value' | 'otherValue'; readonly value: Uint8Array }
  | { readonly kind: 'stamp'; readonly stamp: WireStamp };

/** What a `change` operation (an atomic conditional update) does to the key's value. */
export type ChangeEffect =
  | { readonly kind: 'keep' | 'remove' }
  | { readonly kind: 'put' | 'append'; readonly value: Uint8Array }
  /** Edits the line of a lock, as `encodeLineEdits` says. It takes no condition and no expiry, and returns the value after it. */
  | { readonly kind: 'line'; readonly value: Uint8Array }
  /**
   * Adds to a decimal number; an absent key counts as 0. A sum outside `least` to `most` is not stored; with
   * `saturates` the nearer bound is stored instead.
   */
  | {
      readonly kind: 'add';
      readonly amount: bigint;
      readonly least: bigint;
      readonly most: bigint;
      readonly saturates: boolean;
    };

/** How a `change` operation (an atomic conditional update) sets the key's expiry: keep it, clear it, or set a time. */
export type ChangeExpiry =
  | { readonly kind: 'keep' | 'never' }
  | {
      readonly kind: 'at';
      /** The new expiry time in Unix milliseconds; 0 to use the request's time to live. */
      readonly ms: number;
      /** If true, the new expiry is applied only to a value that has none yet. */
      readonly unlessSet: boolean;
      /** Whether the user gave `ms` as an absolute time, rather than as a time to live. It is not encoded. */
      readonly isAbsolute?: boolean;
    };

/** A conditional update of one key, applied atomically by one Paxos round (PROTOCOL.md, "change"). */
export interface KeyChange {
  readonly condition: ChangeCondition;
  readonly effect: ChangeEffect;
  readonly expiry: ChangeExpiry;
  /** Which value the reply returns: none, the key's value before the update, or its value after the update. */
  readonly tells: 'nothing' | 'before' | 'after';
}

const CONDITION_KINDS = ['none', 'absent', 'present', 'value', 'otherValue', 'stamp'] as const;
const EFFECT_KINDS = ['keep', 'remove', 'put', 'append', 'add', 'line'] as const;
const EXPIRY_KINDS = ['keep', 'never', 'at'] as const;
const RETURNED_VALUES = ['nothing', 'before', 'after'] as const;
const KEEP_EXISTING_EXPIRY_FLAG = 16;
const SATURATING_ADD_FLAG = 16;

const ADD_OPERANDS_BYTES = 24;

/**
 * Encodes a conditional update of one key. Layout: u8 condition · u8 effect (+16: `saturates`) · u8 expiry (+16:
 * `unlessSet`) · u8 which value to return · the condition's u32 length and value, or its stamp · the u64 expiry time ·
 * the effect's i64 amount, minimum and maximum, or its value.
 */
export function encodeKeyChange({ condition, effect, expiry, tells }: KeyChange): Uint8Array {
  const body = new BodyWriter()
    .u8(CONDITION_KINDS.indexOf(condition.kind))
    .u8(EFFECT_KINDS.indexOf(effect.kind) | (effect.kind === 'add' && effect.saturates ? SATURATING_ADD_FLAG : 0))
    .u8(EXPIRY_KINDS.indexOf(expiry.kind) | ('ms' in expiry && expiry.unlessSet ? KEEP_EXISTING_EXPIRY_FLAG : 0))
    .u8(RETURNED_VALUES.indexOf(tells));
  if ('value' in condition) body.u32(condition.value.length).bytes(condition.value);
  if (condition.kind === 'stamp') body.stamp(condition.stamp);
  if ('ms' in expiry) body.u64(expiry.ms);
  if (effect.kind === 'add') body.bigint(effect.amount).bigint(effect.least).bigint(effect.most);
  return body.finish('value' in effect ? effect.value : undefined);
}

/**
 * Decodes a conditional update of one key. Its values share memory with `bytes`. Throws ProtocolError if it is
 * malformed.
 */
export function decodeKeyChange(bytes: Uint8Array): KeyChange {
  const view = viewOf(bytes);
  const body = new BodyReader('change', bytes, view, 0, bytes.length);
  const conditionKind = readEnumByte(CONDITION_KINDS, body, 'condition');
  const effectByte = body.u8('effect');
  const expiryByte = body.u8('expiry');
  const tells = readEnumByte(RETURNED_VALUES, body, 'which value is returned');
  const condition = readCondition(conditionKind, bytes, body);
  const expiry = readExpiry(expiryByte, body);
  const effect = readEffect(effectByte, bytes, view, body);
  if (effect.kind === 'line' && (conditionKind !== 'none' || expiry.kind !== 'never' || tells !== 'after'))
    body.fail('an edit of a lock with a condition, an expiry or another reply');
  return { condition, effect, expiry, tells };
}

function readCondition(kind: ChangeCondition['kind'], bytes: Uint8Array, body: BodyReader): ChangeCondition {
  if (kind === 'stamp') return { kind, stamp: body.stamp() };
  if (kind !== 'value' && kind !== 'otherValue') return { kind };
  const length = body.u32('compared bytes');
  const start = body.skip(length, 'compared value');
  return { kind, value: bytes.subarray(start, start + length) };
}

function readExpiry(byte: number, body: BodyReader): ChangeExpiry {
  const kind = EXPIRY_KINDS[byte & ~KEEP_EXISTING_EXPIRY_FLAG];
  const unlessSet = (byte & KEEP_EXISTING_EXPIRY_FLAG) !== 0;
  if (kind === 'at') return { kind, ms: body.u64('deadline'), unlessSet };
  if (kind === undefined || unlessSet) body.fail(`expiry ${byte}`);
  return { kind };
}

function readEffect(byte: number, bytes: Uint8Array, view: DataView, body: BodyReader): ChangeEffect {
  const kind = EFFECT_KINDS[byte & ~SATURATING_ADD_FLAG];
  const saturates = (byte & SATURATING_ADD_FLAG) !== 0;
  if (kind === undefined || (saturates && kind !== 'add')) body.fail(`effect ${byte}`);
  if (kind === 'put' || kind === 'append' || kind === 'line') return { kind, value: bytes.subarray(body.at) };
  if (kind !== 'add') {
    body.finish();
    return { kind };
  }
  const at = body.skip(ADD_OPERANDS_BYTES, 'amounts');
  body.finish();
  const [amount, least, most] = [0, 8, 16].map((offset) => view.getBigInt64(at + offset, true));
  return { kind, amount, least, most, saturates };
}

function readEnumByte<Name>(names: readonly Name[], body: BodyReader, field: string): Name {
  const byte = body.u8(field);
  return names[byte] ?? body.fail(`${field} ${byte}`);
}

/** The reply to a `change` operation (an atomic conditional update of one key). */
export interface ChangeReply {
  /** Whether the condition held, and the change had its effect. */
  readonly applied: boolean;
  /** Stamp of the key's current version. */
  readonly stamp: WireStamp;
  /** Expiry (Unix ms) of the value in this reply, or else of the key's current value; 0 if it never expires. */
  readonly expiresAtMs: number;
  /** Undefined if the change asked for no value, or the key had none. */
  readonly value: Uint8Array | undefined;
}

/**
 * Encodes the reply to a `change` operation: stamp · u8 applied flag · u8 has-value flag · u16 zero · u64 expiry ·
 * value.
 */
export function encodeChangeReply({ applied, stamp, expiresAtMs, value }: ChangeReply): Uint8Array {
  const hasValue = value !== undefined;
  return new BodyWriter().stamp(stamp).flag(applied).flag(hasValue).zeros(2).u64(expiresAtMs).finish(value);
}

export function decodeChangeReply(bytes: Uint8Array, view: DataView, start: number, end: number): ChangeReply {
  const body = new BodyReader('reply to change', bytes, view, start, end);
  const stamp = body.stamp();
  const applied = body.flag('applied');
  const hasValue = body.flag('value');
  body.zeros(2);
  const expiresAtMs = body.u64('deadline');
  const value = hasValue ? body.bytes(end - body.at, 'value') : undefined;
  body.finish();
  return { applied, stamp, expiresAtMs, value };
}
