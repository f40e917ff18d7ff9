import { briefBytes, SerialContent, viewOf, type WireStamp } from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { type BigIntAdd, type Change, Condition, Effect, Expiry, NUMBER_MAX, NUMBER_MIN, Returns } from './change.js';
import type { CollectionSummary } from './page.js';
import { Span } from './span.js';

/** The content of a key. `value` is undefined if it has none, and `expiresAtMs` is 0 if it never expires. */
export interface KeyContent {
  readonly value: Uint8Array | undefined;
  readonly expiresAtMs: number;
  readonly stamp: WireStamp;
  /** The type and size of the key's collection, if it holds one. `value` is then the placeholder `COLLECTION_VALUE`. */
  readonly collection?: CollectionSummary | undefined;
}

const CANONICAL_INTEGER_PATTERN = /^(?:0|-?[1-9][0-9]{0,18})$/;
const INT64_DECIMAL_LENGTH_MAX = 20;
const EXACT_DOUBLE_DIGITS_MAX = 15;
const [MINUS, ZERO] = Buffer.from('-0');

/** Double buffer for the digits of sums, so that an add does not overwrite the previous value. */
const SUM_DIGITS_BUFFER = new Uint8Array(2 * INT64_DECIMAL_LENGTH_MAX);
const SUM_DIGITS_VIEW = viewOf(SUM_DIGITS_BUFFER);

/**
 * Applies a conditional write to a key's `head` and `value` in place; the caller assigns the new timestamp. Modifies
 * nothing unless it returns `applied`. No value becomes longer than `valueBytesMax`. The result of an add is in a
 * shared buffer, and stays valid through one more call. Hot path.
 */
export function applyChangeInPlace(
  head: SerialHead,
  value: Span,
  change: Change,
  valueBytesMax: number,
): 'applied' | 'unmet' | 'no-number' | 'too-long' | 'wrong-type' {
  const hasValue = head.content === SerialContent.value;
  if (head.isCollection && requiresStringValue(change)) return 'wrong-type';
  if (!isConditionMet(change, head, hasValue, value)) return 'unmet';
  const { effect } = change;
  if (effect === Effect.remove || (effect === Effect.keep && !hasValue)) {
    head.content = SerialContent.tombstone;
    head.expiresAtMs = 0;
    value.length = 0;
    return 'applied';
  }
  const next = valueAfterChange(change, hasValue, value);
  if (typeof next === 'string') return next;
  if (next.length > valueBytesMax && !(effect === Effect.keep && head.hasRoot)) return 'too-long';
  value.pointToSame(next);
  head.hasRoot &&= effect === Effect.keep;
  head.content = SerialContent.value;
  const keeps = change.expiry === Expiry.keep || (change.unlessSet && head.expiresAtMs !== 0);
  if (!keeps) head.expiresAtMs = change.expiresAtMs;
  return 'applied';
}

/** Whether a conditional write reads the key's value, and so works only on a string, not on a collection. */
function requiresStringValue({ condition, effect, returns }: Change): boolean {
  const compares = condition === Condition.value || condition === Condition.otherValue;
  return compares || effect > Effect.put || returns !== Returns.nothing;
}

export function isConditionMet(change: Change, head: SerialHead, hasValue: boolean, value: Span): boolean {
  switch (change.condition) {
    case Condition.absent:
      return !hasValue;
    case Condition.present:
      return hasValue;
    case Condition.value:
      return hasValue && value.equals(change.compared);
    case Condition.otherValue:
      return !(hasValue && value.equals(change.compared));
    case Condition.stamp:
      // A plain value keeps its stamp when it expires. A put that keeps its expiry would bring it back without one.
      if (!hasValue && change.effect === Effect.put && change.expiry === Expiry.keep) return false;
      return head.stampCounter === change.stampCounter && head.stampNode === change.stampNode;
    default:
      return true;
  }
}

const SCRATCH_NEW_VALUE = new Span();

function valueAfterChange(change: Change, hasValue: boolean, value: Span): Span | 'no-number' | 'unmet' {
  const { effect } = change;
  if (effect === Effect.keep) return value;
  if (effect === Effect.put || (effect === Effect.append && !hasValue)) return change.value;
  if (effect === Effect.append) {
    SCRATCH_NEW_VALUE.pointToWholeArray(briefBytes(value.length + change.value.length));
    change.value.copyTo(
      SCRATCH_NEW_VALUE.bytes,
      SCRATCH_NEW_VALUE.view,
      value.copyTo(SCRATCH_NEW_VALUE.bytes, SCRATCH_NEW_VALUE.view, 0),
    );
    return SCRATCH_NEW_VALUE;
  }
  const number = hasValue ? parseSmallInteger(value) : 0;
  if (change.wide === undefined && !Number.isNaN(number)) return formatSumAsDigits(number + change.amount, value);
  const wide = change.wide ?? { amount: BigInt(change.amount), least: NUMBER_MIN, most: NUMBER_MAX, saturates: false };
  return addBigIntWithinBounds(hasValue ? parseInt64(value.subarray()) : 0n, wide);
}

/** Parses a value as a canonical decimal integer of at most 15 digits; NaN for anything else. */
function parseSmallInteger({ bytes, start, length }: Span): number {
  const end = start + length;
  const first = length > 1 && bytes[start] === MINUS ? start + 1 : start;
  if (length === 0 || end - first > EXACT_DOUBLE_DIGITS_MAX || (bytes[first] === ZERO && length > 1)) return Number.NaN;
  let number = 0;
  for (let at = first; at < end; at++) {
    const digit = bytes[at] - ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    number = number * 10 + digit;
  }
  return first === start ? number : -number;
}

function formatSumAsDigits(sum: number, before: Span): Span {
  const end =
    before.bytes === SUM_DIGITS_BUFFER && before.start < INT64_DECIMAL_LENGTH_MAX
      ? 2 * INT64_DECIMAL_LENGTH_MAX
      : INT64_DECIMAL_LENGTH_MAX;
  let at = end;
  let rest = Math.abs(sum);
  do {
    const next = Math.floor(rest / 10);
    SUM_DIGITS_BUFFER[--at] = ZERO + (rest - next * 10);
    rest = next;
  } while (rest !== 0);
  if (sum < 0) SUM_DIGITS_BUFFER[--at] = MINUS;
  return SCRATCH_NEW_VALUE.point(SUM_DIGITS_BUFFER, SUM_DIGITS_VIEW, at, end - at);
}

function addBigIntWithinBounds(
  number: bigint | undefined,
  { amount, least, most, saturates }: BigIntAdd,
): Span | 'no-number' | 'unmet' {
  if (number === undefined) return 'no-number';
  const sum = number + amount;
  const isWithin = sum >= least && sum <= most;
  if (!isWithin && !saturates) return 'unmet';
  return SCRATCH_NEW_VALUE.pointToWholeArray(Buffer.from(`${isWithin ? sum : sum < least ? least : most}`));
}

/** Parses a value as a signed 64-bit integer in canonical decimal; undefined otherwise, as for `007` or ` 7`. */
export function parseInt64(value: Uint8Array): bigint | undefined {
  if (value.length > INT64_DECIMAL_LENGTH_MAX) return undefined;
  const text = String.fromCharCode(...value);
  if (!CANONICAL_INTEGER_PATTERN.test(text)) return undefined;
  const number = BigInt(text);
  return number >= NUMBER_MIN && number <= NUMBER_MAX ? number : undefined;
}
