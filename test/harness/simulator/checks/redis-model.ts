import type { Words } from '../../../redis/support/raw-redis.js';
import type { SequentialModel } from './linearizability.js';

/** What a single Redis holds for one key. */
export interface RedisKey {
  readonly value: string | undefined;
  /** The value that was stored with the present time to live; undefined if the key does not expire. */
  readonly lease: string | undefined;
  /** The WATCHes since which the key has not changed. */
  readonly watches: readonly number[];
}

export type RedisInput =
  /** One command; its second word is the key, or for EVAL its fourth. */
  | { readonly kind: 'command'; readonly words: Words }
  | { readonly kind: 'watch'; readonly watch: number }
  /** MULTI, the commands, EXEC. */
  | { readonly kind: 'transaction'; readonly commands: readonly Words[]; readonly watch: number | undefined }
  | { readonly kind: 'expire'; readonly lease: string }
  /** A node has chosen the key for eviction while it held this value. */
  | { readonly kind: 'evict'; readonly value: string };

/** Deletes the key if it holds the argument, as lock libraries do. */
export const UNLOCK = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
/** Returns the value, and so writes nothing. */
export const PEEK = "return redis.call('GET', KEYS[1])";
/** Stores the argument and returns the value that it replaced. */
export const SWAP = "local old = redis.call('GET', KEYS[1]) redis.call('SET', KEYS[1], ARGV[1]) return old";

export const OK = '+OK\r\n';
export const ABORTED = '*-1\r\n';
const NIL = '$-1\r\n';
const NO_INTEGER = '-ERR value is not an integer or out of range\r\n';

/** One key of a single Redis. Outputs are replies in RESP2. It shares no code with the product. */
export const redisModel: SequentialModel<RedisKey, RedisInput, string> = {
  initial: { value: undefined, lease: undefined, watches: [] },
  nameOf: ({ value, lease, watches }) => `${value} ${lease} ${watches}`,
  apply(key, input, output) {
    // A transaction may be aborted although its key has not changed (docs/reference/databases.md#transactions).
    if (output === ABORTED && input.kind === 'transaction' && input.watch !== undefined) return key;
    const [reply, next] = step(key, input);
    // An operation that may never happen is placed only where it has an effect.
    if (output === undefined) return next === key ? undefined : next;
    return reply === output ? next : undefined;
  },
};

type Step = readonly [reply: string, next: RedisKey];

function step(key: RedisKey, input: RedisInput): Step {
  switch (input.kind) {
    case 'command':
      return run(key, input.words);
    case 'watch':
      return [OK, { ...key, watches: [...key.watches, input.watch].sort() }];
    case 'expire':
      return [OK, key.lease === input.lease ? stored(undefined) : key];
    case 'evict':
      return [OK, key.value === input.value ? stored(undefined) : key];
    case 'transaction': {
      if (input.watch !== undefined && !key.watches.includes(input.watch)) return [ABORTED, key];
      const all: Step = [`*${input.commands.length}\r\n`, key];
      return input.commands.reduce(([replies, before], words): Step => {
        const [reply, next] = run(before, words);
        return [replies + reply, next];
      }, all);
    }
  }
}

function run(key: RedisKey, words: Words): Step {
  const { value, lease } = key;
  const [name, , argument, option] = words;
  const has = value !== undefined;
  switch (name === 'EVAL' ? words[1] : name) {
    case 'GET':
    case PEEK:
      return [bulk(value), key];
    case 'EXISTS':
      return [integer(Number(has)), key];
    case 'SET':
      if (option === (has ? 'NX' : 'XX')) return [NIL, key];
      return [OK, stored(argument, words.includes('PX') ? argument : undefined)];
    case 'GETSET':
      return [bulk(value), stored(argument)];
    case SWAP:
      return [bulk(value), stored(words[4])];
    case 'DEL':
      return has ? [integer(1), stored(undefined)] : [integer(0), key];
    case 'GETDEL':
      return [bulk(value), has ? stored(undefined) : key];
    case UNLOCK:
      return value === words[4] ? [integer(1), stored(undefined)] : [integer(0), key];
    case 'INCR': {
      if (has && !/^\d+$/.test(value)) return [NO_INTEGER, key];
      const sum = Number(value ?? 0) + 1;
      return [integer(sum), stored(`${sum}`, lease)];
    }
    case 'APPEND':
      return [integer((value ?? '').length + argument.length), stored((value ?? '') + argument, lease)];
    default:
      throw new Error(`the model does not know ${name}`);
  }
}

function stored(value: string | undefined, lease?: string): RedisKey {
  return { value, lease, watches: [] };
}

function bulk(value: string | undefined): string {
  return value === undefined ? NIL : `$${value.length}\r\n${value}\r\n`;
}

function integer(number: number): string {
  return `:${number}\r\n`;
}
