import { EncodedReply, type Reply, Resp3Reply } from './reply.js';

/**
 * Limit for the unsent replies of one connection. It is high because a reply's size is unknown when its command starts.
 */
export const REPLY_BYTES_MAX: number = 512 * 1024 * 1024;

/** The approximate size of the values in a reply. */
export function replyValueBytes(reply: Reply): number {
  if (typeof reply === 'string' || reply instanceof Uint8Array) return reply.length;
  if (reply instanceof EncodedReply) return reply.bytes.length;
  if (reply instanceof Resp3Reply) return replyValueBytes(reply.value.plain);
  if (!Array.isArray(reply) && !(reply instanceof Map)) return 0;
  let sum = 0;
  for (const item of reply.values()) sum += replyValueBytes(item);
  return sum;
}
