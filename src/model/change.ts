import { decodeKeyChange, type KeyChange, readCounter, STAMP_BYTES, writeCounter, writeStamp } from '@memdb/protocol';
import { Span } from './span.js';

/** Wire codes for the precondition of a `change` request, which is a conditional write (PROTOCOL.md, "change"). */
export const Condition = { none: 0, absent: 1, present: 2, value: 3, otherValue: 4, stamp: 5 } as const;
export const Effect = { keep: 0, remove: 1, put: 2, append: 3, add: 4, line: 5 } as const;
export const Expiry = { keep: 0, never: 1, at: 2 } as const;
/**
 * Wire codes for which value the reply to a write carries. `refused` is internal, and never sent: it makes a
 * compare-and-set return the value that failed the comparison.
 */
export const Returns = { nothing: 0, before: 1, after: 2, refused: 3 } as const;

export const NUMBER_MIN: bigint = -(2n ** 63n);
export const NUMBER_MAX: bigint = 2n ** 63n - 1n;
/** Numbers of up to 15 digits add exactly as doubles. */
const EXACT_DOUBLE_OPERAND_MAX = 999_999_999_999_999;

/** The operands of an add that needs bigint arithmetic, because its amount is large or its result has bounds. */
export type BigIntAdd = Omit<KeyChange['effect'] & { readonly kind: 'add' }, 'kind'>;

const CHANGE_HEADER_BYTES = 4;
const MODIFIER_FLAG_BIT = 16;
const ADD_OPERANDS_BYTES = 24;
const TWO_POW_32 = 4294967296;
const INT32_SIGN_BIT = 0x80000000;
const UINT32_ALL_ONES = 0xffffffff;

/**
 * A reusable, zero-copy form of `KeyChange`. It represents every write to a key that goes through Paxos, including
 * `cas` and `set`. Hot path.
 */
export class Change {
  condition: number = Condition.none;
  effect: number = Effect.keep;
  expiry: number = Expiry.keep;
  returns: number = Returns.nothing;
  /** The value that the conditions `value` and `otherValue` compare the key's value with. */
  readonly compared: Span = new Span();
  stampCounter = 0;
  stampNode = 0;
  /** The bytes that the effects `put` and `append` write, or the edits of `line`. */
  readonly value: Span = new Span();
  /** The amount that the effect `add` adds. Ignored if `wide` holds bigint operands instead. */
  amount = 0;
  wide: BigIntAdd | undefined = undefined;
  /** The key's new expiry in Unix milliseconds, if `expiry` is `Expiry.at`. */
  expiresAtMs = 0;
  unlessSet = false;

  /** Resets this object to a new conditional write with these codes, and clears its operands. */
  reset(condition: number, effect: number, expiry: number, returns: number): this {
    this.condition = condition;
    this.effect = effect;
    this.expiry = expiry;
    this.returns = returns;
    this.compared.length = 0;
    this.value.length = 0;
    this.wide = undefined;
    this.expiresAtMs = 0;
    this.unlessSet = false;
    return this;
  }

  /** Makes this a shallow copy of `other`: both point to the same values. */
  pointToSame(other: Change): void {
    this.reset(other.condition, other.effect, other.expiry, other.returns);
    if (other.compared.length !== 0) this.compared.pointToSame(other.compared);
    if (other.value.length !== 0) this.value.pointToSame(other.value);
    this.stampCounter = other.stampCounter;
    this.stampNode = other.stampNode;
    this.amount = other.amount;
    this.wide = other.wide;
    this.expiresAtMs = other.expiresAtMs;
    this.unlessSet = other.unlessSet;
  }

  /** Fills this object from a decoded `KeyChange`. Not for the hot path. */
  load({ condition, effect, expiry, tells }: KeyChange): this {
    this.reset(Condition[condition.kind], Effect[effect.kind], Expiry[expiry.kind], Returns[tells]);
    if ('value' in condition) this.compared.pointToWholeArray(condition.value);
    if (condition.kind === 'stamp') {
      this.stampCounter = condition.stamp.counter;
      this.stampNode = condition.stamp.node;
    }
    if ('value' in effect) this.value.pointToWholeArray(effect.value);
    if (effect.kind === 'add') {
      this.amount = Number(effect.amount);
      const isBounded = effect.saturates || effect.least !== NUMBER_MIN || effect.most !== NUMBER_MAX;
      if (isBounded || Math.abs(this.amount) > EXACT_DOUBLE_OPERAND_MAX) this.wide = effect;
    }
    if (expiry.kind === 'at') {
      this.expiresAtMs = expiry.ms;
      this.unlessSet = expiry.unlessSet;
    }
    return this;
  }

