import { byteText, CollectionType, textBytes } from '@memdb/protocol';
import { Tree } from '../../../collections/tree.js';
import type { KeyContent } from '../../../model/apply-change.js';
import { type Arguments, syntaxError } from '../arguments.js';
import { type CollectionScope, type KeyCommand, keyCommand, type UsedKeys } from '../command.js';
import { SEVERAL_KEYS_ERROR } from '../key-view.js';
import { firstReply, RedisError, type Reply } from '../reply.js';
import type { Keys } from '../several-keys.js';
import { contentOf, planAtProposer, treeOf, type Words, wordsOf } from './collection-command.js';
import { pushElements } from './lists.js';
import { eachMember, memberKey } from './members.js';
import { ReplyList } from './reply-list.js';
import { scoreOf } from './scores.js';
import { SortedSet } from './sorted-set.js';
import { numberOf } from './words.js';

interface SortOptions {
  order: 'numbers' | 'text' | 'none';
  isDescending: boolean;
  offset: number;
  limit: number;
  /** The patterns of BY and GET, and the key of STORE. They need an atomic database. */
  by: string | undefined;
  readonly gets: string[];
  destination: string | undefined;
}

/** Returns the value that a pattern names for an element; undefined if there is none. */
type LookUp = (pattern: string, element: string) => string | undefined;

const TOO_LONG_ADVICE = 'read the collection in parts';

function parseSortOptions(words: Words, mayStore: boolean): SortOptions {
  const options: SortOptions = {
    order: 'numbers',
    isDescending: false,
    offset: 0,
    limit: -1,
    by: undefined,
    gets: [],
    destination: undefined,
  };
  for (let at = 0; at < words.length; at++) {
    const option = words[at].toUpperCase();
    const left = words.length - 1 - at;
    if (option === 'ASC' || option === 'DESC') options.isDescending = option === 'DESC';
    else if (option === 'ALPHA') options.order = options.order === 'none' ? 'none' : 'text';
    else if (option === 'LIMIT' && left >= 2)
      [options.offset, options.limit] = [numberOf(words[++at]), numberOf(words[++at])];
    else if (left === 0) syntaxError();
    else if (option === 'BY' && words[++at].includes('*')) options.by = words[at];
    else if (option === 'BY') options.order = 'none';
    else if (option === 'GET') options.gets.push(words[++at]);
    else if (option === 'STORE' && mayStore) options.destination = words[++at];
    else syntaxError();
  }
  return options;
}

function elementsOf(content: KeyContent, scope: CollectionScope): string[] {
  const elements: string[] = [];
  const size = new ReplyList(TOO_LONG_ADVICE);
  const add = (element: string): void => {
    size.addText(element);
    elements.push(element);
  };
  const type = content.collection?.type;
  if (type === CollectionType.set) eachMember(treeOf(content, type, scope), add);
  else if (type === CollectionType.zset) {
    const set = new SortedSet(treeOf(content, type, scope));
    set.each(0, set.count, add);
  } else {
    const tree = treeOf(content, CollectionType.list, scope);
    tree.each(0, tree.count, (_key, element) => add(element));
  }
  return elements;
}

/** In a pattern the first `*` stands for the element, and `->` names a field of a hash. `#` is the element itself. */
function lookUpIn(keys: Keys, scope: CollectionScope): LookUp {
  return (pattern, element) => {
    if (pattern === '#') return element;
    const [, before, after, field] = /^([^*]*)\*(.*?)(?:->(.+))?$/s.exec(pattern) ?? [];
    if (before === undefined) return undefined;
    const content = keys.get(before + element + after);
    const type = content.collection?.type;
    if (field !== undefined)
      return type === CollectionType.hash ? treeOf(content, type, scope).get(memberKey(field)) : undefined;
    return content.value === undefined || type !== undefined ? undefined : byteText(content.value);
  };
}

function sort(elements: readonly string[], options: SortOptions, lookUp: LookUp): ReplyList {
  const { order, isDescending, offset, limit, by, gets } = options;
  const weightOf = (element: string): number | string => {
    const text = (by === undefined ? element : lookUp(by, element)) ?? '';
    if (order !== 'numbers') return text;
    return text === '' ? 0 : scoreOf(text, "ERR One or more scores can't be converted into double");
  };
  const items = elements.map((element) => ({ element, weight: weightOf(element) }));
  if (order !== 'none')
    items.sort((one, other) =>
      one.weight < other.weight || (one.weight === other.weight && one.element < other.element) ? -1 : 1,
    );
  if (isDescending) items.reverse();
  const from = Math.max(0, offset);
  const list = new ReplyList(TOO_LONG_ADVICE);
  for (const { element } of items.slice(from, limit < 0 ? undefined : from + limit)) {
    if (gets.length === 0) list.addText(element);
    for (const pattern of gets) list.addText(lookUp(pattern, element));
  }
  return list;
}

function sortAtomically(keys: Keys, name: string, options: SortOptions, scope: CollectionScope): Reply {
  const { items } = sort(elementsOf(keys.get(name), scope), options, lookUpIn(keys, scope));
  if (options.destination === undefined) return items;
  const tree = new Tree(scope.pages);
  const elements = items.map((item) => (item instanceof Uint8Array ? byteText(item) : ''));
  pushElements(tree, elements, false);
  keys.set(options.destination, contentOf(CollectionType.list, tree, 0));
  return tree.count;
}

/** A pattern names keys that begin with its part before the `*`. Without a `*` it names none. */
function keysOfSort(given: Arguments, mayStore: boolean): UsedKeys {
  const { by, gets, destination } = parseSortOptions(wordsOf(given, 1), mayStore);
  const patterns = [by ?? '', ...gets].filter((pattern) => pattern.includes('*'));
  return {
    read: [given[0], ...patterns.map((pattern) => textBytes(pattern.slice(0, pattern.indexOf('*'))))],
    written: destination === undefined ? [] : [textBytes(destination)],
  };
}

/** SORT of a list, set or sorted set. */
export const SORT_COMMANDS: readonly KeyCommand[] = ['sort', 'sort_ro'].map((name) => ({
  ...keyCommand(name, -2, name === 'sort', [1, 1, 1], (given, context) => {
    const options = parseSortOptions(wordsOf(given, 1), name === 'sort');
    const { atomic, scope } = context;
    if (atomic !== undefined && scope !== undefined)
      return { plans: [], join: () => sortAtomically(atomic, byteText(given[0]), options, scope) };
    if (options.by !== undefined || options.gets.length !== 0 || options.destination !== undefined)
      throw new RedisError(SEVERAL_KEYS_ERROR);
    const plan = planAtProposer(context, [textBytes(name), ...given], false, (content, scope) => ({
      reply: sort(elementsOf(content, scope), options, () => undefined).items,
    }));
    return { plans: [{ key: given[0], plan }], join: firstReply };
  }),
  usedKeys: (given) => keysOfSort(given, name === 'sort'),
}));
