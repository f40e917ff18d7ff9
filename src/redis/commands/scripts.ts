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
   * reply. The words may be kept, but not changed. A script can make the stack overflow anywhere in here, so change
   * nothing but the view.
   */
  call(words: Arguments, isReadOnly: boolean): Reply;
  /**
   * The work of all calls so far, in bytes that could be copied in the same time. It need not count a microsecond for
   * each call, nor the copying of words and replies.
   */
  readonly work: number;
}

export interface ScriptOutcome<View> {
  readonly reply: Reply;
  /** That of the attempt that gave the reply. */
  readonly view: View;
}

/** Keeps and runs the scripts of this node. */
export interface Scripts {
  /** Scripts have used up this turn of the event loop, and `run` would wait for the next. */
  readonly isPaused: boolean;
  /** Keeps a script, so that it can be called by its SHA-1. */
  add(source: Uint8Array): Script;
  /** `sha` may be in any case. */
  find(sha: Uint8Array): Script | undefined;
  forgetAll(): void;
  /** Whether the script compiles. One that does not is forgotten as soon as that is known. */
  isValid(script: Script): Promise<boolean>;
  /** Rejects with a RedisError if the script is not valid Lua. */
  compile(script: Script): Promise<void>;
  /**
   * Returns the outcome itself if the script could run at once. A promise rejects with a RedisError if the script was
   * stopped. `open` is called at the start of each attempt, and nothing may be kept of any view but the outcome's.
   */
  run<View extends ScriptView>(
    script: Script,
    call: ScriptCall,
    open: () => View,
  ): ScriptOutcome<View> | Promise<ScriptOutcome<View>>;
}
