import { CollectionType, textBytes } from '@memdb/protocol';
import type { Tree } from '../../../collections/tree.js';
import { INTEGER_MAX, INTEGER_MIN, integerOf, wrongArity } from '../arguments.js';
import type { KeyCommand } from '../command.js';
import { add, decimalText } from '../decimal.js';
import { OVERFLOW_ERROR, parseFloatArgument } from '../numbers.js';
import { OK, RedisError } from '../reply.js';
import { commandsOn, type RunOnTree, type Words } from './collection-command.js';
import { eachMember, memberKey, memberOfKey, parseRandomCount, parseScan, randomRanks } from './members.js';
import { bulk, ReplyList } from './reply-list.js';

const { read, write } = commandsOn(CollectionType.hash);

/** Sets the fields and values that alternate in `words`. Returns how many fields are new. */
function setFields(tree: Tree, words: Words): number {
  let added = 0;
  for (let at = 0; at < words.length; at += 2) if (tree.put(memberKey(words[at]), words[at + 1])) added++;
  return added;
}

function parsePairs(name: string, words: Words): Words {
  if (words.length % 2 !== 0) throw wrongArity(name);
  return words;
}

function listFields(tree: Tree, withFields: boolean, withValues: boolean): ReplyList {
  const list = new ReplyList('use HSCAN').expect(tree.count);
  eachMember(tree, (field, value) => {
    if (withFields) list.addText(field);
    if (withValues) list.addText(value);
  });
  return list;
}

function parseIncrement([field, amount]: Words): RunOnTree {
  const by = integerOf(textBytes(amount));
  return (tree) => {
    const key = memberKey(field);
    const sum = by + integerOf(textBytes(tree.get(key) ?? '0'), 'ERR hash value is not an integer');
    if (sum < INTEGER_MIN || sum > INTEGER_MAX) throw new RedisError(OVERFLOW_ERROR);
    tree.put(key, `${sum}`);
    return sum;
  };
}

/** Like INCRBYFLOAT, it computes with exact decimals. */
function parseFloatIncrement([field, amount]: Words): RunOnTree {
  if (/^[+-]?inf(?:inity)?$/i.test(amount)) throw new RedisError('ERR value is NaN or Infinity');
  const by = parseFloatArgument(textBytes(amount));
  return (tree) => {
    const key = memberKey(field);
    const sum = decimalText(
      add(parseFloatArgument(textBytes(tree.get(key) ?? '0'), 'ERR hash value is not a float'), by),
    );
    tree.put(key, sum);
    return sum;
  };
}

function parseRandomFields(words: Words): RunOnTree {
  if (words.length === 0)
    return (tree, scope) =>
      tree.count === 0 ? null : bulk(memberOfKey(tree.entryAt(scope.randomBelow(tree.count))[0]));
  const [wanted, withValues] = parseRandomCount(words, 'WITHVALUES');
  return (tree, scope) => {
    const list = new ReplyList('ask for fewer fields');
    for (const rank of randomRanks(tree.count, wanted, list, scope)) {
      const [key, value] = tree.entryAt(rank);
      list.addText(memberOfKey(key));
      if (withValues) list.addText(value);
    }
    return withValues ? list.as('pairs') : list.items;
  };
}

export const HASH_COMMANDS: readonly KeyCommand[] = [
  write('hset', -4, (words) => {
    const pairs = parsePairs('hset', words);
    return (tree) => setFields(tree, pairs);
  }),
  write('hmset', -4, (words) => {
    const pairs = parsePairs('hmset', words);
    return (tree) => {
      setFields(tree, pairs);
      return OK;
    };
  }),
  write('hsetnx', 4, (words) => (tree) => (tree.has(memberKey(words[0])) ? 0 : setFields(tree, words))),
  write('hdel', -3, (fields) => (tree) => fields.filter((field) => tree.delete(memberKey(field))).length),
  write('hincrby', 4, parseIncrement),
  write('hincrbyfloat', 4, parseFloatIncrement),
  read(
    'hget',
    3,
    ([field]) =>
      (tree) =>
        bulk(tree.get(memberKey(field))),
  ),
  read('hmget', -3, (fields) => (tree) => {
    const list = new ReplyList('ask for fewer fields');
    for (const field of fields) list.addText(tree.get(memberKey(field)));
    return list.items;
  }),
  read(
    'hexists',
    3,
    ([field]) =>
      (tree) =>
        Number(tree.has(memberKey(field))),
  ),
  read(
    'hstrlen',
    3,
    ([field]) =>
      (tree) =>
        tree.get(memberKey(field))?.length ?? 0,
  ),
  read('hlen', 2, () => (tree) => tree.count),
  read('hkeys', 2, () => (tree) => listFields(tree, true, false).items),
  read('hvals', 2, () => (tree) => listFields(tree, false, true).items),
  read('hgetall', 2, () => (tree) => listFields(tree, true, true).as('map')),
  read('hrandfield', -2, parseRandomFields),
  read('hscan', -3, (words) =>
    parseScan(words, (tree) => ({
      count: tree.count,
      prefix: '',
      eachInOrder: (visit) => eachMember(tree, visit),
      shown: (value) => value,
    })),
  ),
];
