import type { Choices } from '../choices.js';
import { VALUE_BYTES } from '../generators/key-space.js';
import { type Command, integer, KEY, NIL, OK, value, type Word, write } from '../generators/load.js';
import type { Targets } from './row.js';
import { TARGETS } from './targets.js';
import { ACQUIRE, RELEASE, TOKEN_BYTES } from './workload-loads.js';

/** A Redis command that is measured on one kind of key. */
export interface SerialCommand {
  readonly command: Command;
  /** Makes each key ready for one command; it is not measured. */
  readonly before?: Command;
}

export interface SerialLoad {
  readonly title: string;
  /** The value that the plain SET beside it writes. */
  readonly value: Word;
  /** Makes a key known: a serial key with a value. */
  readonly fill: Command;
  readonly known: SerialCommand;
  readonly fresh: SerialCommand;
  /** If not those of the set-up. */
  readonly targets?: Targets;
}

export function plainSet(word: Word): Command {
  return write(['SET', KEY, word], OK);
}

const VALUE = value(VALUE_BYTES);
const TOKEN = value(TOKEN_BYTES);
const FIRST_INCR = write(['INCR', KEY], integer(1));
const EXPIRE = write(['EXPIRE', KEY, '3600'], integer(1));
export const PLAIN_SET: Command = plainSet(VALUE);
export const SET_NX: Command = write(['SET', KEY, VALUE, 'NX'], OK);
export const REFUSED_SET_NX: Command = { ...SET_NX, reply: NIL };

/** The Redis commands of `serial`, by the names that `--loads` takes. */
export const SERIAL_LOADS: Readonly<Record<string, SerialLoad>> = {
  incr: {
    title: 'INCR',
    value: '1',
    fill: FIRST_INCR,
    known: { command: write(['INCR', KEY], integer(2, Number.MAX_SAFE_INTEGER)) },
    fresh: { command: FIRST_INCR },
  },
  setnx: {
    title: 'SET NX',
    value: VALUE,
    fill: SET_NX,
    known: { command: REFUSED_SET_NX },
    fresh: { command: SET_NX },
  },
  expire: {
    title: 'EXPIRE',
    value: VALUE,
    fill: SET_NX,
    known: { command: EXPIRE },
    fresh: { before: PLAIN_SET, command: EXPIRE },
  },
  script: {
    title: 'lock release by script',
    value: TOKEN,
    fill: ACQUIRE,
    known: { before: plainSet(TOKEN), command: RELEASE },
    fresh: { before: ACQUIRE, command: RELEASE },
    targets: TARGETS.serialScript,
  },
};

export const SERIAL_CHOICES: Choices = {
  loads: [...Object.keys(SERIAL_LOADS), 'cas', 'bytes'],
  keys: ['known', 'fresh'],
  depths: ['64', '1', '16'],
};
