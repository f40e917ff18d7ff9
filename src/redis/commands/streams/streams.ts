import { CollectionType } from '@memdb/protocol';
import { commandsOn, type RunOnTree } from '../collections/collection-command.js';
import { ReplyList } from '../collections/reply-list.js';
import { storedCountOf } from '../collections/words.js';
import type { Words } from '../core/arguments.js';
import { numberOf, syntaxError, wrongArity } from '../core/arguments.js';
import { type Command, described } from '../core/command.js';
import { NULL_ARRAY, OK, RedisError } from '../core/reply.js';
import { Stream } from './stream.js';
import {
  type IdKey,
  idText,
  justAfter,
  keyAtTime,
  keyOfId,
  LAST_KEY,
  nextKey,
  parseIdKey,
  parseRangeEnd,
  parseStreamId,
  SEQUENCE_MAX,
  ZERO_KEY,
} from './stream-ids.js';

const { read, write } = commandsOn('stream', CollectionType.stream);

const ID_TOO_SMALL_ERROR = 'ERR The ID specified in XADD is equal or smaller than the target stream top item';

interface TrimOptions {
  /** Returns how many of the oldest entries must go; undefined without MAXLEN or MINID. */
  readonly excess: ((stream: Stream) => number) | undefined;
  /** The most entries to remove; 0 for any number. */
  readonly limit: number;
  readonly mayCreate: boolean;
  /** The index of the first word that is no option. */
  readonly end: number;
}

/** Parses the options of XTRIM, or of XADD up to its id. `~` trims exactly too, which here costs no more. */
function parseTrimOptions(words: Words, isAdd: boolean): TrimOptions {
  let excess: TrimOptions['excess'];
  let limit: number | undefined;
  let [mayCreate, isApproximate, at] = [true, false, 0];
  for (; at < words.length && !(isAdd && words[at] === '*'); at++) {
    const option = words[at].toUpperCase();
    const left = words.length - 1 - at;
    if ((option === 'MAXLEN' || option === 'MINID') && left > 0) {
      if (excess !== undefined)
        throw new RedisError('ERR syntax error, MAXLEN and MINID options at the same time are not compatible');
      if (left > 1 && (words[at + 1] === '~' || words[at + 1] === '=')) isApproximate = words[++at] === '~';
      excess = option === 'MAXLEN' ? parseMaxLength(words[++at]) : parseMinId(words[++at]);
    } else if (option === 'LIMIT' && left > 0) {
      limit = numberOf(words[++at]);
      if (limit < 0) throw new RedisError('ERR The LIMIT argument must be >= 0.');
    } else if (!isAdd) syntaxError();
    else if (option === 'NOMKSTREAM') mayCreate = false;
    else break;
  }
  // Redis reports a bad id before a bad combination of options.
  if (at < words.length) parseNewId(words[at]);
  if (limit && excess === undefined)
    throw new RedisError('ERR syntax error, LIMIT cannot be used without specifying a trimming strategy');
  if (!isAdd && excess === undefined)
    throw new RedisError('ERR syntax error, XTRIM must be called with a trimming strategy');
  if (limit !== undefined && !isApproximate)
    throw new RedisError('ERR syntax error, LIMIT cannot be used without the special ~ option');
  return { excess, limit: limit ?? 0, mayCreate, end: at };
}

function parseMaxLength(word: string): (stream: Stream) => number {
  const length = numberOf(word);
  if (length < 0) throw new RedisError('ERR The MAXLEN argument must be >= 0.');
  return ({ count }) => count - length;
}

function parseMinId(word: string): (stream: Stream) => number {
  const id = parseIdKey(word);
  return (stream) => stream.rankOf(id);
}

function trim(stream: Stream, { excess, limit }: TrimOptions): number {
  return excess === undefined ? 0 : stream.cut(0, Math.min(excess(stream), limit || stream.count));
}

/** Parses XADD's id into a function that returns the new entry's. */
function parseNewId(word: string): (nowMs: number, last: IdKey) => IdKey {
  if (word === '*') return keyAtTime;
  if (/^\d+-\*$/.test(word)) {
    const id = parseStreamId(word.slice(0, -2), 0n);
    const [first, end] = [keyOfId(id), keyOfId(id + SEQUENCE_MAX)];
    return (_nowMs, last) => (last >= first && last < end ? nextKey(last) : first);
  }
  const key = parseIdKey(word);
  return () => key;
}

