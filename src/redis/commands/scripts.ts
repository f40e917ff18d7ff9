import type { Work } from '../../collections/work.js';
import type { Arguments, Words } from './arguments.js';
import type { Reply } from './reply.js';

export interface Script {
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
}

/** Runs what a script passes to `redis.call`. A failure is returned as a RedisError. */
export type CallFromScript = (words: Words, isReadOnly: boolean) => Reply;

/** Caches and runs the scripts of one thread. */
export interface Scripts {
  /** Caches a script, so that it can be called by its SHA-1. */
  add(source: string): Script;
  /** Looks up a cached script by its hexadecimal SHA-1, ignoring case. */
  find(sha: string): Script | undefined;
  forget(script: Script): void;
  forgetAll(): void;
  /** Sends a loaded script to the server's other processes, since the client's next connection may reach any of them. */
  share(script: Script): Promise<void>;
  /** Runs a script, or without a `call` only compiles it. Throws `TOO_LONG` if it needs more than `work` allows. */
  run(script: Script, call: ScriptCall | undefined, onCall: CallFromScript, work: Work): Reply;
}
