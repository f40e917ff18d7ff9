import type { Arguments } from './arguments.js';
import type { Reply } from './reply.js';

export interface Script {
  readonly source: Uint8Array;
  /** SHA-1 of the source in hexadecimal digits, by which clients call it. */
  readonly sha: string;
}

export interface ScriptCall {
  readonly keys: Arguments;
  readonly arguments: Arguments;
  readonly isReadOnly: boolean;
}

/** The data as one attempt of a script sees it. Its writes are private until the caller of the script stores them. */
export interface ScriptView {
  /**
   * Runs a command that the script passes to `redis.call`, always in the main thread. A failure is a RedisError
   * reply. The words may be kept, but not changed. A script can cause a stack overflow anywhere in this call, so an
   * implementation must mutate only the view.
   */
  call(words: Arguments, isReadOnly: boolean): Reply;
  /**
   * The CPU cost of all calls so far, as the number of bytes that could be copied in the same time. It may omit a
   * microsecond per call, and the copying of arguments and replies.
   */
  readonly work: number;
}

export interface ScriptOutcome<View> {
  readonly reply: Reply;
  /** The view of the attempt that produced the reply. */
  readonly view: View;
}

/** Caches and runs the scripts of this node. */
export interface Scripts {
  /** Scripts have used up their budget for this turn of the event loop, so `run` would wait for the next. */
  readonly isPaused: boolean;
  /** Caches a script, so that it can be called by its SHA-1. */
  add(source: Uint8Array): Script;
  /** `sha` is case-insensitive. */
  find(sha: Uint8Array): Script | undefined;
  forgetAll(): void;
  /** Whether the script compiles. A script that fails to compile is removed from the cache. */
  isValid(script: Script): Promise<boolean>;
  /** Rejects with a RedisError if the script is not valid Lua. */
  compile(script: Script): Promise<void>;
  /**
   * Returns synchronously if the script could run at once. A promise rejects with a RedisError if the script was
   * aborted. `open` creates a view for each attempt; all views but the outcome's must be discarded.
   */
  run<View extends ScriptView>(
    script: Script,
    call: ScriptCall,
    open: () => View,
  ): ScriptOutcome<View> | Promise<ScriptOutcome<View>>;
}
