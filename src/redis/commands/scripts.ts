import type { KeyContent } from '../../model/apply-change.js';
import type { Arguments } from './arguments.js';
import type { Looked } from './plan.js';

export interface Script {
  readonly source: Uint8Array;
  /** SHA-1 of the source in hexadecimal digits, by which clients call it. */
  readonly sha: string;
}

export interface ScriptCall {
  /** Undefined if the script may not touch any key. */
  readonly key: Uint8Array | undefined;
  readonly arguments: Arguments;
  readonly isReadOnly: boolean;
  /** Time stands still while a script runs. */
  readonly nowMs: number;
}

/** Keeps and runs the scripts of this node. */
export interface Scripts {
  /** Keeps a script, so that it can be called by its SHA-1. */
  add(source: Uint8Array): Script;
  find(sha: string): Script | undefined;
  forgetAll(): void;
  /** Whether the script compiles. One that does not is forgotten as soon as that is known. */
  isValid(script: Script): Promise<boolean>;
  /** Rejects with a RedisError if the script is not valid Lua. */
  compile(script: Script): Promise<void>;
  /** `content` is the current content of the script's key. */
  run(script: Script, call: ScriptCall, content: KeyContent | undefined): Promise<Looked>;
}