  /** Decodes the change in `bytes[start, end)` into this object, without copying its values. Throws `ProtocolError`. */
  read(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (!this.#decodeCommonCases(bytes, view, start, end)) this.load(decodeKeyChange(bytes.subarray(start, end)));
  }

  /** Decodes the common kinds of change without allocating. Returns false for a rare or malformed one. */
  #decodeCommonCases(bytes: Uint8Array, view: DataView, start: number, end: number): boolean {
    let at = start + CHANGE_HEADER_BYTES;
    if (at > end) return false;
    const { condition, effect, expiry, returns } = this.reset(
      bytes[start],
      bytes[start + 1],
      bytes[start + 2],
      bytes[start + 3],
    );
    if (condition > Condition.stamp || effect > Effect.line || expiry > Expiry.at || returns > Returns.after)
      return false;
    if (
      effect === Effect.line &&
      (condition !== Condition.none || expiry !== Expiry.never || returns !== Returns.after)
    )
      return false;
    if (condition === Condition.stamp) {
      if (at + STAMP_BYTES > end || !isSafeU64(view, at) || view.getUint16(at + 10, true) !== 0) return false;
      this.stampCounter = readCounter(view, at);
      this.stampNode = view.getUint16(at + 8, true);
      at += STAMP_BYTES;
    } else if (condition >= Condition.value) {
      if (at + 4 > end || view.getUint32(at, true) > end - at - 4) return false;
      at += 4 + this.compared.point(bytes, view, at + 4, view.getUint32(at, true)).length;
    }
    if (expiry === Expiry.at) {
      if (at + 8 > end || !isSafeU64(view, at)) return false;
      this.expiresAtMs = readCounter(view, at);
      at += 8;
    }
    if (effect === Effect.add) return at + ADD_OPERANDS_BYTES === end && this.#readSmallAddOperands(view, at);
    if (effect >= Effect.put) at += this.value.point(bytes, view, at, end - at).length;
    return at === end;
  }

  #readSmallAddOperands(view: DataView, at: number): boolean {
    this.amount = view.getUint32(at, true) + view.getInt32(at + 4, true) * TWO_POW_32;
    const hasNoLeast = view.getUint32(at + 8, true) === 0 && view.getUint32(at + 12, true) === INT32_SIGN_BIT;
    const hasNoMost =
      view.getUint32(at + 16, true) === UINT32_ALL_ONES && view.getUint32(at + 20, true) === INT32_SIGN_BIT - 1;
    return hasNoLeast && hasNoMost && Math.abs(this.amount) <= EXACT_DOUBLE_OPERAND_MAX;
  }

  /** Encoded size of this conditional write, in bytes. */
  get bytes(): number {
    const { condition } = this;
    const compared = condition === Condition.stamp ? STAMP_BYTES : condition >= Condition.value ? 4 : 0;
    const rest = (this.expiry === Expiry.at ? 8 : 0) + (this.effect === Effect.add ? ADD_OPERANDS_BYTES : 0);
    return CHANGE_HEADER_BYTES + compared + this.compared.length + rest + this.value.length;
  }

  write(bytes: Uint8Array, view: DataView, start: number): void {
    const { condition, wide } = this;
    bytes[start] = condition;
    bytes[start + 1] = this.effect | (wide?.saturates === true ? MODIFIER_FLAG_BIT : 0);
    bytes[start + 2] = this.expiry | (this.unlessSet ? MODIFIER_FLAG_BIT : 0);
    bytes[start + 3] = this.returns;
    let at = start + CHANGE_HEADER_BYTES;
    if (condition === Condition.stamp) {
      writeStamp(view, at, this.stampCounter, this.stampNode);
      at += STAMP_BYTES;
    } else if (condition >= Condition.value) {
      view.setUint32(at, this.compared.length, true);
      at = this.compared.copyTo(bytes, view, at + 4);
    }
    if (this.expiry === Expiry.at) {
      writeCounter(view, at, this.expiresAtMs);
      at += 8;
    }
    if (this.effect !== Effect.add) this.value.copyTo(bytes, view, at);
    else {
      if (wide === undefined) writeCounter(view, at, this.amount);
      else view.setBigInt64(at, wide.amount, true);
      view.setBigInt64(at + 8, wide?.least ?? NUMBER_MIN, true);
      view.setBigInt64(at + 16, wide?.most ?? NUMBER_MAX, true);
    }
  }
}

/** Whether the u64 at `at` is below 2^53. */
export function isSafeU64(view: DataView, at: number): boolean {
  return view.getUint32(at + 4, true) >>> 21 === 0;
}
