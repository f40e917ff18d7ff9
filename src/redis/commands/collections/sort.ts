import { CollectionType, textBytes } from '@memdb/protocol';
import type { KeyContent } from '../../../model/apply-change.js';
import { syntaxError } from '../arguments.js';
import { type CollectionScope, type KeyCommand, keyCommand } from '../command.js';
import { SEVERAL_KEYS_ERROR } from '../key-view.js';
import { firstReply, RedisError, type Reply } from '../reply.js';
import { planAtProposer, treeOf, type Words, wordsOf } from './collection-command.js';
import { eachMember } from './members.js';
import { ReplyList } from './reply-list.js';
import { scoreOf } from './scores.js';
import { SortedSet } from './sorted-set.js';
import { numberOf } from './words.js';

interface SortOptions {
  order: 'numbers' | 'text' | 'none';
  isDescending: boolean;
  offset: number;
  limit: number;
}

/** A pattern with `*` in BY or GET, and STORE, would use other keys. */
function parseSortOptions(words: Words): SortOptions {
  const options: SortOptions = { order: 'numbers', isDescending: false, offset: 0, limit: -1 };
  for (let at = 0; at < words.length; at++) {
    const option = words[at].toUpperCase();
    const left = words.length - 1 - at;
    if (option === 'ASC' || option === 'DESC') options.isDescending = option === 'DESC';
    else if (option === 'ALPHA') options.order = options.order === 'none' ? 'none' : 'text';
    else if (option === 'LIMIT' && left >= 2)
      [options.offset, options.limit] = [numberOf(words[++at]), numberOf(words[++at])];
    else if (left === 0 || !['BY', 'GET', 'STORE'].includes(option)) syntaxError();
    else if (option === 'BY' && !words[++at].includes('*')) options.order = 'none';
    else throw new RedisError(SEVERAL_KEYS_ERROR);
  }
  return options;
}

function elementsOf(content: KeyContent, scope: CollectionScope): string[] {
  const elements: string[] = [];
  const size = new ReplyList('read the collection in parts');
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

function sort(elements: readonly string[], { order, isDescending, offset, limit }: SortOptions): Reply {
  const weightOf = (element: string): number =>
    order === 'numbers' && element !== ''
      ? scoreOf(element, "ERR One or more scores can't be converted into double")
      : 0;
  const items = elements.map((element) => ({ element, weight: weightOf(element) }));
  if (order !== 'none')
    items.sort((one, other) =>
      one.weight < other.weight || (one.weight === other.weight && one.element < other.element) ? -1 : 1,
    );
  if (isDescending) items.reverse();
  const from = Math.max(0, offset);
  return items.slice(from, limit < 0 ? undefined : from + limit).map(({ element }) => textBytes(element));
}

/** SORT of a list, set or sorted set by its own elements. It never writes, since STORE is refused. */
export const SORT_COMMANDS: readonly KeyCommand[] = ['sort', 'sort_ro'].map((name) =>
  keyCommand(name, -2, false, [1, 1, 1], (given, context) => {
    const options = parseSortOptions(wordsOf(given, 1));
    const plan = planAtProposer(context, [textBytes(name), ...given], false, (content, scope) => ({
      reply: sort(elementsOf(content, scope), options),
    }));
    return { plans: [{ key: given[0], plan }], join: firstReply };
  }),
);
