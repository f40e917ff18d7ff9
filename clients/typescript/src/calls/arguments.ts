import { isPromise } from 'node:util/types';
import {
  ALL_REPLIES,
  briefCopy,
  KEY_BYTES_HARD_MAX,
  type MemDbError,
  QUORUM_REPLIES,
  REPLICAS_MAX,
  VALUE_BYTES_HARD_MAX,
} from '@memdb/protocol';
import type { Key, Value, WatchOptions } from '../options.js';
import { badArgument, keyLengthError, shownArgument, valueTooLarge } from '../request/failures.js';
import { isValidKeyLength } from '../request/key-scratch.js';
import { byteLength, bytesOf, isBytes, ownBytesOf } from '../request/text.js';
import { tagOf } from '../request/time.js';

/** Returns an error if a key or value is neither a string nor bytes, and otherwise undefined. */
export function typeErrorOf(content: unknown): MemDbError | undefined {
  if (typeof content === 'string' || isBytes(content)) return undefined;
  const type = content === null ? 'null' : typeof content;
  return badArgument(`keys and values are strings or Uint8Arrays, not ${type}.${adviceForContent(content)}`);
}

/**
 * Throws MemDbError for a name that is of a wrong type or has half of a surrogate pair. UTF-8 has one
 * character for all those halves, so different names would become one. Hot path.
 */
export function checkedName<Name extends Key>(name: Name): Name {
  if (typeof name === 'string' ? name.isWellFormed() : isBytes(name)) return name;
  throw (
    typeErrorOf(name) ??
    badArgument(
      `${shownArgument(name.slice(0, 100))} has half of a surrogate pair, as if it was cut inside an emoji. A name cannot have that: cut at whole characters, or call toWellFormed().`,
    )
  );
}

function adviceForContent(content: unknown): string {
  if (isPromise(content)) return ' Await the promise first.';
  if (content === null || !['object', 'number', 'boolean'].includes(typeof content)) return '';
  return ' Store other values with db.json().set(key, value), and make a key of several parts with keyOf.';
}

function sizeErrorOf(value: Value): MemDbError | undefined {
  // A character takes at most three bytes, so only values near the limit need to be measured.
  if (value.length * 3 <= VALUE_BYTES_HARD_MAX) return undefined;
  return byteLength(value) > VALUE_BYTES_HARD_MAX ? valueTooLarge() : undefined;
}

/** Throws MemDbError for a key or value of a wrong type or size. */
export function checkedContent(content: Key | Value): Value {
  const problem = typeErrorOf(content) ?? sizeErrorOf(content);
  if (problem !== undefined) throw problem;
  return content;
}

/** Converts a key or value to bytes, without copying a byte array. Throws MemDbError for a wrong type or size. */
export function checkedBytes(content: Key | Value): Uint8Array {
  return bytesOf(checkedContent(content));
}

/** Like `checkedContent`, but copies bytes, since a program may change those once its call has returned. Hot path. */
export function ownValue(value: Value): Value {
  checkedContent(value);
  return typeof value === 'string' ? value : briefCopy(value, 0, value.length);
}

/**
 * Like `ownValue`, for a value to compare with. Half of a surrogate pair is stored as U+FFFD, so text that has one equals no value
 * that a read can return. It gets a byte that no text has.
 */
export function comparedValue(value: Value): Value {
  const own = ownValue(value);
  return typeof own === 'string' && !own.isWellFormed() ? Buffer.concat([Uint8Array.of(0xff), bytesOf(own)]) : own;
}

/** Like `ownValue`, for a key. Reads and deletions allow longer ones, which older nodes may have stored. Hot path. */
export function ownKey(name: Key, isStored = true): Key {
  checkedName(name);
  // A character takes at most three bytes, so short text need not be measured.
  const length = 3 * name.length <= KEY_BYTES_HARD_MAX ? name.length : byteLength(name);
  if (!isValidKeyLength(length, isStored)) throw keyLengthError(length);
  return typeof name === 'string' ? name : ownBytesOf(name);
}

/** Converts the key of a serial operation to bytes, without copying a byte array. Throws MemDbError if it is invalid. */
export function checkedKeyBytes(name: Key): Uint8Array {
  const key = bytesOf(checkedName(name));
  if (!isValidKeyLength(key.length)) throw keyLengthError(key.length);
  return key;
}

/** Like `checkedKeyBytes`, but a copy, since a program may change its bytes once the call has returned. Hot path. */
export function ownKeyBytes(name: Key): Uint8Array {
  return checkedKeyBytes(checkedPrefixBytes(name));
}