function parseAdd(words: Words): RunOnTree {
  const options = parseTrimOptions(words, true);
  const word = words[options.end] ?? '*';
  const fields = words.slice(options.end + 1);
  const idAfter = parseNewId(word);
  if (fields.length === 0 || fields.length % 2 !== 0) throw wrongArity('xadd');
  if (word !== '*' && /^0+(?:-0+)?$/.test(word))
    throw new RedisError('ERR The ID specified in XADD must be greater than 0-0');
  return (tree, keys, name) => {
    const stream = new Stream(tree);
    if (!stream.exists && !options.mayCreate) return null;
    const last = stream.lastId;
    if (last === LAST_KEY)
      throw new RedisError('ERR The stream has exhausted the last possible ID, unable to add more items');
    const key = idAfter(keys.nowMs, last);
    if (key <= last) throw new RedisError(ID_TOO_SMALL_ERROR);
    stream.add(key, fields);
    keys.notify('xadd', name);
    if (trim(stream, options) !== 0) keys.notify('xtrim', name);
    return idText(key);
  };
}

function parseRange(start: string, end: string, options: Words, isReversed: boolean): RunOnTree {
  const [first, last] = [parseRangeEnd(start, 1n), parseRangeEnd(end, -1n)];
  let count = Number.POSITIVE_INFINITY;
  for (let at = 0; at < options.length; at += 2)
    count = Math.max(
      0,
      numberOf((options[at].toUpperCase() === 'COUNT' ? options[at + 1] : undefined) ?? syntaxError()),
    );
  return (tree) => {
    const stream = new Stream(tree);
    if (count === 0) return stream.exists ? NULL_ARRAY : [];
    const [from, to] = [stream.rankOf(first), stream.rankOf(justAfter(last))];
    const size = new ReplyList('give a COUNT');
    return isReversed
      ? stream.list(Math.max(from, to - count), to, size, true)
      : stream.list(from, Math.min(to, from + count), size);
  };
}

function refuseSetId(subject: string, bound: string): never {
  throw new RedisError(`ERR The ${subject} specified in XSETID is smaller than ${bound}`);
}

function parseSetId([word, ...options]: Words): RunOnTree {
  const id = parseIdKey(word);
  let added: number | undefined;
  let maxDeleted = ZERO_KEY;
  for (let at = 0; at < options.length; at += 2) {
    const [option, value] = [options[at].toUpperCase(), options[at + 1] ?? syntaxError()];
    if (option === 'ENTRIESADDED') added = storedCountOf(value);
    else maxDeleted = option === 'MAXDELETEDID' ? parseIdKey(value) : syntaxError();
    if (added !== undefined && added < 0) throw new RedisError('ERR entries_added must be positive');
    if (id < maxDeleted) refuseSetId('ID', 'the provided max_deleted_entry_id');
  }
  return (tree, keys, name) => {
    const stream = new Stream(tree);
    if (!stream.exists) throw new RedisError('ERR no such key');
    if (id < stream.header.maxDeleted) refuseSetId('ID', 'current max_deleted_entry_id');
    if (stream.rankOf(justAfter(id)) !== stream.count) refuseSetId('ID', 'the target stream top item');
    const removed = (added ?? stream.added) - stream.count;
    if (removed < 0) refuseSetId('entries_added', 'the target stream length');
    stream.setHeader({ floor: id, removed, ...(maxDeleted !== ZERO_KEY && { maxDeleted }) });
    keys.notify('xsetid', name);
    return OK;
  };
}

const USAGE = `
xadd; key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT count]] *|id (field value) ...; Puts an entry at the end of a stream.
xtrim; key MAXLEN|MINID [=|~] threshold [LIMIT count]; Deletes the oldest entries.
xdel; key id ...; Deletes entries.
xsetid; key id [ENTRIESADDED count] [MAXDELETEDID id]; Says after which id a stream goes on.
xlen; key; Counts the entries.
xrange; key start end [COUNT count]; Reads entries, the oldest first.
xrevrange; key end start [COUNT count]; Reads entries, the newest first.
`;

export const STREAM_COMMANDS: readonly Command[] = described(USAGE, [
  write('xadd', -5, parseAdd),
  write('xtrim', -4, (words) => {
    const options = parseTrimOptions(words, false);
    return (tree) => trim(new Stream(tree), options);
  }),
  write('xdel', -3, (words) => (tree) => {
    const stream = new Stream(tree);
    const ids = stream.exists ? words.map(parseIdKey) : [];
    return ids.reduce((sum, id) => sum + stream.cut(stream.rankOf(id), stream.rankOf(justAfter(id)), id), 0);
  }),
  write('xsetid', -3, parseSetId),
  read('xlen', 2, () => (tree) => new Stream(tree).count),
  read('xrange', -4, ([start, end, ...options]) => parseRange(start, end, options, false)),
  read('xrevrange', -4, ([end, start, ...options]) => parseRange(start, end, options, true)),
]);
