import type { KeyContent } from '../../model/apply-change.js';
import type { NextContent } from '../commands/plan.js';
import { Fraction, oneLine, RedisError, type Reply, type Resp3, Resp3Reply, Status } from '../commands/reply.js';
import type { Script, ScriptCall } from '../commands/scripts.js';

/** What a script returns, in a form that passes between threads. */
export type ScriptValue =
  | null
  | number
  | bigint
  | Uint8Array
  | { readonly ok: string }
  | { readonly err: string }
  | { readonly double: number }
  | Resp3<readonly ScriptValue[]>
  | readonly ScriptValue[];

/** A value for Lua. Null is nil, and arrays and objects are tables. */
export type CallValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly CallValue[]
  | { readonly [field: string]: CallValue };

/** A request to the script thread. */
export interface ScriptRequest {
  readonly script: Script;
  /** Undefined if the script is only to be compiled. */
  readonly call: ScriptCall | undefined;
  /** The content of the script's key; undefined if it has no key. */
  readonly content: KeyContent | undefined;
  /** The first state of `math.random`: 48 random bits. */
  readonly seed: number;
}

export interface ScriptResult {
  readonly reply: ScriptValue;
  /** The new content of the key; undefined if the script did not write. */
  readonly next: NextContent | undefined;
  readonly logs: readonly ScriptLog[];
  /** Whether the script has compiled. If not, `reply` says why. */
  readonly isValid: boolean;
}

/** A line that a script wrote by `redis.log`. */
export interface ScriptLog {
  /** 0 to 3: debug, verbose, notice, warning. */
  readonly level: number;
  readonly message: string;
}

/** Converts the reply of a command to the value that `redis.call` returns after `redis.setresp(version)`. */
export function toScript(reply: Reply, version: number): CallValue {
  if (reply === null) return version === 3 ? null : false;
  if (typeof reply === 'number' || typeof reply === 'bigint' || typeof reply === 'string') return reply;
  if (reply instanceof Uint8Array) return reply;
  if (reply instanceof Fraction) return version === 3 ? { double: Number(reply.text) } : reply.text;
  if (reply instanceof RedisError) return { err: reply.message };
  if (reply instanceof Status) return { ok: reply.text };
  if (Array.isArray(reply)) return reply.map((item) => toScript(item, version));
  throw new Error('no command that scripts may call answers so');
}

/** Converts the return value of a script to the reply for the client. */
export function fromScript(value: ScriptValue): Reply {
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
  if ('ok' in value) return new Status(value.ok);
  if ('err' in value) return new RedisError(value.err);
  if ('double' in value) return new Fraction(doubleText(value.double));
  if (!('type' in value)) return value.map(fromScript);
  switch (value.type) {
    case 'map':
    case 'set':
      return new Resp3Reply({ type: value.type, plain: value.plain.map(fromScript) });
    case 'big-number':
      return new Resp3Reply({ type: value.type, plain: oneLine(value.plain) });
    default:
      return new Resp3Reply(value);
  }
}

/** The shortest text that reads as the same number, with the words of RESP3 for those that are not finite. */
function doubleText(value: number): string {
  return Object.is(value, -0) ? '-0' : `${value}`.replace('Infinity', 'inf').toLowerCase();
}
