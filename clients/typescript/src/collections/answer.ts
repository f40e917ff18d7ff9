import { COMMANDS_REPLY_FIXED_BYTES, decodeRespAt, type MemDbError, ProtocolError, STAMP_BYTES } from '@memdb/protocol';
import type { ReadBody } from '../request/prepared-request.js';
import { errorIn, type ReadReply } from './replies.js';

/**
 * The reply to a single command. An error reply travels as an answer, and is thrown only at the end. `SerialCall` needs `applied` of every answer: one
 * that wrote nothing does not count once a retry was sent.
 */
export type Answer<Result> = { readonly applied: boolean } & (
  | { readonly result: Result }
  | { readonly error: MemDbError }
);

/** `read` copies what it keeps, so the reply is read in place. */
export function answerReader<Result>(read: ReadReply<Result>): ReadBody<Answer<Result>> {
  return (bytes, view, start, end) => {
    const countAt = start + COMMANDS_REPLY_FIXED_BYTES;
    const replyAt = countAt + 8;
    if (replyAt > end || view.getUint32(countAt, true) !== 1 || view.getUint32(countAt + 4, true) !== end - replyAt)
      throw new ProtocolError('bad-request', start, 'one command has not got one reply');
    const applied = bytes[start + STAMP_BYTES] === 1;
    const reply = decodeRespAt(bytes, replyAt, end);
    const error = errorIn(reply);
    return error === undefined ? { applied, result: read(reply) } : { applied, error };
  };
}

/** Throws the error of an answer that has one. */
export function resultOf<Result>(answer: Answer<Result>): Result {
  if ('error' in answer) throw answer.error;
  return answer.result;
}
