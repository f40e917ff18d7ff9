import { byteText, CollectionType, type CommandWords, textBytes } from '@memdb/protocol';
import type { Tree } from '../../../collections/tree.js';
import { isAtomicDatabase } from '../../../model/database-prefix.js';
import { type Arguments, optionOf, syntaxError } from '../arguments.js';
import {
  type CollectionScope,
  type CommandContext,
  type KeyCommand,
  keyCommand,
  type ServerContext,
} from '../command.js';
import { onlyKeyOf } from '../key-view.js';
import { DoubleReply, decodedReply, NULL_ARRAY, RedisError, type Reply } from '../reply.js';
import { type Keys, onSeveralKeys } from '../several-keys.js';
import type { ParsedCommand } from '../transaction.js';
import { contentOf, treeOf } from './collection-command.js';
import { popElements, pushElements } from './lists.js';
import { doubleOf } from './scores.js';
import { SortedSet } from './sorted-set.js';
import { popMembers } from './sorted-sets.js';
import { numberAtLeast } from './words.js';

/** Pops that try several keys, or wait (docs/design/collections.md#blocking-pops). Each attempt is a `memdb.pop`. */

type End = 'LEFT' | 'RIGHT' | 'MIN' | 'MAX';

interface Pop {
  readonly keys: Arguments;
  readonly from: End;
  readonly count: number;
  /** The list to which the element moves, and the end. */
  readonly to?: { readonly key: Uint8Array; readonly end: End };
  /** Milliseconds, or 0 for ever; undefined if the command does not wait. */
  readonly timeoutMs?: number;
  /** `items` are the elements of a list, or members and scores in turn. */
  readonly replyOf: (key: Uint8Array, items: readonly Uint8Array[]) => Reply;
}

const LIST_ENDS: readonly End[] = ['LEFT', 'RIGHT'];
const SORTED_SET_ENDS: readonly End[] = ['MIN', 'MAX'];
const POP = textBytes('memdb.pop');

const typeOf = (end: End): number => (LIST_ENDS.includes(end) ? CollectionType.list : CollectionType.zset);

function endOf(word: Uint8Array | undefined, ends: readonly End[]): End {
  return ends.find((end) => word !== undefined && end === optionOf(word)) ?? syntaxError();
}

/** One attempt to pop. A client that has waited (`isWoken`) goes on waiting while a key has another type. */
interface Attempt extends Pick<Pop, 'keys' | 'from' | 'count' | 'to'> {
  readonly isWoken: boolean;
}

interface Popped {
  readonly key: Uint8Array;
  /** How many elements the key still has. */
  readonly left: number;
  readonly items: readonly Uint8Array[];
}

function popFromTree(tree: Tree, { from, count }: Attempt): readonly [left: number, items: readonly Reply[]] {
  if (typeOf(from) === CollectionType.list) {
    const { items } = popElements(tree, count, from === 'LEFT');
    return [tree.count, items];
  }
  const set = new SortedSet(tree);
  const { items } = popMembers(set, count, from === 'MIN');
  return [set.count, items.map((item) => (item instanceof DoubleReply ? textBytes(item.text) : item))];
}

/**
 * Pops from the first key that has elements. The last of `names` is the destination, if there is one. Replies with the
 * key's index, the number of its elements that are left, and the items; or with nothing. That is the same in RESP3.
 */
function popFromKeys(attempt: Attempt, keys: Keys, names: readonly string[], scope: CollectionScope): Reply {
  const { from, to, isWoken } = attempt;
  const type = typeOf(from);
  for (let at = 0; at < attempt.keys.length; at++) {
    const [name, destination] = [names[at], names[names.length - 1]];
    const source = keys.get(name);
    if (source.value === undefined || (isWoken && source.collection?.type !== type)) continue;
    const tree = treeOf(source, type, scope);
    const target = to === undefined || destination === name ? source : keys.get(destination);
    const receiver = target === source ? tree : treeOf(target, type, scope);
    const [left, items] = popFromTree(tree, attempt);
    if (to !== undefined) pushElements(receiver, (items as Uint8Array[]).map(byteText), to.end === 'LEFT');
    keys.set(name, contentOf(type, tree, source.expiresAtMs));
    if (receiver !== tree) keys.set(destination, contentOf(type, receiver, target.expiresAtMs));
    return [at, to !== undefined && receiver === tree ? tree.count : left, ...items];
  }
  return [];
}

