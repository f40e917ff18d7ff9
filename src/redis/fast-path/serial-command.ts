import { EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import { type Change, Condition, Effect, Expiry, Returns } from '../../model/change.js';
import type { RespRequest } from '../endpoint/resp-reader.js';
import { argumentEquals, expiryUnitMsAt, NOT_PLAIN, positiveIntegerAt } from './plain-command.js';

/** How the result of a `change` operation is translated into the command's Redis reply. */
export const ReplyForm = { sum: 1, okIfApplied: 2, oneIfApplied: 3, value: 4 } as const;

/**
 * A command such as INCR or SETNX, whose common forms the fast path turns into one atomic update (`change`) by Paxos.
 * `commands/` has the full implementation.
 */
export interface SerialCommand {
  readonly name: string;
  /** How the update's result is translated into the Redis reply: a value of `ReplyForm`. */
  readonly form: number;
  /**
   * Fills in `change` from the request's arguments; false if they need the slow path. `nowMs` is whole Unix
   * milliseconds.
   */
  readonly fill: (change: Change, request: RespRequest, nowMs: number) => boolean;
}

const { sum, okIfApplied, oneIfApplied, value } = ReplyForm;

export const SERIAL_COMMANDS: readonly SerialCommand[] = [
  { name: 'set', form: okIfApplied, fill: fillConditionalSetChange },
  { name: 'incr', form: sum, fill: (change, { count }) => count === 2 && fillIncrementChange(change, 1, 1) },
  { name: 'decr', form: sum, fill: (change, { count }) => count === 2 && fillIncrementChange(change, 1, -1) },
  {
    name: 'expire',
    form: oneIfApplied,
    fill: (change, request, nowMs) => fillExpireChange(change, request, nowMs, 1000),
  },
  {
    name: 'pexpire',
    form: oneIfApplied,
    fill: (change, request, nowMs) => fillExpireChange(change, request, nowMs, 1),
  },
  {
    name: 'incrby',
    form: sum,
    fill: (change, request) => request.count === 3 && fillIncrementChange(change, positiveIntegerAt(request, 2), 1),
  },
  {
    name: 'decrby',
    form: sum,
    fill: (change, request) => request.count === 3 && fillIncrementChange(change, positiveIntegerAt(request, 2), -1),
  },
  {
    name: 'setnx',
    form: oneIfApplied,
    fill: (change, request) => request.count === 3 && fillPutChange(change, request, Condition.absent),
  },
  { name: 'getex', form: value, fill: fillGetexChange },
];

/**
 * Finds the fast-path definition of an atomic command, such as INCR, by the request's name, if there is one. Hot path.
 */
export function serialCommandOf(request: RespRequest): SerialCommand | undefined {
  for (let index = 0; index < SERIAL_COMMANDS.length; index++) {
    if (argumentEquals(request, 0, SERIAL_COMMANDS[index].name)) return SERIAL_COMMANDS[index];
  }
  return undefined;
}

function fillIncrementChange(change: Change, amount: number, sign: number): boolean {
  change.reset(Condition.none, Effect.add, Expiry.keep, Returns.after).amount = sign * amount;
  return amount !== NOT_PLAIN;
}

function fillPutChange(change: Change, { bytes, view, starts, lengths }: RespRequest, condition: number): boolean {
  change.reset(condition, Effect.put, Expiry.never, Returns.nothing).value.point(bytes, view, starts[2], lengths[2]);
  return true;
}

/** Fills in `change` for SET with NX or XX, and optionally EX or PX. Returns false for any other form of SET. */
function fillConditionalSetChange(change: Change, request: RespRequest, nowMs: number): boolean {
  const { count } = request;
  if (count !== 4 && count !== 6) return false;
  const conditionAt = count === 6 && expiryUnitMsAt(request, 3) !== NOT_PLAIN ? 5 : 3;
  const isNew = argumentEquals(request, conditionAt, 'nx');
  if (!isNew && !argumentEquals(request, conditionAt, 'xx')) return false;
  fillPutChange(change, request, isNew ? Condition.absent : Condition.present);
  const unitAt = conditionAt === 5 ? 3 : 4;
  return (
    count === 4 ||
    setChangeExpiry(change, nowMs, positiveIntegerAt(request, unitAt + 1), expiryUnitMsAt(request, unitAt))
  );
}

function fillExpireChange(change: Change, request: RespRequest, nowMs: number, unitMs: number): boolean {
  change.reset(Condition.present, Effect.keep, Expiry.at, Returns.nothing);
  return request.count === 3 && setChangeExpiry(change, nowMs, positiveIntegerAt(request, 2), unitMs);
}

function fillGetexChange(change: Change, request: RespRequest, nowMs: number): boolean {
  change.reset(Condition.present, Effect.keep, Expiry.at, Returns.before);
  return (
    request.count === 4 && setChangeExpiry(change, nowMs, positiveIntegerAt(request, 3), expiryUnitMsAt(request, 2))
  );
}

function setChangeExpiry(change: Change, nowMs: number, time: number, unitMs: number): boolean {
  change.expiry = Expiry.at;
  change.expiresAtMs = Math.min(nowMs + time * unitMs, EXPIRES_AT_MS_MAX);
  return time !== NOT_PLAIN && unitMs !== NOT_PLAIN;
}
