import type { Words } from '../../../redis/support/raw-redis.js';
import type { SequentialModel } from './linearizability.js';

/** A decoded Redis reply. An error is `-` and its text. */
export type Value = number | string | null | readonly Value[];

/** What a key holds. `entries` are a list's elements, or fields and members with their values and scores. */
interface Held {
  readonly type: 'none' | 'string' | 'list' | 'hash' | 'zset';
  readonly entries: readonly Entry[];
  /** The argument of the PEXPIRE that is in force; empty if none is. */
  readonly lease: string;
}
type Entry = readonly [name: string, value: string];
type Step<State> = readonly [next: State, reply: Value];
type OnEntries = (entries: readonly Entry[], given: Words) => Step<readonly Entry[]>;

/** The command by which a history lets the time to live in its argument run out. */
export const EXPIRED = 'expired';
export const WRONG_TYPE = '-WRONGTYPE';
const NOTHING: Held = { type: 'none', entries: [], lease: '' };

const namesOf = (entries: readonly Entry[]): string[] => entries.map(([name]) => name);
const elementsOf = (given: Words): Entry[] => given.map((name) => [name, '']);
const byName = ([one]: Entry, [other]: Entry): number => (one < other ? -1 : 1);
const byScore = (one: Entry, other: Entry): number => Number(one[1]) - Number(other[1]) || byName(one, other);
const count: OnEntries = (entries) => [entries, entries.length];

function range(entries: readonly Entry[], [from, to]: Words): readonly Entry[] {
  return entries.slice(Number(from), Number(to) + 1 || undefined);
}

function push(entries: readonly Entry[]): Step<readonly Entry[]> {
  return [entries, entries.length];
}

function popFirst(entries: readonly Entry[], [wanted]: Words): Step<readonly Entry[]> {
  const popped = namesOf(entries.slice(0, Number(wanted ?? 1)));
  return [entries.slice(popped.length), popped.length === 0 ? null : wanted === undefined ? popped[0] : popped];
}

/** Stores pairs of name and value, and counts the new names. */
function put(entries: readonly Entry[], pairs: Words, order: typeof byName): Step<readonly Entry[]> {
  const all = new Map(entries);
  for (let at = 0; at < pairs.length; at += 2) all.set(pairs[at], pairs[at + 1]);
  return [[...all].sort(order), all.size - entries.length];
}

const remove: OnEntries = (entries, given) => {
  const kept = entries.filter(([name]) => !given.includes(name));
  return [kept, entries.length - kept.length];
};

const COMMANDS: Readonly<Record<string, readonly [Held['type'], OnEntries]>> = {
  RPUSH: ['list', (entries, given) => push([...entries, ...elementsOf(given)])],
  LPUSH: ['list', (entries, given) => push([...elementsOf(given).reverse(), ...entries])],
  LPOP: ['list', popFirst],
  RPOP: [
    'list',
    (entries, given) => {
      const [left, reply] = popFirst(entries.toReversed(), given);
      return [left.toReversed(), reply];
    },
  ],
  LTRIM: ['list', (entries, given) => [range(entries, given), 'OK']],
  LRANGE: ['list', (entries, given) => [entries, namesOf(range(entries, given))]],
  LLEN: ['list', count],
  HSET: ['hash', (entries, given) => put(entries, given, byName)],
  HDEL: ['hash', remove],
  HGET: ['hash', (entries, [field]) => [entries, new Map(entries).get(field) ?? null]],
  HGETALL: ['hash', (entries) => [entries, entries.flat()]],
  HLEN: ['hash', count],
  ZADD: ['zset', (entries, given) => put(entries, given.toReversed(), byScore)],
  ZREM: ['zset', remove],
  ZPOPMIN: ['zset', (entries, [wanted]) => [entries.slice(Number(wanted)), entries.slice(0, Number(wanted)).flat()]],
  ZRANGE: ['zset', (entries, given) => [entries, range(entries, given).flat()]],
  ZCARD: ['zset', count],
};

function run(held: Held, [name, ...given]: Words): Step<Held> {
  const exists = held.type !== 'none';
  if (name === 'TYPE') return [held, held.type];
  if (name === 'DEL') return [NOTHING, Number(exists)];
  if (name === 'SET') return [{ ...NOTHING, type: 'string' }, 'OK'];
  if (name === 'PEXPIRE') return [exists ? { ...held, lease: given[0] } : held, Number(exists)];
  if (name === EXPIRED) return [held.lease === given[0] ? NOTHING : held, 'OK'];
  const [type, onEntries] = COMMANDS[name];
  if (exists && held.type !== type) return [held, WRONG_TYPE];
  const [entries, reply] = onEntries(held.entries, given);
  return [entries.length === 0 ? NOTHING : { type, entries, lease: held.lease }, reply];
}

/** Names with their values or scores, in the order of a sorted set if `hasScores`. */
export function sortedPairs(words: readonly Value[], hasScores: boolean): string[] {
  const pairs = words.flatMap((name, at): Entry[] => (at % 2 === 0 ? [[`${name}`, `${words[at + 1]}`]] : []));
  return pairs.sort(hasScores ? byScore : byName).flat();
}

/** The fields of a hash have no order. */
function textOf([name]: Words, reply: Value): string {
  return JSON.stringify(name === 'HGETALL' && Array.isArray(reply) ? sortedPairs(reply, false) : reply);
}

/**
 * One key of a single Redis. An operation is a transaction of commands without their key. Its output is their replies,
 * or `any` if it is known to be applied but tells nothing.
 */
export const collectionModel: SequentialModel<Held, readonly Words[], readonly Value[] | 'any'> = {
  initial: NOTHING,
  apply(before, commands, output) {
    let held = before;
    for (const [at, words] of commands.entries()) {
      const [next, reply] = run(held, words);
      if (typeof output === 'object' && textOf(words, reply) !== textOf(words, output[at])) return undefined;
      held = next;
    }
    return held;
  },
  nameOf: ({ type, entries, lease }) => `${type} ${lease} ${entries.join()}`,
};