function keysOfAttempt({ keys, to }: Pick<Pop, 'keys' | 'to'>): Arguments {
  return to === undefined ? keys : [...keys, to.key];
}

function wordsOfAttempt(attempt: Attempt): CommandWords {
  const { from, count, to, isWoken } = attempt;
  const options = [from, `${Math.min(count, 2 ** 48)}`, to?.end ?? '', `${Number(isWoken)}`];
  return [POP, ...options.map(textBytes), ...keysOfAttempt(attempt)];
}

function parseAttempt(attempt: Attempt, context: CommandContext): ParsedCommand {
  return onSeveralKeys(context, wordsOfAttempt(attempt), keysOfAttempt(attempt), (keys, names, scope) =>
    popFromKeys(attempt, keys, names, scope),
  );
}

/** `memdb.pop end count to isWoken key…`. Unless `to` is empty, it is an end of the last key. */
export const POP_COMMAND: KeyCommand = keyCommand('memdb.pop', -6, true, [5, -1, 1], (given, context) => {
  const [end, count, to, isWoken, ...keys] = given;
  const from = endOf(end, to.length === 0 ? [...LIST_ENDS, ...SORTED_SET_ENDS] : LIST_ENDS);
  const move = to.length === 0 ? {} : { to: { key: keys.pop() as Uint8Array, end: endOf(to, LIST_ENDS) } };
  return parseAttempt({ keys, from, count: parseCount(count), isWoken: byteText(isWoken) === '1', ...move }, context);
});

function poppedOf(reply: Reply, keys: Arguments): Popped | undefined {
  const [at, left, ...items] = decodedReply(reply) as [number, number, ...Uint8Array[]];
  return items.length === 0 ? undefined : { key: keys[at], left, items };
}

/** Pops from the first key that has elements, with one operation for each group of keys. */
async function popFirst(pop: Pop, groups: Iterable<Arguments>, { database }: ServerContext, isWoken: boolean) {
  for (const keys of groups) {
    const [reply] = await database.execute(keys[0], [wordsOfAttempt({ ...pop, keys, isWoken })], true);
    const popped = poppedOf(reply, keys);
    if (popped !== undefined) return popped;
  }
  return undefined;
}

async function popOrWait(pop: Pop, context: ServerContext): Promise<Reply> {
  if (pop.to !== undefined && !isAtomicDatabase(context.selected)) onlyKeyOf([...pop.keys, pop.to.key]);
  if (pop.timeoutMs === undefined) {
    const groups = pop.keys.map((key) => [key]);
    const popped = await popFirst(pop, groups, context, false);
    return popped === undefined ? NULL_ARRAY : pop.replyOf(popped.key, popped.items);
  }
  const waiter = context.block(pop.keys, typeOf(pop.from), pop.timeoutMs);
  try {
    // A pop that is in flight at the timeout is awaited, or its element would be lost.
    for (let isWoken = false; !isWoken || (await waiter.woken()); isWoken = true) {
      const popped = await popFirst(pop, waiter.keysToTry(), context, isWoken);
      if (popped === undefined) continue;
      waiter.onPopped(popped.key, popped.left);
      if (!waiter.isClientGone || pop.to !== undefined) return pop.replyOf(popped.key, popped.items);
      // A client that has closed only its sending side still reads, so the reply must not have these elements.
      await pushBack(pop, popped.key, popped.items, context);
    }
    return NULL_ARRAY;
  } finally {
    waiter.end();
  }
}

async function pushBack({ from }: Pop, key: Uint8Array, items: readonly Uint8Array[], { database }: ServerContext) {
  const isList = typeOf(from) === CollectionType.list;
  const start = isList
    ? [textBytes(from === 'LEFT' ? 'lpush' : 'rpush'), key]
    : [textBytes('zadd'), key, textBytes('NX')];
  // Reversed, the items are the innermost element first, or scores and members in turn.
  await database.execute(key, [[...start, ...items.toReversed()]], true);
}

function popCommand(
  name: string,
  arity: number,
  keys: KeyCommand['keys'],
  parse: (given: Arguments) => Pop,
): KeyCommand {
  // In a transaction or script it never waits.
  const command = keyCommand(name, arity, true, keys, (given, context) => {
    const pop = parse(given);
    const attempt = parseAttempt({ ...pop, isWoken: false }, context);
    const join = (replies: readonly Reply[]): Reply => {
      const popped = poppedOf(attempt.join(replies), pop.keys);
      return popped !== undefined ? pop.replyOf(popped.key, popped.items) : pop.to === undefined ? NULL_ARRAY : null;
    };
    return { plans: attempt.plans, join };
  });
  if (name === 'lmove' || name === 'rpoplpush') return command;
  const flags = name.startsWith('b') ? ['write', 'blocking'] : ['write'];
  const usedKeys: KeyCommand['usedKeys'] = (given) => ({ written: keysOfAttempt(parse(given)) });
  return { ...command, flags, usedKeys, runAlone: (given, context) => popOrWait(parse(given), context) };
}

