import { briefBytes, type KeyChange, SerialContent, viewOf, type WireStamp } from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import { type BigIntAdd, Change, Condition, Effect, Expiry, NUMBER_MAX, NUMBER_MIN } from './change.js';
import { Span } from './span.js';

/** The content of a key. `value` is undefined if it has none, and `expiresAtMs` is 0 if it never expires. */
export interface KeyContent {
  readonly value: Uint8Array | undefined;
  readonly expiresAtMs: number;
  readonly stamp: WireStamp;
}

/** The result of applying a conditional write (a `KeyChange`) to a key. */
export type ChangeOutcome =
  | { readonly kind: 'applied'; readonly value: Uint8Array | undefined; readonly expiresAtMs: number }
  /** The condition did not hold, or the sum of an add is outside the requested bounds. */
  | { readonly kind: 'unmet' }
  | { readonly kind: 'no-number' | 'too-long' };

const CANONICAL_INTEGER_PATTERN = /^(?:0|-?[1-9][0-9]{0,18})$/;
const DIGITS_MAX = 20;
const SMALL_DIGITS_MAX = 15;
const [MINUS, ZERO] = Buffer.from('-0');

/** Double buffer for the digits of sums, so that an add does not overwrite the previous value. */
const SUM_DIGITS_BUFFER = new Uint8Array(2 * DIGITS_MAX);
const SUM_DIGITS_VIEW = viewOf(SUM_DIGITS_BUFFER);

/**
 * Applies a conditional write to a key's `head` and `value` in place; the caller assigns the new timestamp. Modifies
 * nothing unless it returns `applied`. No value becomes longer than `valueBytesMax`. The result of an add is in a
 * shared buffer, and stays valid through one more call. Hot path.
 */
export function applyChangeTo(
  head: SerialHead,
  value: Span,
  change: Change,
  valueBytesMax: number,
): ChangeOutcome['kind'] {
  const hasValue = head.content === SerialContent.value;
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
  if (next.length > valueBytesMax) return 'too-long';
  value.pointToSame(next);
  head.content = SerialContent.value;
  const keeps = change.expiry === Expiry.keep || (change.unlessSet && head.expiresAtMs !== 0);
  if (!keeps) head.expiresAtMs = change.expiresAtMs;
  return 'applied';
}

function isConditionMet(change: Change, head: SerialHead, hasValue: boolean, value: Span): boolean {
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

const NEXT_VALUE_SPAN = new Span();

function valueAfterChange(change: Change, hasValue: boolean, value: Span): Span | 'no-number' | 'unmet' {
  const { effect } = change;
  if (effect === Effect.keep) return value;
  if (effect === Effect.put || (effect === Effect.append && !hasValue)) return change.value;
  if (effect === Effect.append) {
    NEXT_VALUE_SPAN.pointToAll(briefBytes(value.length + change.value.length));
    change.value.copyTo(
      NEXT_VALUE_SPAN.bytes,
      NEXT_VALUE_SPAN.view,
      value.copyTo(NEXT_VALUE_SPAN.bytes, NEXT_VALUE_SPAN.view, 0),
    );
    return NEXT_VALUE_SPAN;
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
  if (length === 0 || end - first > SMALL_DIGITS_MAX || (bytes[first] === ZERO && length > 1)) return Number.NaN;
  let number = 0;
  for (let at = first; at < end; at++) {
    const digit = bytes[at] - ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    number = number * 10 + digit;
  }
  return first === start ? number : -number;
}

function formatSumAsDigits(sum: number, before: Span): Span {
  const end = before.bytes === SUM_DIGITS_BUFFER && before.start < DIGITS_MAX ? 2 * DIGITS_MAX : DIGITS_MAX;
  let at = end;
  let rest = Math.abs(sum);
  do {
    const next = Math.floor(rest / 10);
    SUM_DIGITS_BUFFER[--at] = ZERO + (rest - next * 10);
    rest = next;
  } while (rest !== 0);
  if (sum < 0) SUM_DIGITS_BUFFER[--at] = MINUS;
  return NEXT_VALUE_SPAN.point(SUM_DIGITS_BUFFER, SUM_DIGITS_VIEW, at, end - at);
}

function addBigIntWithinBounds(
  number: bigint | undefined,
  { amount, least, most, saturates }: BigIntAdd,
): Span | 'no-number' | 'unmet' {
  if (number === undefined) return 'no-number';
  const sum = number + amount;
  const isWithin = sum >= least && sum <= most;
  if (!isWithin && !saturates) return 'unmet';
  return NEXT_VALUE_SPAN.pointToAll(Buffer.from(`${isWithin ? sum : sum < least ? least : most}`));
}

/** Parses a value as a signed 64-bit integer in canonical decimal; undefined otherwise, as for `007` or ` 7`. */
export function parseInt64(value: Uint8Array): bigint | undefined {
  if (value.length > DIGITS_MAX) return undefined;
  const text = String.fromCharCode(...value);
  if (!CANONICAL_INTEGER_PATTERN.test(text)) return undefined;
  const number = BigInt(text);
  return number >= NUMBER_MIN && number <= NUMBER_MAX ? number : undefined;
}

const SCRATCH_HEAD = new SerialHead();
const SCRATCH_VALUE = new Span();
const SCRATCH_CHANGE = new Change();

/** Computes the outcome of a conditional write on a private copy of a key, as held by a transaction or a script. */
export function applyChange(content: KeyContent, change: KeyChange, valueBytesMax: number): ChangeOutcome {
  SCRATCH_HEAD.content = content.value === undefined ? SerialContent.tombstone : SerialContent.value;
  SCRATCH_HEAD.expiresAtMs = content.expiresAtMs;
  SCRATCH_HEAD.stampCounter = content.stamp.counter;
  SCRATCH_HEAD.stampNode = content.stamp.node;
  if (content.value === undefined) SCRATCH_VALUE.clear();
  else SCRATCH_VALUE.pointToAll(content.value);
  const kind = applyChangeTo(SCRATCH_HEAD, SCRATCH_VALUE, SCRATCH_CHANGE.load(change), valueBytesMax);
  if (kind !== 'applied') return { kind };
  const isWhole = SCRATCH_VALUE.bytes !== SUM_DIGITS_BUFFER;
  const value =
    SCRATCH_HEAD.content !== SerialContent.value
      ? undefined
      : isWhole
        ? SCRATCH_VALUE.subarray()
        : SCRATCH_VALUE.copy();
  return { kind, value, expiresAtMs: SCRATCH_HEAD.expiresAtMs };
}
