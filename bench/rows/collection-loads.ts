import type { Choices } from '../choices.js';
import { VALUE_BYTES } from '../generators/key-space.js';
import {
  type Command,
  integer,
  KEY,
  type Load,
  type Reply,
  repeat,
  value,
  type Word,
  write,
} from '../generators/load.js';

export const COLLECTION_CHOICES: Choices = {
  loads: ['small', 'large', 'queue', 'memory', 'latency', 'return'],
  depths: ['1', '16'],
};

export const MILLION = 1_000_000;
export const FEW_ELEMENTS = 10;
export const SMALL_COLLECTIONS = 1000;
export const JOB: Word = value(VALUE_BYTES);
const FIELD_VALUE: Word = value(16);
const ANY_COUNT: Reply = integer(0, Number.MAX_SAFE_INTEGER);
/** Of a job that any producer may have pushed, only the length is known. */
const ANY_JOB: Reply = { kind: 'exact', text: `$${VALUE_BYTES}\r\n` };

export interface CollectionLoad {
  readonly name: string;
  /** The command that adds elements, and its arguments for one of them. */
  readonly fill: (key: string, members: readonly string[]) => readonly string[];
  /** What a caller does with one member. Each command changes the collection, unless another caller was there first. */
  readonly commands: (key: Word, member: Word) => readonly Command[];
}

export const COLLECTION_LOADS: readonly CollectionLoad[] = [
  {
    name: 'HSET',
    fill: (key, members) => ['HSET', key, ...members.flatMap((member) => [member, member.padEnd(16)])],
    commands: (key, member) => [write(['HSET', key, member, FIELD_VALUE], integer(0))],
  },
  {
    name: 'SREM, SADD',
    fill: (key, members) => ['SADD', key, ...members],
    commands: (key, member) => ['SREM', 'SADD'].map((name) => write([name, key, member], integer(0, 1))),
  },
  {
    name: 'ZADD',
    fill: (key, members) => ['ZADD', key, ...members.flatMap((member) => ['0', member])],
    commands: (key, member) => ['1', '0'].map((score) => write(['ZADD', key, score, member], integer(0))),
  },
  {
    name: 'LPUSH, RPOP',
    fill: (key, members) => ['LPUSH', key, ...members.map((member) => member.padEnd(VALUE_BYTES))],
    commands: (key) => pushAndPop(key),
  },
];

export function pushAndPop(key: Word): Command[] {
  return [write(['LPUSH', key, JOB], ANY_COUNT), write(['RPOP', key], ANY_JOB)];
}

export const FEW_MEMBERS: readonly string[] = Array.from({ length: FEW_ELEMENTS }, (_, at) => `member-${at}`);

/** Any of the small collections, and any of its members. */
export function onSmallCollections({ commands }: CollectionLoad): Load {
  const actions = FEW_MEMBERS.map((member) => ({ weight: 1, commands: commands(KEY, member) }));
  return { keys: { order: 'uniform', count: SMALL_COLLECTIONS }, actions };
}

/** Any of the first `count` members of one collection. */
export function onOneCollection({ commands }: CollectionLoad, key: string, count: number): Load {
  return repeat({ order: 'uniform', count }, ...commands(key, KEY));
}

export const INCR_LOAD: Load = repeat({ order: 'uniform', count: SMALL_COLLECTIONS }, write(['INCR', KEY], ANY_COUNT));
export const SMALL_HASH: Command = write(
  ['HSET', KEY, ...['user', 'role', 'cart', 'seen'].flatMap((name) => [name, FIELD_VALUE])],
  integer(4),
);