/**
 * Throws MemDbError unless `signal` works like an AbortSignal; those of other libraries are accepted. It is checked
 * before the operation begins, because the caller could not catch a later TypeError.
 */
export function checkSignal(signal: AbortSignal): void {
  const { addEventListener, removeEventListener }: Partial<AbortSignal> = signal ?? {};
  if (typeof addEventListener === 'function' && typeof removeEventListener === 'function') return;
  throw badArgument('signal must be an AbortSignal: pass controller.signal, not the controller.');
}

export function encodeRequiredReplies(replies: 'quorum' | 'all' | number): number {
  if (replies === 'quorum') return QUORUM_REPLIES;
  if (replies === 'all') return ALL_REPLIES;
  if (Number.isInteger(replies) && replies >= 1 && replies <= REPLICAS_MAX) return replies;
  throw badArgument(`replies must be 'quorum', 'all' or a number from 1 to ${REPLICAS_MAX}, not ${replies}.`);
}

/** Validates a key prefix or counter name and returns a copy of its bytes. Throws MemDbError if it is invalid. */
export function checkedPrefixBytes(prefix: Key): Uint8Array {
  checkedName(prefix);
  const mayBeLong = 3 * prefix.length > KEY_BYTES_HARD_MAX;
  if (mayBeLong && byteLength(prefix) > KEY_BYTES_HARD_MAX) throw keyLengthError(byteLength(prefix));
  return ownBytesOf(prefix);
}

/** Returns the prefix of a listing or a watch. Throws MemDbError if it is invalid. */
export function prefixOf(options: Pick<WatchOptions, 'prefix'> | undefined): Uint8Array {
  return checkedPrefixBytes(options?.prefix ?? '');
}

export function isIterableObject(given: unknown): given is Iterable<unknown> {
  return typeof given === 'object' && given !== null && Symbol.iterator in given;
}

/** The keys of a `getMany`. Throws MemDbError for a single key, whose characters would be taken for keys. */
export function checkedKeys(keys: Iterable<Key>): Key[] {
  if (isIterableObject(keys) && !isBytes(keys)) return [...keys];
  throw badArgument("keys are an array or another iterable, such as ['a', 'b'].");
}

/** The pairs of an array, a `Map` or another iterable. Throws MemDbError for other entries. The caller checks their parts. */
export function checkedPairs<Second>(pairs: Iterable<readonly [Value, Second]>): (readonly [Value, Second])[] {
  const all = isIterableObject(pairs) ? [...pairs] : undefined;
  if (all?.every((pair) => Array.isArray(pair) && pair.length <= 2)) return all;
  throw badArgument('entries are a Map or an array of pairs; convert an object with Object.entries.');
}

/** The fields of an argument that have a value, and are not among the `known` ones. */
export function otherFieldsOf(given: object, known: readonly string[]): string[] {
  return Object.keys(given).filter((name) => !known.includes(name) && given[name as never] !== undefined);
}

/**
 * Throws MemDbError unless the argument of `compareAndSet` means what it says. A missing field stands for no value, so a
 * misspelt one would delete the key. Beside both fields, others do no harm unless they are meant as options.
 */
export function checkComparison(comparison: object): void {
  const usage = 'compareAndSet takes (key, { expected, next }, options)';
  if (!hasNamedFields(comparison)) throw badArgument(`${usage}; cas takes (key, expected, next).`);
  const isComplete = 'expected' in comparison && 'next' in comparison;
  for (const name of otherFieldsOf(comparison, ['expected', 'next']))
    if (!isComplete || /^(ttl|expir|lease|timeout|signal|[ep]x$)/i.test(name))
      throw badArgument(`${usage}, and a comparison has no ${name}.`);
}

/** A `Date`, a promise, a `Temporal` value and all other objects of the platform have a tag of their own. Hot path. */
function hasNamedFields(given: unknown): boolean {
  return tagOf(given) === '[object Object]' && !(Symbol.iterator in (given as object));
}

/** Returns the options, to be taken apart or copied. Throws MemDbError if they are something else, such as a number. */
export function checkedOptions<Options extends object>(options: Options): Options {
  if (hasNamedFields(options)) return options;
  throw badArgument(
    `options are an object, such as { timeoutMs: 5000 } or a write's { ttlMs: 60_000 }, not ${shownArgument(options)}.`,
  );
}
