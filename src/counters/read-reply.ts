import type { CounterParts } from '@memdb/protocol';
import { BodyWriter, encodeCounterParts, Opcode, sumOfParts } from '@memdb/protocol';
import { isInt64 } from '../model/counter-register.js';
import type { Replies, ReplyTarget } from '../requests/replies.js';
import { COUNTER_OUT_OF_RANGE_ERROR } from './errors.js';

/** The body of the reply to a `counterGet` or `counterParts`; undefined if a sum is beyond 64 bits. */
export function encodeCounterRead(opcode: number, parts: CounterParts): Uint8Array | undefined {
  const sum = sumOfParts(parts);
  if (!isInt64(sum)) return undefined;
  if (opcode === Opcode.counterGet) return new BodyWriter().bigint(sum).finish();
  return [...parts.values()].every(isInt64) ? encodeCounterParts(parts) : undefined;
}

export function answerCounterRead(
  replies: Replies,
  target: ReplyTarget,
  opcode: number,
  correlation: number,
  parts: CounterParts,
): void {
  const body = encodeCounterRead(opcode, parts);
  if (body === undefined) replies.error(target, opcode, correlation, COUNTER_OUT_OF_RANGE_ERROR);
  else replies.body(target, opcode, 0, correlation, body);
}
