import type { Choices } from '../choices.js';
import { VALUE_BYTES } from '../generators/key-space.js';
import {
  type Command,
  FRESH,
  integer,
  KEY,
  type Load,
  OK,
  RELEASE_SCRIPT,
  read,
  repeat,
  script,
  value,
  write,
} from '../generators/load.js';

export interface Workload extends Load {
  /** Before the load begins, each of the first `count` keys gets these commands. */
  readonly fill?: { readonly count: number; readonly commands: readonly Command[] };
  /** The least ratio to the durable Valkey in database 0; default 1. */
  readonly target?: number;
  /** The same in an application; by default none. */
  readonly applicationTarget?: number;
}

/** Few enough that storing them is no warm-up. */
const STORED_KEYS = 20_000;
const VALUE = value(VALUE_BYTES);
export const GET: Command = read(['GET', KEY], VALUE);
const SET = write(['SET', KEY, VALUE, 'EX', '3600'], OK);
export const PLAIN_SET: Command = write(['SET', KEY, VALUE], OK);
const STORED = {
  fill: { count: STORED_KEYS, commands: [SET] },
  keys: { order: 'uniform', count: STORED_KEYS },
} as const;

export const TOKEN_BYTES = 32;
export const ACQUIRE: Command = write(['SET', KEY, value(TOKEN_BYTES), 'NX', 'PX', '600000'], OK);
export const RELEASE: Command = script(RELEASE_SCRIPT, [value(TOKEN_BYTES)], integer(1));

const HASH_SETS = ['a', 'b', 'c', 'd'].map((name) => write(['HSET', `hash:${name}`, KEY, value(180)], integer(0, 1)));
const [HASH_FIELDS, RANKED_MEMBERS, LISTS] = [50_000, 100_000, 8];
const ADD_SCORE = write(['ZINCRBY', 'ranking', '1', KEY], { kind: 'exact', text: '$' });

/** The loads of `workloads`, by the names that `--loads` takes. */
export const WORKLOADS: Readonly<Record<string, Workload>> = {
  cache: {
    ...STORED,
    actions: [
      { weight: 9, commands: [GET] },
      { weight: 1, commands: [SET] },
    ],
    applicationTarget: 1,
  },
  limiter: {
    ...repeat(
      { order: 'sliding', count: 5000, hits: 4 },
      write(['INCR', KEY], integer(1, Number.MAX_SAFE_INTEGER)),
      // The key may expire between the two commands.
      write(['PEXPIRE', KEY, '10000'], integer(0, 1)),
    ),
    target: 0.9,
    applicationTarget: 1.3,
  },
  session: {
    ...STORED,
    actions: [
      { weight: 9, commands: [GET, write(['EXPIRE', KEY, '3600'], integer(1))] },
      { weight: 1, commands: [GET, SET] },
    ],
    target: 0.65,
    applicationTarget: 1.3,
  },
  lock: { ...repeat(FRESH, ACQUIRE, RELEASE), target: 0.7, applicationTarget: 1.3 },
  hashes: {
    fill: { count: HASH_FIELDS, commands: HASH_SETS },
    keys: { order: 'uniform', count: HASH_FIELDS },
    actions: HASH_SETS.map((command) => ({ weight: 1, commands: [command] })),
    target: 0.7,
  },
  ranking: {
    fill: { count: RANKED_MEMBERS, commands: [ADD_SCORE] },
    ...repeat(
      { order: 'uniform', count: RANKED_MEMBERS },
      ADD_SCORE,
      read(['ZREVRANK', 'ranking', KEY], integer(0, RANKED_MEMBERS)),
    ),
    target: 0.7,
  },
  lists: repeat(
    { order: 'uniform', count: LISTS },
    write(['LPUSH', KEY, VALUE], integer(1, Number.MAX_SAFE_INTEGER)),
    write(['RPOP', KEY], VALUE),
  ),
};

/** In an application, all connections go where Sentinel sends them. In a database with a number, they are spread over the nodes. */
export const WORKLOAD_CHOICES: Choices = {
  loads: Object.keys(WORKLOADS),
  databases: ['application', '0', '16'],
  depths: ['1', '16'],
};
