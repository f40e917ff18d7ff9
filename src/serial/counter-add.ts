import { addLiveParts, addToPart, type CounterParts, Opcode, sumOfParts } from '@memdb/protocol';
import { expiryOfSerialAdd } from '../counters/lifetime.js';
import { isInt64, REGISTER_TIMES_MAX } from '../model/counter-register.js';
import type { Turn } from '../ports/turn.js';
import type { SerialOperation } from './operation.js';

/**
 * Works out a serial add, or the deletion of a register, and sets its result. Returns the register's next parts, or undefined if the add
 * is refused. A time to live counts from now: an add that has waited for a proposer must not pass a limit as one that has expired.
 */
export function partsAfterAdd(
  before: CounterParts,
  { opcode, amount, max, ttlMs, change, result }: SerialOperation,
  turn: Pick<Turn, 'wallMs' | 'beginMs'>,
): CounterParts | undefined {
  const { wallMs } = turn;
  const parts: CounterParts = opcode === Opcode.counterDelete ? new Map() : addLiveParts(new Map(), before, wallMs);
  result.number = sumOfParts(parts);
  result.waitMs = 0;
  if (max !== undefined && result.number + amount > max) {
    result.kind = 'unmet';
    result.waitMs = waitMsUntilFreed(parts, result.number + amount - max, wallMs);
    return undefined;
  }
  // While the clocks differ, `beginMs` may lag by more than a short window.
  const expiresAtMs = ttlMs === 0 ? change.expiresAtMs : expiryOfSerialAdd(Math.max(turn.beginMs, wallMs), ttlMs);
  const counts = opcode !== Opcode.counterDelete && (expiresAtMs === 0 || expiresAtMs > wallMs);
  if (counts) addToPart(parts, expiresAtMs, amount);
  const sum = counts ? result.number + amount : result.number;
  if (parts.size - Number(parts.has(0)) > REGISTER_TIMES_MAX) result.kind = 'too-many-times';
  else if (!isInt64(sum) || !isInt64(parts.get(expiresAtMs) ?? 0n)) result.kind = 'overflow';
  else {
    result.number = sum;
    return parts;
  }
  return undefined;
}

/** How long it takes until parts of so much have expired; undefined if they never do. */
function waitMsUntilFreed(parts: CounterParts, amount: bigint, wallMs: number): number | undefined {
  let freed = 0n;
  for (const [expiresAtMs, sum] of [...parts].sort(([one], [other]) => one - other)) {
    if (expiresAtMs !== 0) freed += sum;
    if (freed >= amount) return Math.ceil(expiresAtMs - wallMs);
  }
  return undefined;
}
