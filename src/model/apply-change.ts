import type { ChangeCondition, ChangeEffect, ChangeExpiry, KeyChange, WireStamp } from '@memdb/protocol';

/** The content of a key. `value` is undefined if it has none, and `expiresAtMs` is 0 if it never expires. */
export interface KeyContent {
  readonly value: Uint8Array | undefined;
  readonly expiresAtMs: number;
  readonly stamp: WireStamp;
}

/** The result of a change. */
export type Changed =
  | { readonly kind: 'applied'; readonly value: Uint8Array | undefined; readonly expiresAtMs: number }
  /** Its condition did not hold, or the sum lies outside the bounds that it names. */
  | { readonly kind: 'unmet' }
  | { readonly kind: 'no-number' | 'too-long' };

const NUMBER_MIN: bigint = -(2n ** 63n);
const NUMBER_MAX: bigint = 2n ** 63n - 1n;
const NUMBER = /^(?:0|-?[1-9][0-9]{0,18})$/;
const DIGITS_MAX = 20;

/** Applies a change to what a key holds. No value becomes longer than `valueBytesMax`. */
export function applyChange(content: KeyContent, change: KeyChange, valueBytesMax: number): Changed {
  if (!isMet(change.condition, content)) return { kind: 'unmet' };
  const next = valueAfter(change.effect, content.value);
  if (typeof next === 'string') return { kind: next };
  if (next !== undefined && next.length > valueBytesMax) return { kind: 'too-long' };
  const expiresAtMs = next === undefined ? 0 : deadlineOf(change.expiry, content.expiresAtMs);
  return { kind: 'applied', value: next, expiresAtMs };
}

function isMet(condition: ChangeCondition, { value, stamp }: KeyContent): boolean {
  switch (condition.kind) {
    case 'none':
      return true;
    case 'absent':
      return value === undefined;
    case 'present':
      return value !== undefined;
    case 'value':
      return value !== undefined && Buffer.compare(value, condition.value) === 0;
    case 'otherValue':
      return value === undefined || Buffer.compare(value, condition.value) !== 0;
    case 'stamp':
      return stamp.counter === condition.stamp.counter && stamp.node === condition.stamp.node;
  }
}

function valueAfter(
  effect: ChangeEffect,
  value: Uint8Array | undefined,
): Uint8Array | undefined | 'no-number' | 'unmet' {
  switch (effect.kind) {
    case 'keep':
      return value;
    case 'remove':
      return undefined;
    case 'put':
      return effect.value;
    case 'append':
      return value === undefined ? effect.value : Buffer.concat([value, effect.value]);
    case 'add': {
      const { amount, least, most, saturates } = effect;
      const number = value === undefined ? 0n : numberOf(value);
      if (number === undefined) return 'no-number';
      const sum = number + amount;
      const isWithin = sum >= least && sum <= most;
      if (!isWithin && saturates) return Buffer.from(`${sum < least ? least : most}`);
      return isWithin ? Buffer.from(`${sum}`) : 'unmet';
    }
  }
}

/** Parses a value as a signed 64-bit integer in canonical decimal; undefined otherwise, as for `007` or ` 7`. */
export function numberOf(value: Uint8Array): bigint | undefined {
  if (value.length > DIGITS_MAX) return undefined;
  const text = String.fromCharCode(...value);
  if (!NUMBER.test(text)) return undefined;
  const number = BigInt(text);
  return number >= NUMBER_MIN && number <= NUMBER_MAX ? number : undefined;
}

function deadlineOf(expiry: ChangeExpiry, heldMs: number): number {
  switch (expiry.kind) {
    case 'keep':
      return heldMs;
    case 'never':
      return 0;
    case 'at':
      return expiry.unlessSet && heldMs !== 0 ? heldMs : expiry.ms;
  }
}
