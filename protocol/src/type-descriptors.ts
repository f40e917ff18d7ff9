import { CollectionType, type CollectionTypeName, collectionTypeName } from './commands.js';
import type { RespValue } from './resp.js';

/** The types of keys with elements. */
export type ElementsTypeName = Exclude<CollectionTypeName, 'database' | 'space'>;

/** What nodes and tools know of a type, beside its commands and its encodings in files. */
export interface TypeDescriptor {
  /** The commands that count its elements, add some, and remove some by their names. */
  readonly count: string;
  readonly add: string;
  readonly remove?: string;
  /** The command that lists them with a cursor. */
  readonly scan?: string;
  /** The command, without its key, that shows about `most` elements from a cursor on, or from the first. */
  readonly page: (most: number, cursor?: string) => readonly [name: string, ...rest: string[]];
  /** What the cursor of `page` is. An element that has an `id` has any number of words after it. */
  readonly paging: 'scan' | 'rank' | 'id';
  /** The words of an element, as replies list them. The first one names it. */
  readonly parts: readonly ['field' | 'value', ...('value' | 'score')[]];
  /** Whether a key of this type stays when it has no element. */
  readonly mayBeEmpty?: true;
  /** The keyspace event that stands for all its writes where the command is unknown. */
  readonly event: string;
  /** Blocked clients that `take` elements wait for the key to exist. Those that `read` them wait for any write. */
  readonly waiters?: 'take' | 'read';
}

const ranks = (most: number, cursor = '0'): string[] => [`${Number(cursor)}`, `${Number(cursor) + most - 1}`];

export const TYPE_DESCRIPTORS: Readonly<Record<ElementsTypeName, TypeDescriptor>> = {
  hash: {
    count: 'hlen',
    add: 'hset',
    remove: 'hdel',
    scan: 'hscan',
    page: (most, cursor = '0') => ['hscan', cursor, 'count', `${most}`],
    paging: 'scan',
    parts: ['field', 'value'],
    event: 'hset',
  },
  set: {
    count: 'scard',
    add: 'sadd',
    remove: 'srem',
    scan: 'sscan',
    page: (most, cursor = '0') => ['sscan', cursor, 'count', `${most}`],
    paging: 'scan',
    parts: ['value'],
    event: 'sadd',
  },
  zset: {
    count: 'zcard',
    add: 'zadd',
    remove: 'zrem',
    scan: 'zscan',
    page: (most, cursor) => ['zrange', ...ranks(most, cursor), 'withscores'],
    paging: 'rank',
    parts: ['value', 'score'],
    event: 'zadd',
    waiters: 'take',
  },
  list: {
    count: 'llen',
    add: 'rpush',
    page: (most, cursor) => ['lrange', ...ranks(most, cursor)],
    paging: 'rank',
    parts: ['value'],
    event: 'lpush',
    waiters: 'take',
  },
  stream: {
    count: 'xlen',
    add: 'xadd',
    remove: 'xdel',
    page: (most, cursor = '-') => ['xrange', cursor, '+', 'count', `${most}`],
    paging: 'id',
    parts: ['field', 'value'],
    mayBeEmpty: true,
    event: 'xadd',
    waiters: 'read',
  },
};

export const ELEMENTS_TYPES: readonly ElementsTypeName[] = Object.keys(TYPE_DESCRIPTORS) as ElementsTypeName[];

/** The words of each element in a list that `page` or `scan` has returned. */
export function elementsOfItems(type: ElementsTypeName, items: readonly RespValue[]): Uint8Array[][] {
  const {
    paging,
    parts: { length },
  } = TYPE_DESCRIPTORS[type];
  if (paging === 'id') return (items as [Uint8Array, Uint8Array[]][]).map(([id, words]) => [id, ...words]);
  return Array.from(
    { length: items.length / length },
    (_, at) => items.slice(at * length, (at + 1) * length) as Uint8Array[],
  );
}

const WAITERS = Array.from({ length: 1 + Object.keys(CollectionType).length }, (_, type) => {
  const name = collectionTypeName(type);
  if (name === undefined || name === 'space') return undefined;
  return name === 'database' ? 'take' : TYPE_DESCRIPTORS[name].waiters;
});

/** `waiters` by the number of a type. All waiters of an atomic database listen to its root key. Hot path. */
export function waitersOf(type: number | undefined): TypeDescriptor['waiters'] {
  return type === undefined || type < 0 ? undefined : WAITERS[type];
}
