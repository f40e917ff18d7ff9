import type { LuaPort } from '../../ports/lua.js';
import type { Arguments } from '../commands/arguments.js';
import {
  DoubleReply,
  NULL_ARRAY,
  oneLine,
  RedisError,
  type Reply,
  type Resp3,
  Resp3Reply,
  Status,
} from '../commands/reply.js';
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

/** A value for Lua. Null is nil, and arrays, maps and objects are tables. */
export type CallValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly CallValue[]
  | ReadonlyMap<CallValue, CallValue>
  | { readonly [field: string]: CallValue };

/** What the platform provides for scripts. */
export interface Lua extends LuaPort<ScriptRequest, ScriptResult, RedisCall, CallValue> {
  /** The execution steps that a script may take in the main thread. Default `MAIN_THREAD_STEPS_MAX`. */
  readonly mainThreadSteps?: number;
}

/** A snapshot of Lua's memory after compiling a script. Each run of the script begins with a copy, in any thread. */
export interface CompiledScript {
  readonly sha: string;
  /** Whether the `#!lua` line allows writes; undefined for a script without that line. */
  readonly writes: boolean | undefined;
  readonly snapshot: Snapshot;
}

/** All of Lua's memory that a script can change. */
export interface Snapshot {
  readonly variables: Uint8Array;
  readonly heap: Uint8Array;
}

/** A request to a Lua interpreter (`ScriptMachine`) to run or compile one script. */
export interface ScriptRequest {
  readonly script: Script | CompiledScript;
  /** The keys and arguments to run the script with; undefined if it is only to be compiled. */
  readonly call: ScriptCall | undefined;
  /** The initial state of `math.random`: 48 random bits. */
  readonly seed: number;
  /** Whether the result should include the compiled script. */
  readonly wantsCompiled: boolean;
}

export interface ScriptResult {
  readonly reply: ScriptValue;
  readonly logs: readonly ScriptLog[];
  /** Whether the script has compiled. If not, `reply` says why. */
  readonly isValid: boolean;
  /**
   * The newly compiled script, for caching. Undefined if it was not requested, was compiled already, or is too large.
   */
  readonly compiled: CompiledScript | undefined;
}

/** What a script passes to `redis.call`. */
export interface RedisCall {
  readonly words: Arguments;
  readonly isReadOnly: boolean;
  /** The RESP version that the script has chosen with `redis.setresp`. */
  readonly version: number;
}

/** A line that a script wrote by `redis.log`. */
export interface ScriptLog {
  /** The Redis log level, from 0 to 3: debug, verbose, notice, warning. */
  readonly level: number;
  readonly message: string;
}

/** Converts the reply of a command to the value that `redis.call` returns after `redis.setresp(version)`. */
export function replyToLuaValue(reply: Reply, version: number): CallValue {
  if (reply === null || reply === NULL_ARRAY) return version === 3 ? null : false;
  if (typeof reply === 'number' || typeof reply === 'bigint' || typeof reply === 'string') return reply;
  if (reply instanceof Uint8Array) return reply;
  if (reply instanceof DoubleReply) return version === 3 ? { double: Number(reply.text) } : reply.text;
  if (reply instanceof RedisError) return { err: reply.message };
  if (reply instanceof Status) return { ok: reply.text };
  if (Array.isArray(reply)) return reply.map((item) => replyToLuaValue(item, version));
  if (reply instanceof Resp3Reply && Array.isArray(reply.value.plain)) {
    const items = reply.value.plain.map((item) => replyToLuaValue(item, version));
    return version === 3 ? typedTableOf(reply.value.type, items) : items;
  }
  throw new Error('no command that scripts may call answers so');
}

function typedTableOf(type: string, items: readonly CallValue[]): CallValue {
  if (type === 'map-of-pairs') return { map: new Map(items as [CallValue, CallValue][]) };
  if (type === 'set') return { set: new Map(items.map((item) => [item, true])) };
  const pairs = items.flatMap((item, at): [CallValue, CallValue][] => (at % 2 === 0 ? [[item, items[at + 1]]] : []));
  return type === 'map' ? { map: new Map(pairs) } : pairs;
}

/** Converts the return value of a script to the reply for the client. */
export function luaValueToReply(value: ScriptValue): Reply {
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
  if ('ok' in value) return new Status(value.ok);
  if ('err' in value) return new RedisError(value.err);
  if ('double' in value) return new DoubleReply(doubleText(value.double));
  if (!('type' in value)) return value.map(luaValueToReply);
  switch (value.type) {
    case 'map':
    case 'set':
    case 'pairs':
    case 'map-of-pairs':
      return new Resp3Reply({ type: value.type, plain: value.plain.map(luaValueToReply) });
    case 'big-number':
      return new Resp3Reply({ type: value.type, plain: oneLine(value.plain) });
    default:
      return new Resp3Reply(value);
  }
}

/** Formats a double as the shortest text that round-trips. Infinity and NaN are spelled as in RESP3. */
function doubleText(value: number): string {
  return Object.is(value, -0) ? '-0' : `${value}`.replace('Infinity', 'inf').toLowerCase();
}
