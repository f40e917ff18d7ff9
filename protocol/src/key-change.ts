import { BodyReader } from './body-reader.js';
import { writeCounter } from './frame.js';
import { STAMP_BYTES, type WireStamp, writeStamp } from './stamp.js';

/** The condition under which a change is applied. */
export type ChangeCondition =
  | { readonly kind: 'none' | 'absent' | 'present' }
  | { readonly kind: 'value' | 'otherValue'; readonly value: Uint8Array }
  | { readonly kind: 'stamp'; readonly stamp: WireStamp };

/** What a change does to the value. */
export type ChangeEffect =
  | { readonly kind: 'keep' | 'remove' }
  | { readonly kind: 'put' | 'append'; readonly value: Uint8Array }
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

/** When the value expires after the change. */
export type ChangeExpiry =
  | { readonly kind: 'keep' | 'never' }
  | {
      readonly kind: 'at';
      /** Unix milliseconds; 0 to use the time to live of the request. */
      readonly ms: number;
      /** Keep the value's deadline if it has one. */
      readonly unlessSet: boolean;
    };

/** One change of one key, which a round applies as a whole (PROTOCOL.md, "change"). */
export interface KeyChange {
  readonly condition: ChangeCondition;
  readonly effect: ChangeEffect;
  readonly expiry: ChangeExpiry;
  /** Which value the reply carries. */
  readonly tells: 'nothing' | 'before' | 'after';
}

const CONDITIONS = ['none', 'absent', 'present', 'value', 'otherValue', 'stamp'] as const;
const EFFECTS = ['keep', 'remove', 'put', 'append', 'add'] as const;
const EXPIRIES = ['keep', 'never', 'at'] as const;
const TELLS = ['nothing', 'before', 'after'] as const;
const UNLESS_SET = 16;
const SATURATES = 16;

const FIXED_BYTES = 4;
const AMOUNTS_BYTES = 24;

/**
 * u8 condition · u8 effect (+16: saturates) · u8 expiry (+16: unlessSet) · u8 tells · the condition's u32 length and
 * value, or its stamp · the expiry's u64 deadline · the effect's i64 amount, least and most, or its value.
 */
export function encodeKeyChange({ condition, effect, expiry, tells }: KeyChange): Uint8Array {
  const compared = 'value' in condition ? condition.value : undefined;
  const stored = 'value' in effect ? effect.value : undefined;
  const bytes = new Uint8Array(
    FIXED_BYTES +
      (compared === undefined ? 0 : 4 + compared.length) +
      (condition.kind === 'stamp' ? STAMP_BYTES : 0) +
      ('ms' in expiry ? 8 : 0) +
      (effect.kind === 'add' ? AMOUNTS_BYTES : (stored?.length ?? 0)),
  );
  const view = new DataView(bytes.buffer);
  bytes[0] = CONDITIONS.indexOf(condition.kind);
  bytes[1] = EFFECTS.indexOf(effect.kind) | (effect.kind === 'add' && effect.saturates ? SATURATES : 0);
  bytes[2] = EXPIRIES.indexOf(expiry.kind) | ('ms' in expiry && expiry.unlessSet ? UNLESS_SET : 0);
  bytes[3] = TELLS.indexOf(tells);
  let at = FIXED_BYTES;
  if (compared !== undefined) {
    view.setUint32(at, compared.length, true);
    bytes.set(compared, at + 4);
    at += 4 + compared.length;
  }
  if (condition.kind === 'stamp') {
    writeStamp(view, at, condition.stamp.counter, condition.stamp.node);
    at += STAMP_BYTES;
  }
  if ('ms' in expiry) {
    writeCounter(view, at, expiry.ms);
    at += 8;
  }
  if (stored !== undefined) bytes.set(stored, at);
  if (effect.kind !== 'add') return bytes;
  view.setBigInt64(at, effect.amount, true);
  view.setBigInt64(at + 8, effect.least, true);
  view.setBigInt64(at + 16, effect.most, true);
  return bytes;
}

/** Values in the result are views of `bytes`. Throws ProtocolError. */
export function decodeKeyChange(bytes: Uint8Array): KeyChange {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const body = new BodyReader('change', bytes, view, 0, bytes.length);
  const conditionKind = nameOf(CONDITIONS, body, 'condition');
  const effectByte = body.u8('effect');
  const expiryByte = body.u8('expiry');
  const tells = nameOf(TELLS, body, 'what is told');
  const condition = readCondition(conditionKind, bytes, body);
  const expiry = readExpiry(expiryByte, body);
  return { condition, effect: readEffect(effectByte, bytes, view, body), expiry, tells };
}

function readCondition(kind: ChangeCondition['kind'], bytes: Uint8Array, body: BodyReader): ChangeCondition {
  if (kind === 'stamp') return { kind, stamp: body.stamp() };
  if (kind !== 'value' && kind !== 'otherValue') return { kind };
  const length = body.u32('compared bytes');
  const start = body.skip(length, 'compared value');
  return { kind, value: bytes.subarray(start, start + length) };
}

function readExpiry(byte: number, body: BodyReader): ChangeExpiry {
  const kind = EXPIRIES[byte & ~UNLESS_SET];
  const unlessSet = (byte & UNLESS_SET) !== 0;
  if (kind === 'at') return { kind, ms: body.u64('deadline'), unlessSet };
  if (kind === undefined || unlessSet) body.fail(`expiry ${byte}`);
  return { kind };
}

function readEffect(byte: number, bytes: Uint8Array, view: DataView, body: BodyReader): ChangeEffect {
  const kind = EFFECTS[byte & ~SATURATES];
  const saturates = (byte & SATURATES) !== 0;
  if (kind === undefined || (saturates && kind !== 'add')) body.fail(`effect ${byte}`);
  if (kind === 'put' || kind === 'append') return { kind, value: bytes.subarray(body.at) };
  if (kind !== 'add') {
    body.finish();
    return { kind };
  }
  const at = body.skip(AMOUNTS_BYTES, 'amounts');
  body.finish();
  const [amount, least, most] = [0, 8, 16].map((offset) => view.getBigInt64(at + offset, true));
  return { kind, amount, least, most, saturates };
}

function nameOf<Name>(names: readonly Name[], body: BodyReader, field: string): Name {
  const byte = body.u8(field);
  return names[byte] ?? body.fail(`${field} ${byte}`);
}

/** The reply to a change. */
export interface ChangeReply {
  /** Whether the condition held, and the change had its effect. */
  readonly applied: boolean;
  /** Stamp of the key's current version. */
  readonly stamp: WireStamp;
  /** Deadline (Unix ms) of the value in this reply, or else of the key's current value; 0 if it never expires. */
  readonly expiresAtMs: number;
  /** Undefined if the change asked for no value, or the key had none. */
  readonly value: Uint8Array | undefined;
}

/** stamp · u8 1 applied · u8 1 a value follows · u16 zero · u64 deadline · the value. */
export function encodeChangeReply({ applied, stamp, expiresAtMs, value }: ChangeReply): Uint8Array {
  const bytes = new Uint8Array(REPLY_FIXED_BYTES + (value?.length ?? 0));
  const view = new DataView(bytes.buffer);
  writeStamp(view, 0, stamp.counter, stamp.node);
  view.setUint32(STAMP_BYTES, (applied ? 1 : 0) | (value === undefined ? 0 : 256), true);
  writeCounter(view, STAMP_BYTES + 4, expiresAtMs);
  bytes.set(value ?? [], REPLY_FIXED_BYTES);
  return bytes;
}

const REPLY_FIXED_BYTES: number = STAMP_BYTES + 12;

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
