import { EXPIRES_AT_MS_MAX, TYPE_DESCRIPTORS } from '@memdb/protocol';
import { Hash } from '../../../collections/hash.js';
import { memberKey } from '../../../collections/member-key.js';
import type { Tree } from '../../../collections/tree.js';
import type { Element, ElementsType, ElementsValue } from '../../../rdb/values.js';
import { RedisError } from '../core/reply.js';
import { scoreOf, scoreText } from '../sorted-sets/scores.js';
import { SortedSet } from '../sorted-sets/sorted-set.js';
import { storeStreamState } from '../streams/groups/stream-state.js';
import { Stream } from '../streams/stream.js';
import { idText, parseIdKey } from '../streams/stream-ids.js';
import { fieldKey, memberOfKey } from './members.js';

/** Turns trees into plain elements and back, for DUMP, RESTORE and backups. */

/** How many elements are read with one walk down the tree. */
const ELEMENTS_PER_WALK = 64;

/** A tree as plain elements. */
interface ElementsView {
  readonly count: number;
  /** Visits the elements with the ranks `[from, to)`. */
  readonly each: (from: number, to: number, visit: (element: Element) => unknown) => void;
  readonly add: (element: Element, nowMs: number) => unknown;
}

const VIEWS: Readonly<Record<ElementsType, (tree: Tree) => ElementsView>> = {
  hash: (tree) => {
    const hash = new Hash(tree);
    return {
      count: hash.count,
      each: (from, to, visit) => tree.each(from, to, (key, value) => visit(fieldOf(hash, key, value))),
      add: ([field, value, ms = '0'], nowMs) => {
        if (ms === '0' || Number(ms) > nowMs) hash.set(fieldKey(field), value, Math.min(Number(ms), EXPIRES_AT_MS_MAX));
      },
    };
  },
  set: (tree) => ({
    count: tree.count,
    each: (from, to, visit) => tree.each(from, to, (key) => visit([memberOfKey(key)])),
    add: ([member]) => tree.put(memberKey(member), ''),
  }),
  zset: (tree) => {
    const set = new SortedSet(tree);
    return {
      count: set.count,
      each: (from, to, visit) => set.each(from, to, (member, score) => visit([member, scoreText(score)])),
      add: ([member, score]) => set.set(member, scoreOf(score), set.scoreOf(member)),
    };
  },
  list: (tree) => ({
    count: tree.count,
    each: (from, to, visit) => tree.each(from, to, (_key, value) => visit([value])),
    add: ([element]) => tree.insertAt(tree.count, element),
  }),
  stream: (tree) => {
    const stream = new Stream(tree);
    return {
      count: stream.count,
      each: (from, to, visit) => stream.each(from, to, (id, fields) => visit([idText(id), ...fields])),
      add: ([id, ...fields]) => stream.add(parseIdKey(id), fields),
    };
  },
};

export function* elementsOfTree(type: ElementsType, tree: Tree): Generator<Element, void> {
  const { count, each } = VIEWS[type](tree);
  for (let from = 0; from < count; from += ELEMENTS_PER_WALK) {
    const found: Element[] = [];
    each(from, Math.min(count, from + ELEMENTS_PER_WALK), (element) => found.push(element));
    yield* found;
  }
}

function fieldOf(hash: Hash, key: string, value: string): Element {
  const atMs = hash.expiryOf(key);
  return atMs === 0 ? [memberOfKey(key), value] : [memberOfKey(key), value, `${atMs}`];
}

/** Fills an empty tree, without the fields that have expired. Throws RedisError. */
export function fillTree(tree: Tree, { type, elements, stream: state }: ElementsValue, nowMs: number): void {
  if (elements.length === 0 && !TYPE_DESCRIPTORS[type].mayBeEmpty)
    throw new RedisError('ERR Bad data format: the collection is empty');
  const { add } = VIEWS[type](tree);
  for (const element of elements) add(element, nowMs);
  if (state !== undefined) storeStreamState(tree, state, nowMs);
}
