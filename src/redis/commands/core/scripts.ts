import type { Work } from '../../../collections/work.js';
import type { Rights } from '../../../model/rights.js';
import type { Arguments, Words } from './arguments.js';
import type { Reply } from './reply.js';

export const WRITE_SCRIPT_IN_READ_ONLY_ERROR = 'ERR Can not execute a script with write flag using *_ro command.';
/** Only `no-writes` has an effect. */
export const FUNCTION_FLAGS: readonly string[] = [
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
];

/** A script that is running in a thread. */
export interface SlowScript {
  /** Unix milliseconds. */
  readonly beganAtMs: number;
  /** For a function: FCALL, its name and its keys. */
  readonly words: Words;
}

export interface SlowScriptsRequest {
  readonly ofFunctions: boolean;
  readonly kills: boolean;
  /** The asker's key, if that is restricted. */
  readonly rights: Rights | undefined;
}

/** A script, or the code of a library of functions. */
export interface Script {
  readonly isLibrary: boolean;
  /** One character for each byte. */
  readonly source: string;
  /** SHA-1 of the source in hexadecimal digits, by which clients call it. */
  readonly sha: string;
  /** Whether it is known to compile. */
  isValid: boolean;
  /** Whether a call of it has written, so that further ones are not tried as a read. */
  hasWritten: boolean;
}

export interface ScriptCall {
  readonly keys: Arguments;
  readonly arguments: Arguments;
  readonly isReadOnly: boolean;
  /** Which function of a library is called. */
  readonly functionName?: string | undefined;
}

/** Runs what a script passes to `redis.call`. A failure is returned as a RedisError. */
export type CallFromScript = (words: Words, isReadOnly: boolean) => Reply;

/** Whose share of the memory a loaded script takes. The unrestricted access keys have one together. */
export const ownerOfScripts = (rights: Rights | undefined): string => rights?.owner ?? '';

/** Caches and runs the scripts of one thread. */
export interface Scripts {
  /** How often all scripts have been forgotten. */
  readonly flushes: number;
  /** The number of cached scripts. */
  readonly size: number;
  /** Caches a script, so that it can be called by its SHA-1. */
  add(source: string, isLibrary?: boolean): Script;
  /** Looks up a cached script by its hexadecimal SHA-1, ignoring case. */
  find(sha: string): Script | undefined;
  /** Keeps a valid script that was loaded, however many others are used. `owner` is from `ownerOfScripts`. */
  keep(script: Script, owner: string): void;
  forget(script: Script): void;
  forgetAll(): void;
  /** Sends a loaded script to the server's other processes, since the client's next connection may reach any of them. */
  share(script: Script, owner: string): Promise<void>;
  /** Runs a script, or without a `call` only compiles it; a library then describes its functions. Throws `TOO_LONG` if it needs more than `work` allows. */
  run(script: Script, call: ScriptCall | undefined, onCall: CallFromScript, work: Work): Reply;
}
