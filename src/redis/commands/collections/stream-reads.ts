import { byteText, CollectionType } from '@memdb/protocol';
import { FORMAT_COLLECTIONS } from '../../../model/cluster-format.js';
import { isAtomicDatabase } from '../../../model/database-prefix.js';
import { type Arguments, numberOf, optionOf, syntaxError } from '../arguments.js';
import { type Command, commandsOf, NO_KEYS } from '../command.js';
import type { Door, Wait } from '../door.js';
import type { KeySpace } from '../key-space.js';
import { KeyConcurrencyLimiter } from '../key-window.js';
import { decodedReply, NULL_ARRAY, RedisError, type Reply, Resp3Reply } from '../reply.js';
import { ReplyList } from './reply-list.js';
import { parseStreamId, Stream, streamIdText } from './stream.js';

/** XREAD. One that waits, or names several keys outside an atomic database, reads each key with a `memdb.xread`. */

interface StreamRead {
  readonly key: string;
  /** The id after which entries are wanted; `$` stands for the stream's last. */
  readonly after: string;
  /** The most entries; 0 for any number. */
  readonly count: number;
}

/** The id for which `after` stands, and the entries. That is the same in RESP2 and RESP3. */
type Read<Id = string> = readonly [after: Id, entries: readonly Reply[]];

const UNBALANCED_ERROR = "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.";

function readStream(keys: KeySpace, read: StreamRead): Read {
  const stream = new Stream(keys.tree(read.key, CollectionType.stream));
  const after = read.after === '$' ? stream.lastId : parseStreamId(read.after, 0n);
  const from = stream.rankOf(after + 1n);
  const to = Math.min(stream.count, from + (read.count || stream.count));
  return [streamIdText(after), stream.list(from, to, new ReplyList('give a COUNT'))];
}

/** `timeoutMs` is 0 for ever, and undefined if the command does not wait. */
function parseRead(given: Arguments): {
  readonly reads: readonly StreamRead[];
  readonly timeoutMs: number | undefined;
} {
  let [count, at] = [0, 0];
  let timeoutMs: number | undefined;
  for (; optionOf(given[at] ?? syntaxError()) !== 'STREAMS'; at += 2) {
    const [option, value] = [optionOf(given[at]), given[at + 1] ?? syntaxError()];
    if (option === 'COUNT') count = Math.max(0, numberOf(value));
    else if (option === 'BLOCK') timeoutMs = numberOf(value, 'ERR timeout is not an integer or out of range');
    else syntaxError();
    if (timeoutMs !== undefined && timeoutMs < 0) throw new RedisError('ERR timeout is negative');
  }
  const words = given.slice(at + 1);
  if (words.length === 0) syntaxError();
  if (words.length % 2 !== 0) throw new RedisError(UNBALANCED_ERROR);
  const reads = words.slice(0, words.length / 2).map((key, index) => {
    const after = words[words.length / 2 + index];
    if (after !== '$') parseStreamId(after, 0n);
    return { key, after, count };
  });
  return { reads, timeoutMs };
}

function replyOf(reads: readonly StreamRead[], found: readonly Read<unknown>[]): Reply {
  const plain = found.flatMap(([, entries], at) => (entries.length === 0 ? [] : [[reads[at].key, entries]]));
  return plain.length === 0 ? NULL_ARRAY : new Resp3Reply({ type: 'map-of-pairs', plain });
}

async function readAll(reads: readonly StreamRead[], { database, selected }: Door): Promise<Read<Uint8Array>[]> {
  const groups = isAtomicDatabase(selected) ? [reads] : reads.map((read) => [read]);
  const wordsOf = ({ key, after, count }: StreamRead) => ['memdb.xread', key, after, `${Math.min(count, 2 ** 48)}`];
  const executed = await new KeyConcurrencyLimiter().map(groups, (group) =>
    database.execute(group[0].key, group.map(wordsOf), false),
  );
  return executed.flatMap(({ replies }) => replies.map((reply) => decodedReply(reply) as unknown as Read<Uint8Array>));
}

function waitOf(given: Arguments): Wait {
  let { reads, timeoutMs } = parseRead(given);
  const attempt: Wait['attempt'] = async (_keys, door) => {
    const found = await readAll(reads, door);
    const reply = replyOf(reads, found);
    reads = reads.map((read, at) => ({ ...read, after: byteText(found[at][0]) }));
    return reply === NULL_ARRAY ? undefined : { reply };
  };
  return { keys: reads.map(({ key }) => key), type: CollectionType.stream, timeoutMs, attempt };
}

const runRead: Command['run'] = (keys, given) => {
  const { reads } = parseRead(given);
  return replyOf(
    reads,
    reads.map((read) => readStream(keys, read)),
  );
};

export const STREAM_READ_COMMANDS: readonly Command[] = [
  commandsOf('stream', FORMAT_COLLECTIONS).read('xread', -4, runRead, {
    keys: NO_KEYS,
    flags: ['readonly', 'blocking', 'movablekeys'],
    usedKeys: (given) => ({ read: parseRead(given).reads.map(({ key }) => key) }),
    wait: waitOf,
  }),
  commandsOf('internal', FORMAT_COLLECTIONS).read('memdb.xread', 4, (keys, [key, after, count]) =>
    readStream(keys, { key, after, count: numberOf(count) }),
  ),
];
