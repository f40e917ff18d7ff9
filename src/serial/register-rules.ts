import { addLiveParts, capabilitiesOf } from '@memdb/protocol';
import { BEGIN_DELETION, DELETION_MS_MAX, Mark } from '../model/counter-register.js';
import type { RegisterParts } from '../model/register-parts.js';
import type { CounterSums } from './counter-add.js';
import type { SerialOperation } from './operation.js';

// How a counter's register is read and deleted (docs/design/counters.md#deletions).

/** Applies a step of a deletion, which gets this Lamport counter. The first step returns the amount with which the last one names it. */
export function deleteFromRegister(
  { parts, plain }: CounterSums,
  amount: bigint,
  counter: number,
  wallMs: number,
): bigint {
  const isDeleting = parts.mark(Mark.deletingSince) !== 0;
  const begins = amount === BEGIN_DELETION;
  if (amount > 0n) {
    if (!isDeleting || parts.get(Mark.deletion) !== amount) return 0n;
    parts.delete(Mark.deletingSince);
    if (parts.get(0) === 0n) parts.delete(0);
  } else {
    if (begins) parts.set(Mark.deletingSince, BigInt(Math.floor(wallMs)));
    parts.clear();
  }
  if (begins || parts.mark(Mark.deletingSince) === 0) parts.set(Mark.deletion, BigInt(counter));
  plain.clear();
  return begins ? BigInt(counter) : 0n;
}

/** Sets the result of a `sum`. Its `amount` is the Lamport counter from before it read the entries. */
export function sumRegister(
  parts: RegisterParts,
  { parts: entries, amount, result }: SerialOperation,
  wallMs: number,
): void {
  const counted = new Map(parts.mark(Mark.deletingSince) === 0 ? entries : undefined);
  if (counted.size !== 0 && parts.mark(Mark.deletion) > amount) result.kind = 'entries-outdated';
  else result.parts = addLiveParts(counted, parts.toMap(), parts.timeAt(wallMs));
}

/** Whether the register hides entries for a deletion that another node must finish. */
export function hasStalledDeletion(parts: RegisterParts, wallMs: number): boolean {
  const sinceMs = parts.mark(Mark.deletingSince);
  return sinceMs !== 0 && Math.abs(wallMs - sinceMs) > DELETION_MS_MAX;
}

export function sumNeedsRound(parts: RegisterParts, wallMs: number, format: number): boolean {
  return (
    capabilitiesOf(format).registerMarks && (parts.unmarkedExpiryAt(wallMs) !== 0 || hasStalledDeletion(parts, wallMs))
  );
}
