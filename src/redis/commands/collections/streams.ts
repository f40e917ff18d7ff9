import { CollectionType } from '@memdb/protocol';
import type { Words } from '../arguments.js';
import { numberOf, syntaxError, wrongArity } from '../arguments.js';
import { type Command, command } from '../command.js';
import { NULL_ARRAY, OK, RedisError } from '../reply.js';
import { commandsOn, type RunOnTree } from './collection-command.js';
import { bulk, ReplyList } from './reply-list.js';
import { ID_MAX, parseStreamId, SEQUENCE_MAX, Stream, type StreamId, streamIdText } from './stream.js';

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
  for (; at < words.length; at++) {
    const option = words[at].toUpperCase();
    const left = words.length - 1 - at;
    if ((option === 'MAXLEN' || option === 'MINID') && left > 0) {
      if (excess !== undefined)
        throw new RedisError('ERR syntax error, MAXLEN and MINID options at the same time are not compatible');
      if (left > 1 && ['~', '='].includes(words[at + 1])) isApproximate = words[++at] === '~';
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
  const id = parseStreamId(word, 0n);
  return (stream) => stream.rankOf(id);
}

function trim(stream: Stream, { excess, limit }: TrimOptions): number {
  return excess === undefined ? 0 : stream.cut(0, Math.min(excess(stream), limit || stream.count));
}

/** Parses XADD's id into a function that returns the new entry's. */
function parseNewId(word: string): (last: StreamId, nowMs: number) => StreamId {
  const atLeast = (id: StreamId, last: StreamId): StreamId => (id > last ? id : last + 1n);
  if (word === '*') return (last, nowMs) => atLeast(BigInt(Math.floor(nowMs)) << 64n, last);
  if (/^\d+-\*$/.test(word)) {
    const first = parseStreamId(word.slice(0, -2), 0n);
    return (last) => (last < first + SEQUENCE_MAX ? atLeast(first, last) : first);
  }
  const id = parseStreamId(word, 0n);
  return () => id;
}

function parseAdd(words: Words): RunOnTree {
  const options = parseTrimOptions(words, true);
  const [word = '*', ...fields] = words.slice(options.end);
  const idAfter = parseNewId(word);
  if (fields.length === 0 || fields.length % 2 !== 0) throw wrongArity('xadd');
  if (/^0+(?:-0+)?$/.test(word)) throw new RedisError('ERR The ID specified in XADD must be greater than 0-0');
  return (tree, { nowMs }) => {
    const stream = new Stream(tree);
    if (!stream.exists && !options.mayCreate) return null;
    const last = stream.lastId;
    if (last === ID_MAX)
      throw new RedisError('ERR The stream has exhausted the last possible ID, unable to add more items');
    const id = idAfter(last, nowMs);
    if (id <= last) throw new RedisError(ID_TOO_SMALL_ERROR);
    stream.add(id, fields);
    trim(stream, options);
    return bulk(streamIdText(id));
  };
}

/** Parses an end of XRANGE's range. `step` is 1 for the lower end, and -1 for the upper. */
function parseRangeEnd(word: string, step: bigint): StreamId {
  if (word === '-' || word === '+') return word === '-' ? 0n : ID_MAX;
  const isExclusive = word.length > 1 && word.startsWith('(');
  const id =
    parseStreamId(word.slice(Number(isExclusive)), step === 1n ? 0n : SEQUENCE_MAX) + (isExclusive ? step : 0n);
  if (id < 0n || id > ID_MAX) throw new RedisError(`ERR invalid ${step === 1n ? 'start' : 'end'} ID for the interval`);
  return id;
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
    const [from, to] = [stream.rankOf(first), stream.rankOf(last + 1n)];
    const size = new ReplyList('give a COUNT');
    return isReversed
      ? stream.list(Math.max(from, to - count), to, size, true)
      : stream.list(from, Math.min(to, from + count), size);
  };
}

/** The options of XSETID concern consumer groups, so they are checked and have no effect. */
function parseSetId([word, ...options]: Words): RunOnTree {
  const id = parseStreamId(word, 0n);
  for (let at = 0; at < options.length; at += 2) {
    const [option, value] = [options[at].toUpperCase(), options[at + 1] ?? syntaxError()];
    if (option === 'ENTRIESADDED') numberOf(value);
    else if (option === 'MAXDELETEDID') parseStreamId(value, 0n);
    else syntaxError();
  }
  return (tree) => {
    const stream = new Stream(tree);
    if (!stream.exists) throw new RedisError('ERR no such key');
    if (stream.rankOf(id + 1n) !== stream.count)
      throw new RedisError('ERR The ID specified in XSETID is smaller than the target stream top item');
    stream.setLastId(id);
    return OK;
  };
}

const CONSUMER_GROUP_COMMANDS = ['xgroup', 'xreadgroup', 'xack', 'xclaim', 'xautoclaim', 'xpending'].map((name) =>
  command({
    name,
    arity: -1,
    flags: ['fast'],
    group: 'stream',
    run: () => {
      throw new RedisError(`ERR MemDB's streams have no consumer groups, so it lacks ${name.toUpperCase()}; use XREAD`);
    },
  }),
);

export const STREAM_COMMANDS: readonly Command[] = [
  write('xadd', -5, parseAdd),
  write('xtrim', -4, (words) => {
    const options = parseTrimOptions(words, false);
    return (tree) => trim(new Stream(tree), options);
  }),
  write('xdel', -3, (words) => (tree) => {
    const stream = new Stream(tree);
    const ids = stream.exists ? words.map((word) => parseStreamId(word, 0n)) : [];
    return ids.reduce((sum, id) => sum + stream.cut(stream.rankOf(id), stream.rankOf(id + 1n)), 0);
  }),
  write('xsetid', -3, parseSetId),
  read('xlen', 2, () => (tree) => new Stream(tree).count),
  read('xrange', -4, ([start, end, ...options]) => parseRange(start, end, options, false)),
  read('xrevrange', -4, ([end, start, ...options]) => parseRange(start, end, options, true)),
  ...CONSUMER_GROUP_COMMANDS,
];
