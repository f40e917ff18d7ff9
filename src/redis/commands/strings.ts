import { type ChangeCondition, type ChangeExpiry, collectionTypeName, VALUE_BYTES_HARD_MAX } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import { recordBytes } from '../../model/record.js';
import { type Arguments, integerOf, OptionReader, optionOf, syntaxError, wrongArity } from './arguments.js';
import { type ExpiryFormat, ExpiryOption, parsePositiveExpiryMs, planPersist } from './expiry.js';
import { DELETED_CONTENT, type ModifyResult, type NextContent, oneIfApplied, type Plan, planChange } from './plan.js';
import { OK, RedisError, type Reply, Status, WRONG_TYPE_ERROR } from './reply.js';

const NO_BYTES = new Uint8Array(0);
/**
 * The maximum value size under any configuration. Checked early, so that a huge value is never built only to be
 * refused.
 */
export const STRING_BYTES_MAX: number = VALUE_BYTES_HARD_MAX;
export const STRING_TOO_LONG = 'ERR string exceeds maximum allowed size (proto-max-bulk-len)';

type WithValue = Pick<KeyContent, 'value' | 'collection'>;

/** The key's string; undefined if the key is absent. Throws RedisError if it holds a collection. */
export function stringOf({ value, collection }: WithValue): Uint8Array | undefined {
  if (collection !== undefined) throw new RedisError(WRONG_TYPE_ERROR);
  return value;
}

const valueOrNil = (content: WithValue): Reply => stringOf(content) ?? null;
const valueLength = (content: WithValue): Reply => stringOf(content)?.length ?? 0;

/** MGET shows a collection as nil. */
export function planGetIfString(): Plan {
  return { kind: 'read', reply: ({ value, collection }) => (collection === undefined ? (value ?? null) : null) };
}

export function planGet(): Plan {
  return { kind: 'read', reply: valueOrNil };
}

/** The new content of a key after a write: the value with its expiry, or a deletion if it has already expired. */
function contentAfterWrite(value: Uint8Array, expiresAtMs: number, nowMs: number, isAbsolute = false): NextContent {
  const isExpired = expiresAtMs !== 0 && expiresAtMs <= nowMs;
  return isExpired ? DELETED_CONTENT : { value, expiresAtMs, isAbsolute };
}

/**
 * Builds the operation for SET. It needs Paxos only with a condition, GET or KEEPTTL; otherwise it is a quorum write.
 */
export function planSet(given: Arguments, nowMs: number): Plan {
  const [, value] = given;
  const { condition, expiry, returnsOldValue } = parseSetOptions(given, nowMs);
  const atMs = expiry.kind === 'at' ? expiry.ms : 0;
  if (condition === undefined && !returnsOldValue && expiry.kind !== 'keep') {
    return {
      kind: 'write',
      next: contentAfterWrite(value, atMs, nowMs, expiry.kind === 'at' && expiry.isAbsolute),
      reply: OK,
    };
  }
  const isExpired = atMs !== 0 && atMs <= nowMs;
  return {
    kind: 'change',
    change: {
      condition: condition ?? { kind: 'none' },
      effect: isExpired ? { kind: 'remove' } : { kind: 'put', value },
      expiry: isExpired ? { kind: 'keep' } : expiry,
      tells: returnsOldValue ? 'before' : 'nothing',
    },
    reply: ({ applied, value: before }) => (returnsOldValue ? (before ?? null) : applied ? OK : null),
  };
}

interface SetOptions {
  readonly condition: ChangeCondition | undefined;
  readonly expiry: ChangeExpiry;
  readonly returnsOldValue: boolean;
}

function parseSetOptions(given: Arguments, nowMs: number): SetOptions {
  const options = new OptionReader(given, 2);
  const lifetime = new ExpiryOption('set', 'KEEPTTL');
  let condition: ChangeCondition | undefined;
  let returnsOldValue = false;
  while (!options.isExhausted) {
    const option = options.option();
    if (option === 'GET') returnsOldValue = true;
    else if (!lifetime.consume(option, options)) {
      const next = parseSetCondition(option, options);
      if (condition !== undefined && condition.kind !== next.kind) syntaxError();
      condition = next;
    }
  }
  return { condition, expiry: lifetime.expiry(nowMs) ?? { kind: 'never' }, returnsOldValue };
}

function parseSetCondition(option: string, options: OptionReader): ChangeCondition {
  switch (option) {
    case 'NX':
      return { kind: 'absent' };
    case 'XX':
      return { kind: 'present' };
    case 'IFEQ':
      return { kind: 'value', value: options.value() };
    case 'IFNE':
      return { kind: 'otherValue', value: options.value() };
    default:
      return syntaxError();
  }
}

/** Builds the write for SETEX and PSETEX, which set a value with a TTL. */
export function planSetWithTtl(given: Arguments, form: ExpiryFormat, nowMs: number, command: string): Plan {
  const [, lifetime, value] = given;
  return {
    kind: 'write',
    next: contentAfterWrite(value, parsePositiveExpiryMs(lifetime, form, nowMs, command), nowMs),
    reply: OK,
  };
}

