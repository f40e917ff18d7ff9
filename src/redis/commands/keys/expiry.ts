import { EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import {
  type Arguments,
  INTEGER_MAX,
  INTEGER_MIN,
  integerOf,
  numberOf,
  type OptionReader,
  optionOf,
  printableArgument,
  shortIntegerOf,
  syntaxError,
} from '../core/arguments.js';
import { type Command, commandsOf, described, READS_PART } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';
import { RedisError } from '../core/reply.js';

const { read, write } = commandsOf('keyspace');

/** The format of an expiry argument: seconds or milliseconds, relative to now or as Unix time. */
export interface ExpiryFormat {
  readonly unitMs: number;
  readonly isAbsolute: boolean;
}

export const SECONDS: ExpiryFormat = { unitMs: 1000, isAbsolute: false };
export const MILLISECONDS: ExpiryFormat = { unitMs: 1, isAbsolute: false };
export const UNIX_SECONDS: ExpiryFormat = { unitMs: 1000, isAbsolute: true };
export const UNIX_MILLISECONDS: ExpiryFormat = { unitMs: 1, isAbsolute: true };

const EXPIRY_FORMAT_BY_OPTION: ReadonlyMap<string, ExpiryFormat> = new Map([
  ['EX', SECONDS],
  ['PX', MILLISECONDS],
  ['EXAT', UNIX_SECONDS],
  ['PXAT', UNIX_MILLISECONDS],
]);

/** The expiry option of a command: EX, PX, EXAT or PXAT. Repeating one is allowed, and mixing them is an error. */
export class ExpiryOption {
  readonly #command: string;
  readonly #other: string;
  #option: string | undefined;
  #argument: string | undefined;

  /** `command` is the name for error messages. `other` is the option that it accepts besides EX, PX, EXAT and PXAT. */
  constructor(command: string, other: 'KEEPTTL' | 'PERSIST') {
    this.#command = command;
    this.#other = other;
  }

  /** Consumes an expiry option; false for any other option. Throws RedisError if two contradict each other. */
  consume(option: string, options: OptionReader): boolean {
    const form = EXPIRY_FORMAT_BY_OPTION.get(option);
    if (form === undefined && option !== this.#other) return false;
    if (this.#option !== undefined && this.#option !== option) syntaxError();
    this.#option = option;
    if (form !== undefined) this.#argument = options.value();
    return true;
  }

  get isAbsolute(): boolean {
    return this.#option?.endsWith('AT') === true;
  }

  /**
   * The expiry that the option asks for: Unix milliseconds, 0 for `PERSIST`, `keep` for `KEEPTTL`, and undefined if none
   * was given. Throws RedisError for an invalid time, or one below `least`.
   */
  expiry(nowMs: number, least = 1): number | 'keep' | undefined {
    if (this.#option === undefined) return undefined;
    const form = EXPIRY_FORMAT_BY_OPTION.get(this.#option);
    if (form === undefined) return this.#option === 'KEEPTTL' ? 'keep' : 0;
    return parseExpiryMsFrom(least, this.#argument as string, form, nowMs, this.#command);
  }
}

/** Parses an expiry argument into Unix milliseconds, which may be in the past. Throws RedisError. Hot path. */
function parseExpiryMs(argument: string, { unitMs, isAbsolute }: ExpiryFormat, nowMs: number, command: string): number {
  const base = isAbsolute ? 0 : Math.floor(nowMs);
  const short = shortIntegerOf(argument) * unitMs + base;
  if (Number.isSafeInteger(short)) return Math.min(short, EXPIRES_AT_MS_MAX);
  const ms = integerOf(argument) * BigInt(unitMs);
  if (ms < INTEGER_MIN || ms + BigInt(base) > INTEGER_MAX) throw invalidExpiryError(command);
  return Math.min(Number(ms) + base, EXPIRES_AT_MS_MAX);
}

/** Like `parseExpiryMs`, but the argument must be positive, as SET and SETEX demand. */
export function parsePositiveExpiryMs(argument: string, form: ExpiryFormat, nowMs: number, command: string): number {
  return parseExpiryMsFrom(1, argument, form, nowMs, command);
}

/** Parses `px MS` or `pxat MS` of an internal command into Unix milliseconds, and no words into 0. Throws RedisError. */
export function parseExpiryWords(words: Arguments, nowMs: number, command: string): number {
  if (words.length === 0) return 0;
  const form = EXPIRY_FORMAT_BY_OPTION.get(optionOf(words[0]));
  return form === undefined || words.length !== 2
    ? syntaxError()
    : parsePositiveExpiryMs(words[1], form, nowMs, command);
}

/** Like `parseExpiryMs`, but the argument must be at least `least`. The result is not 0, which means never. */
export function parseExpiryMsFrom(
  least: number,
  argument: string,
  form: ExpiryFormat,
  nowMs: number,
  command: string,
): number {
  if (numberOf(argument) < least) throw invalidExpiryError(command);
  return parseExpiryMs(argument, form, nowMs, command) || 1;
}

function invalidExpiryError(command: string): RedisError {
  return new RedisError(`ERR invalid expire time in '${command}' command`);
}

/** EXPIRE or a relative, with the options NX, XX, GT and LT. */
function expireCommand(name: string, form: ExpiryFormat): Command {
  return write(name, -3, (keys, args) => {
    const conditions = args.length > 2 ? parseExpireConditions(args.slice(2)) : undefined;
    const atMs = parseExpiryMs(args[1], form, keys.nowMs, name);
    const entry = keys.get(args[0]);
    if (entry === undefined || (conditions !== undefined && !allowsExpiry(conditions, entry.expiresAtMs, atMs)))
      return 0;
    keys.isExpiryAbsolute = form.isAbsolute;
    expireAt(keys, args[0], atMs);
    return 1;
  });
}

/** Sets the expiry of a key that exists. One in the past deletes the key. */
export function expireAt(keys: KeySpace, name: string, atMs: number): void {
  if (atMs > keys.nowMs) {
    keys.setExpiry(name, atMs);
    keys.notify('expire', name);
  } else if (keys.delete(name)) keys.notify('expired', name);
}

export function allowsExpiry(conditions: ReadonlySet<string>, expiresAtMs: number, atMs: number): boolean {
  // No expiry counts as the latest possible one.
  const currentMs = expiresAtMs === 0 ? Number.POSITIVE_INFINITY : expiresAtMs;
  if (conditions.has(expiresAtMs === 0 ? 'XX' : 'NX')) return false;
  return !(conditions.has('GT') && atMs <= currentMs) && !(conditions.has('LT') && atMs >= currentMs);
}

export function parseExpireConditions(options: Arguments): ReadonlySet<string> {
  const conditions = new Set<string>();
  for (const argument of options) {
    const option = optionOf(argument);
    if (!['NX', 'XX', 'GT', 'LT'].includes(option))
      throw new RedisError(`ERR Unsupported option ${printableArgument(argument)}`);
    conditions.add(option);
  }
  if (conditions.has('NX') && conditions.size > 1) {
    throw new RedisError('ERR NX and XX, GT or LT options at the same time are not compatible');
  }
  if (conditions.has('GT') && conditions.has('LT')) {
    throw new RedisError('ERR GT and LT options at the same time are not compatible');
  }
  return conditions;
}

/** Returns whether the key had an expiry. Otherwise it is not rewritten, since that would abort a WATCH on it. */
export function persist(keys: KeySpace, name: string): boolean {
  if ((keys.get(name)?.expiresAtMs ?? 0) === 0) return false;
  keys.setExpiry(name, 0);
  keys.notify('persist', name);
  return true;
}

/** The reply of TTL or a relative: -2 for what is absent, -1 for what never expires. */
export function timeLeft(expiresAtMs: number | undefined, { unitMs, isAbsolute }: ExpiryFormat, nowMs: number): number {
  if (expiresAtMs === undefined) return -2;
  if (expiresAtMs === 0) return -1;
  const ms = isAbsolute ? expiresAtMs : Math.max(0, expiresAtMs - nowMs);
  return unitMs === 1 ? Math.ceil(ms) : Math.round(ms / 1000);
}

function timeLeftCommand(name: string, form: ExpiryFormat): Command {
  const run: Command['run'] = (keys, [key]) => timeLeft(keys.get(key)?.expiresAtMs, form, keys.nowMs);
  return read(name, 2, run, { ...READS_PART, isPeek: true });
}

const USAGE = `
expire; key seconds [NX|XX|GT|LT]; Gives a key a lifetime.
pexpire; key milliseconds [NX|XX|GT|LT]; Gives a key a lifetime.
expireat; key unix-seconds [NX|XX|GT|LT]; Says when a key ends.
pexpireat; key unix-milliseconds [NX|XX|GT|LT]; Says when a key ends.
persist; key; Lets a key live for ever.
ttl; key; The seconds that a key has left.
pttl; key; The milliseconds that a key has left.
expiretime; key; When a key ends, in Unix seconds.
pexpiretime; key; When a key ends, in Unix milliseconds.
`;

export const EXPIRY_COMMANDS: readonly Command[] = described(USAGE, [
  expireCommand('expire', SECONDS),
  expireCommand('pexpire', MILLISECONDS),
  expireCommand('expireat', UNIX_SECONDS),
  expireCommand('pexpireat', UNIX_MILLISECONDS),
  write('persist', 2, (keys, [key]) => Number(persist(keys, key))),
  timeLeftCommand('ttl', SECONDS),
  timeLeftCommand('pttl', MILLISECONDS),
  timeLeftCommand('expiretime', UNIX_SECONDS),
  timeLeftCommand('pexpiretime', UNIX_MILLISECONDS),
]);
