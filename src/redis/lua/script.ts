import type { Reply } from '../commands/core/reply.js';
import type { ScriptCall } from '../commands/core/scripts.js';

/** A value for Lua. Null is nil, strings are UTF-8, and objects are tables. */
export type CallValue =
  null | boolean | number | bigint | string | Uint8Array | { readonly [field: string]: CallValue };

export interface ScriptSource {
  readonly sha: string;
  readonly source: Uint8Array;
  readonly isLibrary?: boolean;
}

/** A snapshot of Lua's memory after compiling a script. Each run of the script begins with a copy. */
export interface CompiledScript {
  readonly sha: string;
  /** Whether the `#!lua` line allows writes; undefined for a script without that line. */
  readonly writes: boolean | undefined;
  /** For a library: the name, description and flags of each function. */
  readonly functions?: Reply;
  readonly snapshot: Snapshot;
}

/** All of Lua's memory that a script can change. */
export interface Snapshot {
  readonly variables: Uint8Array;
  readonly heap: Uint8Array;
}

/** A request to a Lua interpreter (`ScriptMachine`) to run or compile one script. */
export interface ScriptRequest {
  readonly script: ScriptSource | CompiledScript;
  /** The keys and arguments to run the script with; undefined if it is only to be compiled. */
  readonly call: ScriptCall | undefined;
  /** The initial state of `math.random`: 48 random bits. */
  readonly seed: number;
  /** Whether the result should include the compiled script. */
  readonly wantsCompiled: boolean;
}

export interface ScriptResult {
  readonly reply: Reply;
  readonly logs: readonly ScriptLog[];
  /** Whether the script has compiled. If not, `reply` says why. */
  readonly isValid: boolean;
  /**
   * The newly compiled script, for caching. Undefined if it was not requested, was compiled already, or is too large.
   */
  readonly compiled: CompiledScript | undefined;
}

/** A line that a script wrote by `redis.log`. */
export interface ScriptLog {
  /** The Redis log level, from 0 to 3: debug, verbose, notice, warning. */
  readonly level: number;
  readonly message: string;
}
