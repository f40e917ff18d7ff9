import type { OperationOptions } from '../options.js';
import type { Store } from '../request/tracing.js';
import type { CommitQueue } from './commit-queue.js';
import type { Updates } from './json-codec.js';
import type { KeyTurns } from './key-turns.js';

/** What a client's calls on one space or atomic database share. The first call that needs a part makes it. */
export interface SharedWork {
  readonly turns: KeyTurns;
  commits?: CommitQueue;
  updates?: Updates;
}

/** The work of one call, with the options that hold when it may begin. */
export type CallWork<Result> = (shared: SharedWork, options: OperationOptions | undefined) => Promise<Result>;

/** A space or an atomic database: keys that lie under one stored key. */
export interface Home {
  readonly store: Store;
  /** Undefined until `learn` has found it. */
  storedKey(): Uint8Array | undefined;
  learn?(options: OperationOptions): Promise<unknown>;
  /** Runs a call, mostly at once. */
  run<Result>(options: OperationOptions | undefined, work: CallWork<Result>): Promise<Result>;
}

/** Marks the options of a request that belongs to a running call. It must not wait for a `drop`, which waits for that call. */
export const PART_OF_CALL: unique symbol = Symbol('part of a call');

export function asPartOfCall<Options extends object>(options: Options): Options {
  return { ...options, [PART_OF_CALL]: true };
}
