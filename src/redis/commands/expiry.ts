import { type ChangeExpiry, EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import {
  type Arguments,
  INTEGER_MAX,
  INTEGER_MIN,
  integerOf,
  type OptionReader,
  optionOf,
  printableArgument,
  syntaxError,
} from './arguments.js';
import { DELETED_CONTENT, type ModifyResult, oneIfApplied, type Plan, planChange } from './plan.js';
import { RedisError, type Reply } from './reply.js';

/** The format of an expiry argument: seconds or milliseconds, relative to now or as Unix time. */
export interface ExpiryFormat {
  readonly unitMs: bigint;
  readonly isAbsolute: boolean;
}

export const SECONDS: ExpiryFormat = { unitMs: 1000n, isAbsolute: false };
export const MILLISECONDS: ExpiryFormat = { unitMs: 1n, isAbsolute: false };
export const UNIX_SECONDS: ExpiryFormat = { unitMs: 1000n, isAbsolute: true };
export const UNIX_MILLISECONDS: ExpiryFormat = { unitMs: 1n, isAbsolute: true };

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
  #argument: Uint8Array | undefined;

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

  /** The expiry that the parsed option asks for; undefined if none was given. Throws RedisError for an invalid time. */
  expiry(nowMs: number): ChangeExpiry | undefined {
    if (this.#option === undefined) return undefined;
    const form = EXPIRY_FORMAT_BY_OPTION.get(this.#option);
    if (form === undefined) return { kind: this.#option === 'KEEPTTL' ? 'keep' : 'never' };
    const ms = parsePositiveExpiryMs(this.#argument, form, nowMs, this.#command);
    return { kind: 'at', ms, unlessSet: false, isAbsolute: form.isAbsolute };
  }
}

/** Parses an expiry argument into Unix milliseconds, which may be in the past. Throws RedisError. */
function parseExpiryMs(
  argument: Uint8Array | undefined,
  { unitMs, isAbsolute }: ExpiryFormat,
  nowMs: number,
  command: string,
): number {
  const number = integerOf(argument);
  const base = isAbsolute ? 0n : BigInt(Math.floor(nowMs));
  const ms = number * unitMs;
  if (ms < INTEGER_MIN || ms + base > INTEGER_MAX) throw invalidExpiryError(command);
  return Math.min(Number(ms + base), EXPIRES_AT_MS_MAX);
}

/** Like `parseExpiryMs`, but the argument must be positive, as SET and SETEX demand. */
export function parsePositiveExpiryMs(
  argument: Uint8Array | undefined,
  form: ExpiryFormat,
  nowMs: number,
  command: string,
): number {
  if (integerOf(argument) <= 0n) throw invalidExpiryError(command);
  return parseExpiryMs(argument, form, nowMs, command);
}

function invalidExpiryError(command: string): RedisError {
  return new RedisError(`ERR invalid expire time in '${command}' command`);
}

/** Builds the operation for EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT, including the options NX, XX, GT and LT. */
export function planExpire(given: Arguments, form: ExpiryFormat, nowMs: number, command: string): Plan {
  const conditions = parseExpireConditions(given);
  const atMs = parseExpiryMs(given[1], form, nowMs, command);
  const isExpired = atMs <= nowMs;
  const { isAbsolute } = form;
  if (conditions.size === 0) {
    const effect = { kind: isExpired ? 'remove' : 'keep' } as const;
    const expiry: ChangeExpiry = isExpired ? { kind: 'keep' } : { kind: 'at', ms: atMs, unlessSet: false, isAbsolute };
    return planChange({ condition: { kind: 'present' }, effect, expiry }, oneIfApplied);
  }
  return {
    kind: 'modify',
    modify: ({ value, expiresAtMs }): ModifyResult => {
      if (value === undefined) return { reply: 0 };
      // No expiry counts as the latest possible one.
      const currentExpiryMs = expiresAtMs === 0 ? Number.POSITIVE_INFINITY : expiresAtMs;
      const isRefused =
        (conditions.has('NX') && expiresAtMs !== 0) ||
        (conditions.has('XX') && expiresAtMs === 0) ||
        (conditions.has('GT') && atMs <= currentExpiryMs) ||
        (conditions.has('LT') && atMs >= currentExpiryMs);
      if (isRefused) return { reply: 0 };
      return { reply: 1, next: isExpired ? DELETED_CONTENT : { value, expiresAtMs: atMs, isAbsolute } };
    },
  };
}

function parseExpireConditions(given: Arguments): ReadonlySet<string> {
  const conditions = new Set<string>();
  for (const argument of given.slice(2)) {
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

/** PERSIST and GETEX PERSIST. A value without an expiry is not rewritten, since that would abort a WATCH on it. */
export function planPersist(replyOf: (content: KeyContent, isExpiryRemoved: boolean) => Reply): Plan {
  return {
    kind: 'modify',
    modify: (content): ModifyResult => {
      const { value, expiresAtMs } = content;
      const isExpiryRemoved = value !== undefined && expiresAtMs !== 0;
      const reply = replyOf(content, isExpiryRemoved);
      return isExpiryRemoved ? { reply, next: { value, expiresAtMs: 0 } } : { reply };
    },
  };
}

/** TTL, PTTL, EXPIRETIME and PEXPIRETIME: -2 for an absent key, -1 for a value that never expires. */
export function planTimeLeft({ unitMs, isAbsolute }: ExpiryFormat, nowMs: number): Plan {
  return {
    kind: 'read',
    reply: ({ value, expiresAtMs }) => {
      if (value === undefined) return -2;
      if (expiresAtMs === 0) return -1;
      const ms = isAbsolute ? expiresAtMs : Math.max(0, expiresAtMs - nowMs);
      return unitMs === 1n ? Math.ceil(ms) : Math.round(ms / 1000);
    },
  };
}
