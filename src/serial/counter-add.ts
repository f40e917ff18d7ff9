import { addLiveParts, addToPart, CounterEntryList, type CounterParts, sumOfParts } from '@memdb/protocol';
import { expiryOfSerialAdd } from '../counters/lifetime.js';
import { partsOfEntries } from '../counters/sum.js';
import { DELETED_AT_MS, isInt64, REGISTER_TIMES_MAX } from '../model/counter-register.js';
import type { Span } from '../model/span.js';
import type { Turn } from '../ports/turn.js';
import type { CounterEntries } from '../storage/index/counter-entries.js';
import type { SerialOperation } from './operation.js';

/** A fixed window that has ended longer ago is a mistake of the caller. No clock that works is so far behind, and no call so slow. */
const WINDOW_EDGE_MS = 60_000;

const SCRATCH_ENTRIES = new CounterEntryList();

/** A counter as its proposer knows it. */
export interface CounterSums {
  /** Those of the register. Some may have expired. */
  readonly parts: CounterParts;
  /** See `plainPartsOf`. */
  readonly plainParts: CounterParts;
}

/**
 * What the plain adds that this node holds sum to, for a register with these parts. This node may have missed the removals of the last
 * deletion, so the entries from before that are left out.
 */
export function plainPartsOf(
  entries: CounterEntries,
  { hash, key }: { readonly hash: number; readonly key: Span },
  register: CounterParts,
  wallMs: number,
): CounterParts {
  SCRATCH_ENTRIES.clear();
  entries.collectEntries(hash, key.view, key.start, key.length, SCRATCH_ENTRIES);
  return partsOfEntries(SCRATCH_ENTRIES, wallMs, Number(register.get(DELETED_AT_MS) ?? 0n));
}

/**
 * Works out a serial add, and sets its result. Returns the register's next parts, or undefined if the add is refused. A time to live
 * counts from now: an add that has waited for a proposer must not pass a limit as one that has expired.
 */
export function partsAfterAdd(
  before: CounterSums,
  operation: SerialOperation,
  turn: Pick<Turn, 'wallMs' | 'beginMs'>,
): CounterParts | undefined {
  const { amount, max, ttlMs, change, result } = operation;
  const { wallMs } = turn;
  const parts = addLiveParts(new Map(), before.parts, wallMs);
  // While the clocks differ, `beginMs` may lag by more than a short window.
  const expiresAtMs = ttlMs === 0 ? change.expiresAtMs : expiryOfSerialAdd(Math.max(turn.beginMs, wallMs), ttlMs);
  const counts = expiresAtMs === 0 || expiresAtMs > wallMs;
  const held = sumOfParts(parts);
  result.number = max === undefined ? held : usedOf(before, wallMs);
  result.waitMs = 0;
  if (max !== undefined && (!counts || result.number + amount > max)) {
    result.kind = !counts && wallMs - expiresAtMs > WINDOW_EDGE_MS ? 'window-passed' : 'unmet';
    if (counts) result.waitMs = waitMsUntil(before, max - amount, wallMs);
    else {
      result.number = max;
      result.waitMs = amount <= max ? 0 : undefined;
    }
    return undefined;
  }
  if (counts) addToPart(parts, expiresAtMs, amount);
  const sum = counts ? held + amount : held;
  if (parts.size - Number(parts.has(0)) > REGISTER_TIMES_MAX) result.kind = 'too-many-times';
  else if (!isInt64(sum) || !isInt64(parts.get(expiresAtMs) ?? 0n)) result.kind = 'overflow';
  else {
    result.number = max === undefined ? sum : usedOf({ parts, plainParts: before.plainParts }, wallMs);
    if (max !== undefined && ttlMs === 0) keepLastWindow(parts, before.parts, wallMs);
    return withLastDeletion(parts, before.parts);
  }
  return undefined;
}

/** The parts of a register that is cleared at this Lamport counter. */
export function partsAfterDeletion(counter: number): CounterParts {
  return new Map([[DELETED_AT_MS, BigInt(counter)]]);
}

export function withLastDeletion(parts: CounterParts, before: CounterParts): CounterParts {
  const counter = before.get(DELETED_AT_MS);
  return counter === undefined ? parts : parts.set(DELETED_AT_MS, counter);
}

/** The next proposer's clock may be behind. It must find the window that has just ended as full as it is. */
function keepLastWindow(parts: CounterParts, before: CounterParts, wallMs: number): void {
  let lastMs = wallMs - WINDOW_EDGE_MS;
  for (const expiresAtMs of before.keys()) if (expiresAtMs > lastMs && expiresAtMs <= wallMs) lastMs = expiresAtMs;
  const sum = before.get(lastMs);
  if (sum !== undefined) parts.set(lastMs, sum);
}

/** What counts against a maximum now. Hot path. */
export function usedOf(sums: CounterSums, wallMs: number): bigint {
  if (sums.plainParts.size !== 0) return usesOf(sums, wallMs).at(-1)?.used ?? 0n;
  let used = 0n;
  for (const [expiresAtMs, sum] of sums.parts) if (expiresAtMs === 0 || expiresAtMs > wallMs) used += sum;
  return used;
}

/**
 * What counts against a maximum until each expiry, the latest first: the serial adds, or the whole value if that is less. A plain
 * subtraction gives back only what expires no later than it does, so it frees nothing once that has expired by itself.
 */
function usesOf({ parts, plainParts }: CounterSums, wallMs: number): { untilMs: number; used: bigint }[] {
  const whole = addLiveParts(addLiveParts(new Map(), parts, wallMs), plainParts, wallMs);
  let [serial, value, most] = [0n, 0n, 0n];
  return [...whole.keys()]
    .sort((one, other) => (other || Number.MAX_VALUE) - (one || Number.MAX_VALUE))
    .map((untilMs) => {
      serial += parts.get(untilMs) ?? 0n;
      value += whole.get(untilMs) ?? 0n;
      if (value > most) most = value;
      return { untilMs, used: serial < most ? serial : most };
    });
}

/** How long it takes until no more than `most` is used; undefined if that never comes. */
function waitMsUntil(sums: CounterSums, most: bigint, wallMs: number): number | undefined {
  const uses = usesOf(sums, wallMs);
  for (let at = uses.length - 1; at >= 0 && uses[at].untilMs !== 0; at--)
    if ((uses[at - 1]?.used ?? 0n) <= most) return Math.ceil(uses[at].untilMs - wallMs);
  return undefined;
}
