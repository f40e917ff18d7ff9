import { EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import { Hash } from '../../../collections/hash.js';
import type { Tree } from '../../../collections/tree.js';
import type { Element, ElementsType, ElementsValue } from '../../../rdb/values.js';
import { RedisError } from '../core/reply.js';
import { scoreOf, scoreText } from '../sorted-sets/scores.js';
import { SortedSet } from '../sorted-sets/sorted-set.js';
import { storeStreamState } from '../streams/groups/stream-state.js';
import { Stream } from '../streams/stream.js';
import { idText, parseIdKey } from '../streams/stream-ids.js';
import { fieldKey, memberKey, memberOfKey } from './members.js';

/** Turns trees into plain elements and back, for DUMP, RESTORE and backups. */

/** How many elements are read with one walk down the tree. */
const ELEMENTS_PER_WALK = 64;

function* entriesOfStream(stream: Stream): Generator<Element, void> {
  for (let from = 0; from < stream.count; from += ELEMENTS_PER_WALK) {
    const found: Element[] = [];
    const to = Math.min(stream.count, from + ELEMENTS_PER_WALK);
    stream.each(from, to, (id, fields) => found.push([idText(id), ...fields]));
    yield* found;
  }
}

export function* elementsOfTree(type: ElementsType, tree: Tree): Generator<Element, void> {
  if (type === 'stream') return yield* entriesOfStream(new Stream(tree));
  const sorted = type === 'zset' ? new SortedSet(tree) : undefined;
  const hash = type === 'hash' ? new Hash(tree) : undefined;
  const { count } = sorted ?? hash ?? tree;
  for (let from = 0; from < count; from += ELEMENTS_PER_WALK) {
    const to = Math.min(count, from + ELEMENTS_PER_WALK);
    const found: Element[] = [];
    if (sorted !== undefined) sorted.each(from, to, (member, score) => found.push([member, scoreText(score)]));
    else if (hash !== undefined) tree.each(from, to, (key, value) => found.push(fieldOf(hash, key, value)));
    else tree.each(from, to, (key, value) => found.push([type === 'set' ? memberOfKey(key) : value]));
    yield* found;
  }
}

function fieldOf(hash: Hash, key: string, value: string): Element {
  const atMs = hash.expiryOf(key);
  return atMs === 0 ? [memberOfKey(key), value] : [memberOfKey(key), value, `${atMs}`];
}

/** Fills an empty tree, without the fields that have expired. Throws RedisError. */
export function fillTree(tree: Tree, { type, elements, stream: state }: ElementsValue, nowMs: number): void {
  if (elements.length === 0 && type !== 'stream') throw new RedisError('ERR Bad data format: the collection is empty');
  const [hash, sorted, stream] = [new Hash(tree), new SortedSet(tree), new Stream(tree)];
  const adders: Record<ElementsType, (element: Element) => unknown> = {
    list: ([element]) => tree.insertAt(tree.count, element),
    set: ([member]) => tree.put(memberKey(member), ''),
    zset: ([member, score]) => sorted.set(member, scoreOf(score), sorted.scoreOf(member)),
    stream: ([id, ...fields]) => stream.add(parseIdKey(id), fields),
    hash: ([field, value, ms = '0']) => {
      if (ms === '0' || Number(ms) > nowMs) hash.set(fieldKey(field), value, Math.min(Number(ms), EXPIRES_AT_MS_MAX));
    },
  };
  for (const element of elements) adders[type](element);
  if (state !== undefined) storeStreamState(tree, state, nowMs);
}