function parseTimeoutMs(word: Uint8Array): number {
  const ms = doubleOf(byteText(word)) * 1000;
  if (Number.isNaN(ms)) throw new RedisError('ERR timeout is not a float or out of range');
  if (ms < 0) throw new RedisError('ERR timeout is negative');
  if (ms >= 2 ** 63) throw new RedisError('ERR timeout is out of range');
  return Math.ceil(ms);
}

function parseCount(word: Uint8Array): number {
  return numberAtLeast(1, byteText(word), 'ERR count should be greater than 0');
}

const scoreOfItem = (item: Uint8Array): Reply => new DoubleReply(byteText(item));

/** BLPOP, BRPOP, BZPOPMIN or BZPOPMAX. */
function singlePopCommand(name: string, from: End): KeyCommand {
  return popCommand(name, -3, [1, -2, 1], (given) => ({
    keys: given.slice(0, -1),
    from,
    count: 1,
    timeoutMs: parseTimeoutMs(given[given.length - 1]),
    replyOf: (key, [element, score]) => (score === undefined ? [key, element] : [key, element, scoreOfItem(score)]),
  }));
}

/** Parses `numkeys key… end [COUNT count]`. */
function parseMultiplePop(given: Arguments, ends: readonly End[]): Pop {
  const keyCount = numberAtLeast(1, byteText(given[0]), 'ERR numkeys should be greater than 0');
  const [end, option, count, ...more] = given.slice(1 + keyCount);
  const from = endOf(end, ends);
  if (option !== undefined && (optionOf(option) !== 'COUNT' || count === undefined)) syntaxError();
  const wanted = count === undefined ? 1 : parseCount(count);
  if (more.length !== 0) syntaxError();
  const pairsOf = (items: readonly Uint8Array[]): Reply =>
    items.flatMap((item, at) => (at % 2 === 0 ? [[item, scoreOfItem(items[at + 1])]] : []));
  const replyOf: Pop['replyOf'] = (key, items) => [key, ends === LIST_ENDS ? items : pairsOf(items)];
  return { keys: given.slice(1, 1 + keyCount), from, count: wanted, replyOf };
}

function multiplePopCommands(name: string, ends: readonly End[]): KeyCommand[] {
  return [
    popCommand(name, -4, [0, 0, 0], (given) => parseMultiplePop(given, ends)),
    popCommand(`b${name}`, -5, [0, 0, 0], ([timeout, ...given]) => ({
      ...parseMultiplePop(given, ends),
      timeoutMs: parseTimeoutMs(timeout),
    })),
  ];
}

function parseMove([source, key]: Arguments, from: End, end: End, timeout: Uint8Array | undefined): Pop {
  const waits = timeout === undefined ? {} : { timeoutMs: parseTimeoutMs(timeout) };
  return { keys: [source], from, count: 1, to: { key, end }, ...waits, replyOf: (_key, [element]) => element };
}

const parseLmove = (given: Arguments): Pop =>
  parseMove(given, endOf(given[2], LIST_ENDS), endOf(given[3], LIST_ENDS), given[4]);
const parseRotation = (given: Arguments): Pop => parseMove(given, 'RIGHT', 'LEFT', given[2]);

export const LIST_POPS: readonly KeyCommand[] = [
  singlePopCommand('blpop', 'LEFT'),
  singlePopCommand('brpop', 'RIGHT'),
  ...multiplePopCommands('lmpop', LIST_ENDS),
  popCommand('lmove', 5, [1, 2, 1], parseLmove),
  popCommand('blmove', 6, [1, 2, 1], parseLmove),
  popCommand('rpoplpush', 3, [1, 2, 1], parseRotation),
  popCommand('brpoplpush', 4, [1, 2, 1], parseRotation),
];

export const SORTED_SET_POPS: readonly KeyCommand[] = [
  singlePopCommand('bzpopmin', 'MIN'),
  singlePopCommand('bzpopmax', 'MAX'),
  ...multiplePopCommands('zmpop', SORTED_SET_ENDS),
];
