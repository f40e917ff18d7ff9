import { isUtf8 } from 'node:buffer';
import { inexactNumber, jsonParts, MemDbError } from '@memdb/protocol';
import { badArgument } from '../request/failures.js';
import { textOf } from '../request/text.js';
import type { Path } from './json-shape.js';

/** Throws MemDbError unless JavaScript can parse the stored value exactly. */
export function parseExactly(bytes: Uint8Array): { readonly text: string; readonly parsed: unknown } {
  const text = textOf(bytes).trim();
  let parsed: unknown;
  try {
    parsed = JSON.parse(!text.includes('\ufffd') || isUtf8(bytes) ? text : '');
  } catch (cause) {
    throw new MemDbError('wrong-type', 'The stored value is not JSON; read it with get or getBytes.', { cause });
  }
  const inexact = inexactNumber(text);
  if (inexact === undefined) return { text, parsed };
  throw new MemDbError(
    'wrong-type',
    `The stored value has the number ${inexact}, which JavaScript would round; read it with get.`,
  );
}

/** Refuses what would come back as something else. With a schema, which can convert it back, a value such as a date may have `toJSON`. */
export function exactJson(given: unknown, allowsToJson: boolean, outerName = ''): string {
  function check(this: Record<string, unknown>, name: string, converted: unknown): unknown {
    const value = allowsToJson && converted !== null ? converted : this[name];
    const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
    const isLeftOut = value === undefined && given !== undefined && !Array.isArray(this);
    const isPlain = ['Object', 'Array', 'String', 'Boolean', 'Null'].includes(type) || Number.isFinite(value);
    const isOpaque = type === 'Object' && hidesItsContents(value as object);
    if (isLeftOut || (isPlain && !isOpaque && value === converted)) return converted;
    const what = value === undefined || typeof value === 'number' ? String(value) : `this ${type}`;
    const place = name || outerName;
    const advice = type === 'Promise' ? 'await it' : 'convert it to text, a number, an array or a plain object';
    throw badArgument(
      `JSON cannot hold ${what}${place && ` in ${JSON.stringify(place)}`}${isOpaque ? ', which shows no fields' : ''}; ${advice}.`,
    );
  }
  try {
    // With a replacer, `stringify` takes several times as long.
    return isPlainData(given, PLAIN_DEPTH_MAX) ? JSON.stringify(given) : JSON.stringify(given, check);
  } catch (error) {
    throw error instanceof MemDbError ? error : badArgument(`JSON cannot hold the value: ${(error as Error).message}`);
  }
}

/** Whether JSON would have `{}` for an object that inherits methods or getters, and so may have private fields. */
function hidesItsContents(value: object): boolean {
  if (Object.keys(value).length !== 0) return false;
  // `Object.prototype` of any realm ends the chain.
  for (let one = Object.getPrototypeOf(value); one && Object.getPrototypeOf(one); one = Object.getPrototypeOf(one))
    if (Reflect.ownKeys(one).some((name) => name !== 'constructor')) return true;
  return false;
}

/** Deeper values, among them those with cycles, are left to the replacer. */
const PLAIN_DEPTH_MAX = 8;

/** Whether a value has nothing but text, finite numbers, booleans, null, arrays and plain objects. Hot path. */
function isPlainData(value: unknown, depth: number): boolean {
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
  if (value === null) return true;
  const prototype = Object.getPrototypeOf(value);
  if (depth === 0 || 'toJSON' in value) return false;
  if (prototype === Array.prototype) {
    for (const item of value as unknown[]) if (!isPlainData(item, depth - 1)) return false;
    return true;
  }
  if (prototype !== Object.prototype || Symbol.toStringTag in value) return false;
  for (const name in value) if (!isPlainData((value as Record<string, unknown>)[name], depth - 1)) return false;
  return true;
}

/** The JSON of an object. A field without JSON is left out. */
export function objectJson(fields: Iterable<readonly [name: string, json: string | undefined]>): string {
  return `{${[...fields].flatMap(([name, json]) => (json === undefined ? [] : `${JSON.stringify(name)}:${json}`)).join()}}`;
}

/** Sets the JSON at a path, or without one removes that field. */
export interface Edit {
  readonly path: Path;
  readonly json: string | undefined;
}

/** All other parts keep their text. An edit has no effect if its path leads through something that is not there. */
export function edited(text: string, edits: readonly Edit[], depth = 0): string {
  const isArray = text.startsWith('[');
  if (edits.length === 0 || !(isArray || text.startsWith('{'))) return text;
  const parts = new Map<string | number, string | undefined>(
    jsonParts(text).map(({ name, source }, index) => [name ?? index, source]),
  );
  const deeper = new Map<string | number, Edit[]>();
  for (const edit of edits) {
    const step = edit.path[depth];
    if (step === undefined || (isArray ? !parts.has(step) : typeof step === 'number')) continue;
    if (edit.path.length === depth + 1) parts.set(step, edit.json);
    else if (deeper.has(step)) deeper.get(step)?.push(edit);
    else deeper.set(step, [edit]);
  }
  for (const [step, inner] of deeper) {
    const part = parts.get(step);
    if (part !== undefined) parts.set(step, edited(part, inner, depth + 1));
  }
  return isArray ? `[${[...parts.values()].join()}]` : objectJson([...parts].map(([name, json]) => [`${name}`, json]));
}
