/** Describes a load of Redis commands. A load is plain data, so that it can be sent to a generator process. */
import { createHash } from 'node:crypto';

/** A word of a command: a text, the key of the action, or a value of so many bytes (16 at least) that begins with that key. */
export type Word = string | { readonly kind: 'key' } | { readonly kind: 'value'; readonly bytes: number };

/** The reply that a command must get: these very bytes, an integer in a range, or the key's value of so many bytes. */
export type Reply =
  | { readonly kind: 'exact'; readonly text: string }
  | { readonly kind: 'integer'; readonly min: number; readonly max: number }
  | { readonly kind: 'value'; readonly bytes: number }
  /** Of `WAITAOF`: synced by the primary and at least one replica. */
  | { readonly kind: 'synced' };

export interface Command {
  readonly words: readonly Word[];
  readonly reply: Reply;
  readonly isWrite: boolean;
  /** The Lua that the server must have loaded. */
  readonly script?: string;
}

/** Which key action number n works on. */
export type Keys =
  /** Key n. */
  | { readonly order: 'fresh' }
  /** Any of the first `count`. */
  | { readonly order: 'uniform'; readonly count: number }
  /** Any of `count` neighbours, which move on by one key every `hits` actions. So a key is used about `hits` times. */
  | { readonly order: 'sliding'; readonly count: number; readonly hits: number };

/** What one caller does with one key. It sends each command when the one before was answered. */
export interface Action {
  /** How often it is chosen, relative to the other actions of the load; a small whole number. */
  readonly weight: number;
  readonly commands: readonly Command[];
}

export interface Load {
  readonly keys: Keys;
  readonly actions: readonly Action[];
}

export const KEY: Word = { kind: 'key' };
export const FRESH: Keys = { order: 'fresh' };
export const OK: Reply = { kind: 'exact', text: '+OK\r\n' };
export const NIL: Reply = { kind: 'exact', text: '$-1\r\n' };

/** As a word, the value of the action's key; as a reply, the same value. */
export function value(bytes: number): Word & Reply {
  return { kind: 'value', bytes };
}

export function integer(min: number, max: number = min): Reply {
  return { kind: 'integer', min, max };
}

export function read(words: readonly Word[], reply: Reply): Command {
  return { words, reply, isWrite: false };
}

export function write(words: readonly Word[], reply: Reply): Command {
  return { words, reply, isWrite: true };
}

/** `EVALSHA` on the key of the action. */
export function script(source: string, args: readonly Word[], reply: Reply): Command {
  return { ...write(['EVALSHA', sha1(source), '1', KEY, ...args], reply), script: source };
}

export function scriptLoad(source: string): Command {
  return read(['SCRIPT', 'LOAD', source], { kind: 'exact', text: `$40\r\n${sha1(source)}\r\n` });
}

/** A load with a single action. */
export function repeat(keys: Keys, ...commands: Command[]): Load {
  return { keys, actions: [{ weight: 1, commands }] };
}

function sha1(source: string): string {
  return createHash('sha1').update(source).digest('hex');
}

/** How a client of Redis releases its lock. */
export const RELEASE_SCRIPT =
  'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) else return 0 end';
