import type { KeyContent } from '../model/apply-change.js';
import type { Span } from '../model/span.js';
import type { PageReader } from './page-reader.js';

/**
 * The input for running Redis commands on one key: the commands of a `query` or `execute` request, and the key's
 * content.
 */
export interface CommandsCall {
  /** The encoded commands (PROTOCOL.md, "Commands"). */
  readonly commands: Span;
  readonly isReadOnly: boolean;
  /** The key's current content. Its `collection`, if set, is a full `Collection` and not just a summary. */
  readonly content: KeyContent;
  /** The key as it is stored. It is valid only until the executor returns. */
  readonly key: Span;
  readonly hash: number;
  /** The number of the Redis database to which the key belongs. If that is atomic, the key is its root. */
  readonly database: number;
  /** Size limit in bytes for each argument of the commands. */
  readonly valueBytesMax: number;
  readonly pages: PageReader;
  /**
   * Whether this node has all tree pages of a collection that is to be copied from another key. If not, starts fetching
   * them from that key's replicas.
   */
  readonly obtainPages: (hash: number, root: Uint8Array, sourceHash: number) => boolean;
}

export interface CommandsOutcome {
  /** The commands' encoded replies, and the messages that scripts published. The next call may overwrite the buffer. */
  readonly reply: Span;
  /** The key's new content; undefined if nothing was written. */
  readonly next: Omit<KeyContent, 'stamp'> | undefined;
  /** The keys of an atomic database for which a blocked client may be waiting. */
  readonly readyKeys: Iterable<string> | undefined;
}

/**
 * Runs Redis commands on a key's content without side effects. The caller's Paxos round stores the outcome or discards
 * it.
 */
export interface CommandExecutor {
  /**
   * Runs the commands synchronously. Returns undefined if they include a script that is too slow for that. Hot path.
   */
  runNow(call: CommandsCall): CommandsOutcome | undefined;
  /**
   * Runs the commands asynchronously, for slow scripts. `call` must not change until the promise resolves; it never
   * rejects. A script that runs too long fails early enough for its error to be decided before `deadlineMs`.
   */
  run(call: CommandsCall, deadlineMs: number): Promise<CommandsOutcome>;
}
