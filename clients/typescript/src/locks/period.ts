import { Buffer } from 'node:buffer';
import { CLAIM_SUFFIX, lockTag } from '@memdb/protocol';
import { checkedKeyBytes } from '../calls/arguments.js';
import type { Calls } from '../calls/calls.js';
import { millisecondsInRange } from '../calls/settings.js';
import type { Duration, Key, OperationOptions } from '../options.js';
import type { ClientPorts } from '../ports.js';
import { editLine } from './edit-line.js';
import { type Edit, noLockError, randomId, type Ticket } from './tickets.js';

const [PERIOD_MS_MIN, PERIOD_MS_MAX] = [1000, 366 * 86_400_000];
/** The share of a period by which a claim may come early. */
const EARLY_SHARE: number = 1 / 4;
/** Two claims in a row this near to a border between periods move the periods by as much, so that no schedule stays there. */
const BORDER_SHARE: number = 1 / 8;
const KEY_SUFFIX = Buffer.from(CLAIM_SUFFIX);

/** Claims the present period of a job (docs/design/transactions-and-locks.md#periods). Returns false if it was claimed before. */
export async function claimPeriod(
  calls: Calls,
  { clock, random }: ClientPorts,
  name: Key,
  period: number | Duration,
  options: OperationOptions,
): Promise<boolean> {
  const periodMs = millisecondsInRange('periodMs', period ?? 0, 0, PERIOD_MS_MIN, PERIOD_MS_MAX);
  const key = checkedKeyBytes(calls.prefix.stored(Buffer.concat([checkedKeyBytes(name), KEY_SUFFIX])));
  const nowMs = Math.floor(clock.wallMs?.() ?? clock.monotonicMs());
  const holder = randomId(random, 3);
  const claim = async (beginMs: number, ...before: Edit[]): Promise<Ticket> => {
    const nonce = randomId(random, 2);
    const ticket = { holder, nonce, leaseMs: 2 * periodMs, value: `${beginMs}`, tag: lockTag(key), at: nowMs };
    const { tickets } = await editLine(calls, key, [...before, { verb: 'take', ticket }], options);
    // The repeat of a claim may find that it has lapsed.
    return tickets[0] ?? ticket;
  };
  const last = await claim(nowMs);
  if (last.holder === holder) return true;
  if (!/^\d+$/.test(`${last.value}`)) throw noLockError(key);
  const beginMs = nextBeginMs(Number(last.value), last.at ?? 0, nowMs, periodMs);
  return beginMs !== undefined && (await claim(beginMs, { verb: 'evict', ticket: last })).holder === holder;
}

/** When the period of a claim at `nowMs` begins; undefined if the last claim forbids it. */
function nextBeginMs(lastBeginMs: number, lastAtMs: number, nowMs: number, periodMs: number): number | undefined {
  const earlyMs = EARLY_SHARE * periodMs;
  const periods = Math.floor((nowMs + earlyMs - lastBeginMs) / periodMs);
  // Two machines that start together may be on both sides of a border.
  if (periods < 1 || nowMs < lastAtMs + earlyMs) return undefined;
  const beginMs = lastBeginMs + periods * periodMs;
  const borderMs = BORDER_SHARE * periodMs;
  const isVeryLate = (lateMs: number): boolean => lateMs > periodMs - earlyMs - borderMs;
  const wasAtBorder = isVeryLate(lastAtMs - lastBeginMs) || lastAtMs - lastBeginMs < borderMs - earlyMs;
  return wasAtBorder && isVeryLate(nowMs - beginMs) ? beginMs + Math.floor(borderMs) : beginMs;
}
