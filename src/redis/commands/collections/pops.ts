import { byteText, CollectionType, textBytes } from '@memdb/protocol';
import type { Tree } from '../../../collections/tree.js';
import { type Arguments, optionOf, syntaxError } from '../arguments.js';
import { type CommandContext, type KeyCommand, keyCommand, type ServerContext } from '../command.js';
import { execute } from '../execute.js';
import { onlyKeyOf } from '../key-view.js';
import type { KeyPlan } from '../plan.js';
import {
  DoubleReply,
  decodedReply,
  firstReply,
  NULL_ARRAY,
  RedisError,
  type Reply,
  WRONG_TYPE_ERROR,
} from '../reply.js';
import { planOnTree } from './collection-command.js';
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
  /** The end of the same list to which the element moves. */
  readonly to?: End;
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

/** Replies with the number of elements that are left, and then the items. It is the same in RESP2 and RESP3. */
function popFromTree(tree: Tree, { from, count, to }: Pick<Pop, 'from' | 'count' | 'to'>): Reply {
  if (typeOf(from) === CollectionType.zset) {
    const set = new SortedSet(tree);
    const { items } = popMembers(set, count, from === 'MIN');
    return [set.count, ...items.map((item) => (item instanceof DoubleReply ? textBytes(item.text) : item))];
  }
  const { items } = popElements(tree, count, from === 'LEFT');
  if (to !== undefined) pushElements(tree, (items as Uint8Array[]).map(byteText), to === 'LEFT');
  return [tree.count, ...items];
}

function planPop(key: Uint8Array, pop: Pick<Pop, 'from' | 'count' | 'to'>, context: CommandContext): KeyPlan {
  const { from, count, to } = pop;
  const words = [POP, key, ...[from, `${Math.min(count, 2 ** 48)}`, ...(to === undefined ? [] : [to])].map(textBytes)];
  return { key, plan: planOnTree(context, words, true, typeOf(from), (tree) => popFromTree(tree, pop)) };
}

/** `memdb.pop key end count [end]`. */
export const POP_COMMAND: KeyCommand = keyCommand(
  'memdb.pop',
  -4,
  true,
  [1, 1, 1],
  ([key, from, count, to], context) => {
    const pop = { from: endOf(from, [...LIST_ENDS, ...SORTED_SET_ENDS]), count: parseCount(count) };
    return {
      plans: [planPop(key, to === undefined ? pop : { ...pop, to: endOf(to, LIST_ENDS) }, context)],
      join: firstReply,
    };
  },
);

function poppedOf(reply: Reply): { readonly left: number; readonly items: readonly Uint8Array[] } {
  const [left, ...items] = decodedReply(reply) as [number, ...Uint8Array[]];
  return { left, items };
}

/** Pops from the first of `keys` that has elements. Returns undefined if none has. */
async function popFirst(pop: Pop, keys: Iterable<Uint8Array>, context: ServerContext, isWoken: boolean) {
  for (const key of keys) {
    try {
      const { left, items } = poppedOf(await execute(context.database, planPop(key, pop, context)));
      if (items.length !== 0) return { key, left, items };
    } catch (error) {
      // A client that waits already goes on waiting while its key has another type.
      if (!(isWoken && error instanceof RedisError && error.message === WRONG_TYPE_ERROR)) throw error;
    }
  }
  return undefined;
}

async function popOrWait(pop: Pop, context: ServerContext): Promise<Reply> {
  if (pop.timeoutMs === undefined) {
    const popped = await popFirst(pop, pop.keys, context, false);
    return popped === undefined ? NULL_ARRAY : pop.replyOf(popped.key, popped.items);
  }
  const waiter = context.block(pop.keys, typeOf(pop.from), pop.timeoutMs);
  try {
    // A pop that is in flight at the timeout is awaited, or its element would be lost.
    for (let isWoken = false; !isWoken || (await waiter.woken()); isWoken = true) {
      const popped = await popFirst(pop, waiter.keysToTry(), context, isWoken);
      if (popped === undefined) continue;
      waiter.onPopped(popped.left);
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
    const key = onlyKeyOf(pop.keys);
    const join = ([reply]: readonly Reply[]): Reply => {
      const { items } = poppedOf(reply);
      return items.length !== 0 ? pop.replyOf(key, items) : pop.to === undefined ? NULL_ARRAY : null;
    };
    return { plans: [planPop(key, pop, context)], join };
  });
  if (name === 'lmove' || name === 'rpoplpush') return command;
  const flags = name.startsWith('b') ? ['write', 'blocking'] : ['write'];
  return { ...command, flags, runAlone: (given, context) => popOrWait(parse(given), context) };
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

/** A move within one list. */
function parseMove(keys: Arguments, from: End, to: End, timeout: Uint8Array | undefined): Pop {
  const waits = timeout === undefined ? {} : { timeoutMs: parseTimeoutMs(timeout) };
  return { keys: [onlyKeyOf(keys.slice(0, 2))], from, count: 1, to, ...waits, replyOf: (_key, [element]) => element };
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
