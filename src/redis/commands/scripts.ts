import { type Arguments, integerOf } from './arguments.js';
import { RedisError, type Reply } from './reply.js';

export interface Script {
  readonly source: Uint8Array;
  /** SHA-1 of the source in hexadecimal digits, by which clients call it. */
  readonly sha: string;
}

export interface ScriptCall {
  readonly keys: Arguments;
  readonly arguments: Arguments;
  readonly isReadOnly: boolean;
  /** Shortens the time that the script may run in the worker thread, though not below a second. */
  readonly timeoutMs?: number;
}

export interface ParsedScript {
  readonly script: Script;
  readonly call: ScriptCall;
}

/** The database as one execution attempt of a Lua script sees it. Writes stay private until the caller commits them. */
export interface ScriptView {
  /**
   * Runs a command that the script passes to `redis.call`, always in the main thread. A failure is returned as a
   * RedisError. `words` (name and arguments) may be kept, but not changed. A script can cause a stack overflow anywhere
   * in this call, so an implementation must mutate only the view.
   */
  call(words: Arguments, isReadOnly: boolean): Reply;
  /**
   * The CPU cost of the script's `redis.call`s so far, in units of the time to copy one byte. It may omit a microsecond
   * per call, and the copying of arguments and replies.
   */
  readonly work: number;
}

export interface ScriptOutcome<View> {
  readonly reply: Reply;
  /** The private view of the data on which the script's final attempt ran. It holds the writes to commit. */
  readonly view: View;
}

/** Caches and runs the scripts of this node. */
export interface Scripts {
  /** True if scripts have used up their CPU budget, so that further ones wait for the next event loop iteration. */
  readonly isPaused: boolean;
  /** Caches a script, so that it can be called by its SHA-1. */
  add(source: Uint8Array): Script;
  /** Looks up a cached script by its hexadecimal SHA-1, ignoring case. */
  find(sha: Uint8Array): Script | undefined;
  forgetAll(): void;
  /** Whether the script compiles. A script that fails to compile is removed from the cache. */
  isValid(script: Script): Promise<boolean>;
  /** Compiles a script without running it. Rejects with a RedisError if it is not valid Lua. */
  compile(script: Script): Promise<void>;
  /**
   * Runs a script, synchronously if possible. A returned promise rejects with a RedisError if the script was aborted.
   * `open` creates a private view of the data for each attempt; only the view in the outcome may be committed.
   */
  run<View extends ScriptView>(
    script: Script,
    call: ScriptCall,
    open: () => View,
  ): ScriptOutcome<View> | Promise<ScriptOutcome<View>>;
}

/** What a command needs to run a script. */
export type ScriptRunning = Pick<Scripts, 'add' | 'find' | 'run'>;

const [DIGIT_0, DIGIT_1] = Buffer.from('01');

/**
 * Parses and validates EVAL's numkeys argument `count`. `left` is the number of arguments after it. Throws RedisError.
 */
export function parseKeyCount(count: Uint8Array, left: number): number {
  const isUsual = count.length === 1 && (count[0] === DIGIT_0 || count[0] === DIGIT_1);
  const keyCount = isUsual ? count[0] - DIGIT_0 : Number(integerOf(count));
  if (keyCount > left) throw new RedisError("ERR Number of keys can't be greater than number of args");
  if (keyCount < 0) throw new RedisError("ERR Number of keys can't be negative");
  return keyCount;
}
