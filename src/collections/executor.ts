import type { KeyContent } from '../model/apply-change.js';
import type { Span } from '../model/span.js';
import type { PageReader } from './page-reader.js';

/** The commands of a `query` or `execute`, and the key that they run on. */
export interface CommandsCall {
  /** The encoded commands (PROTOCOL.md, "Commands"). */
  readonly commands: Span;
  readonly isReadOnly: boolean;
  /** A collection in it is a `Collection`. */
  readonly content: KeyContent;
  readonly hash: number;
  /** No argument may be longer. */
  readonly valueBytesMax: number;
  readonly pages: PageReader;
  /** Whether this node holds all pages of another key's root. If not, it begins to pull them from that key's replicas. */
  readonly obtainPages: (hash: number, root: Uint8Array, sourceHash: number) => boolean;
}

export interface CommandsOutcome {
  /** The encoded replies and messages. It may be overwritten by the next call. */
  readonly reply: Span;
  /** The key's new content; undefined if nothing was written. */
  readonly next: Omit<KeyContent, 'stamp'> | undefined;
}

/** Runs Redis commands on a key's content. It changes nothing: a round stores the outcome, or discards it. */
export interface CommandExecutor {
  /** Undefined if the commands include a script that cannot end within this turn. Hot path. */
  runNow(call: CommandsCall): CommandsOutcome | undefined;
  /** The call must stay unchanged until the promise is settled. It never rejects. */
  run(call: CommandsCall): Promise<CommandsOutcome>;
}
