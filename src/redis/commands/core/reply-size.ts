import { VALUE_BYTES_HARD_MAX } from '@memdb/protocol';
import type { CallFacts } from '../../../collections/executor.js';
import { REPLY_BYTES_MAX } from '../../../model/limits.js';
import { EncodedReply, RedisError, type Reply, Resp3Reply } from './reply.js';

/** What a member takes in a map or list beside its bytes. */
const HELD_MEMBER_BYTES = 128;
/** A command may hold so many times the longest reply while it sorts or combines. */
const HELD_REPLIES_MAX = 3;

/** The limits of the command that is running in this thread. Commands run synchronously, and each sets them as it begins. */
export const runningLimits: { replyBytes: number; affordableBytes: number } = {
  replyBytes: REPLY_BYTES_MAX,
  affordableBytes: REPLY_BYTES_MAX,
};

/** Hot path. */
export function setRunningLimits({
  replyBytesMax = REPLY_BYTES_MAX,
  isOneFrame,
}: Pick<CallFacts, 'replyBytesMax' | 'isOneFrame'>): void {
  runningLimits.affordableBytes = replyBytesMax;
  runningLimits.replyBytes = isOneFrame === true ? VALUE_BYTES_HARD_MAX : replyBytesMax;
}

/** Throws RedisError if the running command cannot hold so many members with so many bytes. Hot path. */
export function checkHeld(members: number, bytes: number): void {
  const bytesMax = HELD_REPLIES_MAX * runningLimits.affordableBytes;
  if (members * HELD_MEMBER_BYTES + bytes > bytesMax)
    throw new RedisError(
      `ERR this command would hold over ${bytesMax / 2 ** 20} MiB in memory, and nothing was changed; read the elements in parts, or raise storage.max_memory`,
    );
}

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
