import { addLiveParts, CounterEntryList, type CounterParts } from '@memdb/protocol';
import { expiryOfSerialAdd } from '../counters/lifetime.js';
import { partsOfEntries } from '../counters/sum.js';
import { DELETED_AT_MS, isInt64 } from '../model/counter-register.js';
import type { RegisterParts } from '../model/register-parts.js';
import type { Span } from '../model/span.js';
import type { Turn } from '../ports/turn.js';
import type { CounterEntries } from '../storage/index/counter-entries.js';
import type { SerialOperation } from './operation.js';

/** A fixed window that has ended longer ago is a mistake of the caller. No clock that works is so far behind, and no call so slow. */
const WINDOW_EDGE_MS = 60_000;

const SCRATCH_ENTRIES = new CounterEntryList();

/** A counter as its proposer knows it. */
export interface CounterSums {
  readonly parts: RegisterParts;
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
  register: RegisterParts,
  wallMs: number,
): CounterParts {
  SCRATCH_ENTRIES.clear();
  entries.collectEntries(hash, key.view, key.start, key.length, SCRATCH_ENTRIES);
  return partsOfEntries(SCRATCH_ENTRIES, wallMs, Number(register.get(DELETED_AT_MS) ?? 0n));
}

type Clocks = Pick<Turn, 'wallMs' | 'beginMs'>;

/** Whether the register takes a serial add. If not, the result says why. Its number is that before the add. Hot path. */
export function admitsAdd(sums: CounterSums, operation: SerialOperation, turn: Clocks): boolean {
  const { amount, max, result } = operation;
  const { parts } = sums;
  const { wallMs } = turn;
  const expiresAtMs = expiryOf(operation, turn);
  const counts = expiresAtMs === 0 || expiresAtMs > wallMs;
  const held = parts.sumAt(wallMs);
  result.number = heedsPlainAdds(sums, operation) ? usedOf(sums, wallMs) : held;
  result.waitMs = 0;
  if (max !== undefined && (!counts || result.number + amount > max)) {
    result.kind = !counts && wallMs - expiresAtMs > WINDOW_EDGE_MS ? 'window-passed' : 'unmet';
    if (counts) result.waitMs = waitMsUntil(sums, max - amount, wallMs);
    else {
      result.number = max;
      result.waitMs = amount <= max ? 0 : undefined;
    }
  } else if (!parts.hasRoomFor(expiresAtMs, wallMs)) result.kind = 'too-many-times';
  else if (!isInt64(counts ? held + amount : held) || (counts && !isInt64((parts.get(expiresAtMs) ?? 0n) + amount)))
    result.kind = 'overflow';
  else return true;
  return false;
}

/** Makes a serial add, unless it is refused, and sets its result. Hot path. */
export function addToRegister(sums: CounterSums, operation: SerialOperation, turn: Clocks): boolean {
  if (!admitsAdd(sums, operation, turn)) return false;
  const { amount, max, ttlMs, result } = operation;
  const { parts } = sums;
  const { wallMs } = turn;
  const expiresAtMs = expiryOf(operation, turn);
  // The next proposer's clock may be behind. It must find the fixed window that has just ended as full as it is.
  const lastWindowMs = max !== undefined && ttlMs === 0 ? parts.lastUpTo(wallMs) : 0;
  parts.dropExpired(wallMs, wallMs - lastWindowMs <= WINDOW_EDGE_MS ? lastWindowMs : 0);
  if (expiresAtMs !== 0 && expiresAtMs <= wallMs) return true;
  parts.set(expiresAtMs, (parts.get(expiresAtMs) ?? 0n) + amount);
  result.number = heedsPlainAdds(sums, operation) ? usedOf(sums, wallMs) : result.number + amount;
  return true;
}

/** A time to live counts from now: an add that has waited for a proposer must not pass a limit as one that has expired. */
function expiryOf({ ttlMs, change }: SerialOperation, { wallMs, beginMs }: Clocks): number {
  // While the clocks differ, `beginMs` may lag by more than a short window.
  return ttlMs === 0 ? change.expiresAtMs : expiryOfSerialAdd(Math.max(beginMs, wallMs), ttlMs);
}

/** Clears the register at this Lamport counter. */
export function deleteFromRegister({ parts, plainParts }: CounterSums, counter: number): void {
  parts.clear();
  parts.set(DELETED_AT_MS, BigInt(counter));
  plainParts.clear();
}

function heedsPlainAdds(sums: CounterSums, { max }: SerialOperation): boolean {
  return max !== undefined && sums.plainParts.size !== 0;
}

/** What counts against a maximum now. */
function usedOf(sums: CounterSums, wallMs: number): bigint {
  return usesOf(sums, wallMs).at(-1)?.used ?? 0n;
}

/**
 * What counts against a maximum until each expiry, the latest first: the serial adds, or the whole value if that is less. A plain
 * subtraction gives back only what expires no later than it does, so it frees nothing once that has expired by itself.
 */
function usesOf(sums: CounterSums, wallMs: number): { untilMs: number; used: bigint }[] {
  const parts = sums.parts.toMap();
  const whole = addLiveParts(addLiveParts(new Map(), parts, wallMs), sums.plainParts, wallMs);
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
