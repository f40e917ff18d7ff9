import type { Choices } from '../choices.js';
import { VALUE_BYTES } from '../generators/key-space.js';
import {
  type Command,
  FRESH,
  integer,
  KEY,
  type Load,
  OK,
  read,
  repeat,
  script,
  value,
  write,
} from '../generators/load.js';

export interface Workload extends Load {
  /** Before the load begins, each of the first `count` keys gets this command. */
  readonly fill?: { readonly count: number; readonly command: Command };
}

/** Few enough that storing them is no warm-up. */
const STORED_KEYS = 20_000;
const VALUE = value(VALUE_BYTES);
const GET = read(['GET', KEY], VALUE);
const SET = write(['SET', KEY, VALUE, 'EX', '3600'], OK);
const STORED = { fill: { count: STORED_KEYS, command: SET }, keys: { order: 'uniform', count: STORED_KEYS } } as const;

export const TOKEN_BYTES = 32;
export const ACQUIRE: Command = write(['SET', KEY, value(TOKEN_BYTES), 'NX', 'PX', '600000'], OK);
export const RELEASE: Command = script(
  'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end',
  [value(TOKEN_BYTES)],
  integer(1),
);

/** The loads of `workloads`, by the names that `--loads` takes. */
export const WORKLOADS: Readonly<Record<string, Workload>> = {
  cache: {
    ...STORED,
    actions: [
      { weight: 9, commands: [GET] },
      { weight: 1, commands: [SET] },
    ],
  },
  limiter: {
    ...repeat(
      { order: 'sliding', count: 5000, hits: 4 },
      write(['INCR', KEY], integer(1, Number.MAX_SAFE_INTEGER)),
      // The key may expire between the two commands.
      write(['PEXPIRE', KEY, '10000'], integer(0, 1)),
    ),
  },
  session: {
    ...STORED,
    actions: [
      { weight: 9, commands: [GET, write(['EXPIRE', KEY, '3600'], integer(1))] },
      { weight: 1, commands: [GET, SET] },
    ],
  },
  lock: repeat(FRESH, ACQUIRE, RELEASE),
};

export const WORKLOAD_CHOICES: Choices = { loads: Object.keys(WORKLOADS), depths: ['1', '16'] };
