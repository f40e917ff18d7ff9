import { byteText, CollectionType, type CommandWords, textBytes } from '@memdb/protocol';
import { isAtomicDatabase } from '../../../model/database-prefix.js';
import { type Arguments, optionOf, syntaxError } from '../arguments.js';
import { type CommandContext, type KeyCommand, keyCommand, type ServerContext } from '../command.js';
import { KeyConcurrencyLimiter } from '../key-window.js';
import type { KeyPlan } from '../plan.js';
import { decodedReply, firstReply, NULL_ARRAY, RedisError, type Reply, Resp3Reply } from '../reply.js';
import { planOnTree } from './collection-command.js';
import { ReplyList } from './reply-list.js';
import { parseStreamId, Stream, streamIdText } from './stream.js';
import { numberOf } from './words.js';

/** XREAD. It reads each key with a `memdb.xread`, and waits like a blocking pop. */

interface StreamRead {
  readonly key: Uint8Array;
  /** The id after which entries are wanted; `$` stands for the stream's last. */
  readonly after: string;
  /** The most entries; 0 for any number. */
  readonly count: number;
}

const READ_STREAM = textBytes('memdb.xread');
const UNBALANCED_ERROR = "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.";

function wordsOfRead({ key, after, count }: StreamRead): CommandWords {
  return [READ_STREAM, key, textBytes(after), textBytes(`${Math.min(count, 2 ** 48)}`)];
}

/** Replies with the id for which `after` stands, and the entries. That is the same in RESP2 and RESP3. */
function planRead(read: StreamRead, context: CommandContext): KeyPlan {
  const plan = planOnTree(context, wordsOfRead(read), false, CollectionType.stream, (tree) => {
    const stream = new Stream(tree);
    const after = read.after === '$' ? stream.lastId : parseStreamId(read.after, 0n);
    const from = stream.rankOf(after + 1n);
    const to = Math.min(stream.count, from + (read.count || stream.count));
    return [textBytes(streamIdText(after)), stream.list(from, to, new ReplyList('give a COUNT'))];
  });
  return { key: read.key, plan };
}

/** `memdb.xread key after count`. */
export const READ_STREAM_COMMAND: KeyCommand = keyCommand(
  'memdb.xread',
  4,
  false,
  [1, 1, 1],
  ([key, after, count], context) => ({
    plans: [planRead({ key, after: byteText(after), count: numberOf(byteText(count)) }, context)],
    join: firstReply,
  }),
);

/** `timeoutMs` is 0 for ever, and undefined if the command does not wait. */
function parseRead(given: Arguments): {
  readonly reads: readonly StreamRead[];
  readonly timeoutMs: number | undefined;
} {
  let [count, at] = [0, 0];
  let timeoutMs: number | undefined;
  for (; optionOf(given[at] ?? syntaxError()) !== 'STREAMS'; at += 2) {
    const [option, value] = [optionOf(given[at]), byteText(given[at + 1] ?? syntaxError())];
    if (option === 'COUNT') count = Math.max(0, numberOf(value));
    else if (option === 'BLOCK') timeoutMs = numberOf(value, 'ERR timeout is not an integer or out of range');
    else syntaxError();
    if (timeoutMs !== undefined && timeoutMs < 0) throw new RedisError('ERR timeout is negative');
  }
  const words = given.slice(at + 1);
  if (words.length === 0) syntaxError();
  if (words.length % 2 !== 0) throw new RedisError(UNBALANCED_ERROR);
  const reads = words.slice(0, words.length / 2).map((key, index) => {
    const after = byteText(words[words.length / 2 + index]);
    if (after !== '$') parseStreamId(after, 0n);
    return { key, after, count };
  });
  return { reads, timeoutMs };
}

type Found = readonly [after: Uint8Array, entries: readonly Reply[]];

function replyOf(reads: readonly StreamRead[], found: readonly Found[]): Reply {
  const plain = found.flatMap(([, entries], at) => (entries.length === 0 ? [] : [[reads[at].key, entries]]));
  return plain.length === 0 ? NULL_ARRAY : new Resp3Reply({ type: 'map-of-pairs', plain });
}

async function readAll(reads: readonly StreamRead[], { database, selected }: ServerContext): Promise<Found[]> {
  const groups = isAtomicDatabase(selected) ? [reads] : reads.map((read) => [read]);
  const replies = await new KeyConcurrencyLimiter().map(groups, (group) =>
    database.execute(group[0].key, group.map(wordsOfRead), false),
  );
  return replies.flat().map((reply) => decodedReply(reply) as unknown as Found);
}

async function readOrWait(given: Arguments, context: ServerContext): Promise<Reply> {
  let { reads, timeoutMs } = parseRead(given);
  const keys = reads.map(({ key }) => key);
  const waiter = timeoutMs === undefined ? undefined : context.block(keys, CollectionType.stream, timeoutMs);
  try {
    do {
      // All keys are read each time. This only marks the wake-ups as seen.
      Array.from(waiter?.keysToTry() ?? []);
      const found = await readAll(reads, context);
      const reply = replyOf(reads, found);
      if (reply !== NULL_ARRAY) return reply;
      reads = reads.map((read, at) => ({ ...read, after: byteText(found[at][0]) }));
    } while (await waiter?.woken());
    return NULL_ARRAY;
  } finally {
    waiter?.end();
  }
}

/** In a transaction or script it never waits. */
export const XREAD_COMMAND: KeyCommand = {
  ...keyCommand('xread', -4, false, [0, 0, 0], (given, context) => {
    const { reads } = parseRead(given);
    const join = (replies: readonly Reply[]): Reply => replyOf(reads, replies.map(decodedReply) as unknown as Found[]);
    return { plans: reads.map((read) => planRead(read, context)), join };
  }),
  flags: ['readonly', 'blocking', 'movablekeys'],
  runAlone: readOrWait,
  usedKeys: (given) => ({ read: parseRead(given).reads.map(({ key }) => key) }),
};
