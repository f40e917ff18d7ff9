import type { KeyContent } from '../../model/apply-change.js';
import type { NextContent } from '../commands/plan.js';
import { Fraction, RedisError, type Reply, Status } from '../commands/reply.js';
import type { Script, ScriptCall } from '../commands/scripts.js';

/** A value that passes between Lua and commands, and between threads. It has only the types that Redis converts. */
export type ScriptValue =
  /** Nil of the protocol, false or nil of Lua. */
  null | number | bigint | Uint8Array | { readonly ok: string } | { readonly err: string } | readonly ScriptValue[];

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
}

/** A line that a script wrote by `redis.log`. */
export interface ScriptLog {
  /** 0 to 3: debug, verbose, notice, warning. */
  readonly level: number;
  readonly message: string;
}

/** Converts the reply of a command to the value that `redis.call` returns. */
export function toScript(reply: Reply): ScriptValue {
  if (reply === null || typeof reply === 'number' || reply instanceof Uint8Array) return reply;
  if (typeof reply === 'bigint') return Number(reply);
  if (typeof reply === 'string') return Buffer.from(reply);
  if (reply instanceof Fraction) return Buffer.from(reply.text);
  if (reply instanceof RedisError) return { err: reply.message };
  if (reply instanceof Status) return { ok: reply.text };
  if (Array.isArray(reply)) return reply.map(toScript);
  throw new Error('no command that scripts may call answers so');
}

/** Converts the return value of a script to the reply for the client. */
export function fromScript(value: ScriptValue): Reply {
  if (value === null || typeof value !== 'object' || value instanceof Uint8Array) return value;
  if ('ok' in value) return new Status(value.ok);
  if ('err' in value) return new RedisError(value.err);
  return value.map(fromScript);
}