/** Builds the operation for SETNX, which sets the key only if it is absent. */
export function planSetIfAbsent([, value]: Arguments): Plan {
  const effect = { kind: 'put', value } as const;
  return planChange({ condition: { kind: 'absent' }, effect, expiry: { kind: 'never' } }, oneIfApplied);
}

/** Builds the operation for GETSET, which sets a value and returns the old one. */
export function planGetSet([, value]: Arguments): Plan {
  return planChange({ effect: { kind: 'put', value }, expiry: { kind: 'never' }, tells: 'before' }, valueOrNil);
}

/** Builds the operation for GETDEL, which deletes the key and returns its value. */
export function planGetAndDelete(): Plan {
  return planChange({ condition: { kind: 'present' }, effect: { kind: 'remove' }, tells: 'before' }, valueOrNil);
}

/** GETEX: a plain read, unless it has an expiry option. */
export function planGetAndExpire(given: Arguments, nowMs: number): Plan {
  const options = new OptionReader(given, 1);
  if (options.isExhausted) return planGet();
  const lifetime = new ExpiryOption('getex', 'PERSIST');
  while (!options.isExhausted) if (!lifetime.consume(options.option(), options)) syntaxError();
  const expiry = lifetime.expiry(nowMs) ?? { kind: 'keep' };
  if (expiry.kind === 'never') return planPersist(valueOrNil);
  const isExpired = expiry.kind === 'at' && expiry.ms <= nowMs;
  const effect = { kind: isExpired ? 'remove' : 'keep' } as const;
  return planChange({ condition: { kind: 'present' }, effect, expiry, tells: 'before' }, valueOrNil);
}

/** APPEND replies with the new length. */
export function planAppend([, tail]: Arguments): Plan {
  return planChange({ effect: { kind: 'append', value: tail }, tells: 'after' }, valueLength);
}

export function planStrlen(): Plan {
  return { kind: 'read', reply: valueLength };
}

/** GETRANGE: negative offsets count from the end, and the last offset is inclusive. */
export function planGetRange([, first, last]: Arguments): Plan {
  const [from, to] = [integerOf(first), integerOf(last)];
  return {
    kind: 'read',
    reply: (content) => {
      const value = stringOf(content) ?? NO_BYTES;
      const length = BigInt(value.length);
      const place = (offset: bigint): bigint => {
        const at = offset < 0n ? offset + length : offset;
        return at < 0n ? 0n : at;
      };
      const start = place(from);
      const end = place(to) >= length ? length - 1n : place(to);
      if ((from < 0n && to < 0n && from > to) || start > end) return NO_BYTES;
      return value.subarray(Number(start), Number(end) + 1);
    },
  };
}

/** SETRANGE: a gap between the end of the value and the offset is filled with zero bytes. */
export function planSetRange([, offset, part]: Arguments): Plan {
  const at = integerOf(offset);
  if (at < 0n) throw new RedisError('ERR offset is out of range');
  return {
    kind: 'modify',
    modify: (content): ModifyResult => {
      const value = stringOf(content) ?? NO_BYTES;
      if (part.length === 0) return { reply: value.length };
      return { reply: Math.max(value.length, Number(at) + part.length), patch: { at: Number(at), part } };
    },
  };
}

/** DELEX: deletes the key, optionally only if its value equals (IFEQ) or differs from (IFNE) the given one. */
export function planDeleteIf(given: Arguments): Plan {
  if (given.length === 1) return { kind: 'delete' };
  if (given.length !== 3) throw wrongArity('delex');
  const [, word, value] = given;
  const option = optionOf(word);
  if (option !== 'IFEQ' && option !== 'IFNE') syntaxError();
  return planConditionalDelete({ kind: option === 'IFEQ' ? 'value' : 'otherValue', value });
}

export function planConditionalDelete(condition: ChangeCondition): Plan {
  const change = { condition, effect: { kind: 'remove' }, tells: 'before' } as const;
  // An absent key satisfies IFNE, but does not count as deleted.
  return planChange(change, ({ applied, value }) => (applied && value !== undefined ? 1 : 0));
}

/** MEMORY USAGE: the bytes that the key's record, or its elements, take on each replica. */
export function planMemoryUsage(key: Uint8Array, given: Arguments): Plan {
  const options = new OptionReader(given, 0);
  while (!options.isExhausted) {
    if (options.option() !== 'SAMPLES') syntaxError();
    if (integerOf(options.value()) < 0n) syntaxError();
  }
  return {
    kind: 'read',
    reply: ({ value, collection }) =>
      value === undefined ? null : recordBytes(key.length, value.length) + (collection?.bytes ?? 0),
  };
}

/** The type of a key, as TYPE spells it. */
export function typeNameOf({ value, collection }: WithValue): string {
  return value === undefined ? 'none' : (collectionTypeName(collection?.type ?? 0) ?? 'string');
}

export function planType(): Plan {
  return { kind: 'read', reply: (content) => new Status(typeNameOf(content)) };
}
