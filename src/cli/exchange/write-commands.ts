import { lifetimeUntil } from '@memdb/protocol';
import type { CollectionHead, CollectionPart, Element, PartType } from './collection-part.js';
import type { KeyCommand } from './key-commands.js';

/** The Redis commands that rebuild a key. */

const ADD_COMMANDS = { hash: 'hset', set: 'sadd', zset: 'zadd', list: 'rpush' } as const;
const CREATE_EMPTY_STREAM: readonly KeyCommand[] = [
  ['xadd', 'maxlen', 0, '0-1', '', ''],
  ['xsetid', '0-0'],
];

/** `elements` may be empty only for a stream that does not exist yet. */
export function addCommands(type: PartType, elements: readonly Element[]): readonly KeyCommand[] {
  if (type === 'stream') return elements.length === 0 ? CREATE_EMPTY_STREAM : elements.map((one) => ['xadd', ...one]);
  return [[ADD_COMMANDS[type], ...(type === 'zset' ? elements.map((one) => one.toReversed()) : elements).flat()]];
}

/** What follows the last elements of a stream. */
export function lastIdCommands({ lastId }: CollectionPart): readonly KeyCommand[] {
  return lastId === undefined ? [] : [['xsetid', lastId]];
}

export function expiryCommands(
  { expiresAtMs, isRelative }: Pick<CollectionHead, 'expiresAtMs' | 'isRelative'>,
  nowMs: number,
): readonly KeyCommand[] {
  if (expiresAtMs === undefined) return [];
  const lifetime = lifetimeUntil(expiresAtMs, !isRelative, nowMs);
  return ['ttlMs' in lifetime ? ['pexpire', Math.ceil(lifetime.ttlMs)] : ['pexpireat', lifetime.expiresAt.getTime()]];
}
