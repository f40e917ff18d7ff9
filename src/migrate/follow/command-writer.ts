import type { Client } from '@memdb/client';
import type { RespValue } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { addressOfId } from '../key-address.js';
import type { Words } from '../replies.js';
import { isTooLarge, KeyCommands } from '../target/key-commands.js';
import { ReplyLost } from '../target/settled-relay.js';
import { isItemError } from '../target/write-options.js';

/** A command for MemDB. */
export interface TargetWrite {
  readonly words: Words;
  /** The ids of the keys that it writes, and of those that it only reads. Only in an atomic database are they several. */
  readonly written: readonly string[];
  readonly read?: readonly string[];
  /** It belongs to the same transaction as the write before. */
  readonly isJoined?: boolean;
}

/** `reply` is an Error if the cluster has refused the key or a size, and undefined if it is lost. */
type OnReply = (write: TargetWrite, reply: RespValue | Error | undefined) => void;

/** How many keys of the databases 0 to 15 are written at a time. */
const KEYS_IN_FLIGHT = 256;

/** Runs writes at most once, and in their order for each key or atomic database. */
export class CommandWriter {
  readonly #relay: Pick<Client, 'relayCommands'>;
  readonly #timeoutMs: number;
  readonly #onSplit: () => void;
  /** By the number of an atomic database. */
  readonly #commands: Map<number | undefined, KeyCommands> = new Map();

  /** `onSplit` is called if a transaction is too large for one operation. */
  constructor(relay: Pick<Client, 'relayCommands'>, timeoutMs: number, onSplit: () => void) {
    this.#relay = relay;
    this.#timeoutMs = timeoutMs;
    this.#onSplit = onSplit;
  }

  async run(writes: readonly TargetWrite[], onReply: OnReply): Promise<void> {
    const groups = new Map<string | number, TargetWrite[]>();
    for (const write of writes) {
      const [id] = write.written;
      const name = isAtomicDatabase(id.charCodeAt(0)) ? id.charCodeAt(0) : id;
      if (groups.get(name)?.push(write) === undefined) groups.set(name, [write]);
    }
    const waiting = groups.values();
    const work = async (): Promise<void> => {
      for (const group of waiting) await this.#runTogether(group, onReply);
    };
    const workers = Array.from({ length: Math.min(KEYS_IN_FLIGHT, groups.size) }, work);
    await Promise.allSettled(workers);
    await Promise.all(workers);
  }

  async #runTogether(writes: readonly TargetWrite[], onReply: OnReply): Promise<void> {
    const { key, database } = addressOfId(writes[0].written[0]);
    const commands =
      this.#commands.get(database) ??
      new KeyCommands(this.#relay, this.#timeoutMs, database === undefined ? undefined : { database });
    this.#commands.set(database, commands);
    let replies: readonly (RespValue | Error)[] = [];
    try {
      const isOneUnit = writes.every((write, at) => at === 0 || write.isJoined);
      replies = await commands.attempt(
        database === undefined ? key : undefined,
        writes.map(({ words }) => words),
        true,
        isOneUnit,
      );
    } catch (error) {
      if (isTooLarge(error) && writes.length > 1) {
        const middle = this.#middleOf(writes);
        await this.#runTogether(writes.slice(0, middle), onReply);
        return this.#runTogether(writes.slice(middle), onReply);
      }
      if (isItemError(error)) replies = writes.map(() => error);
      else if (!(error instanceof ReplyLost)) throw error;
    }
    for (const [at, write] of writes.entries()) onReply(write, replies[at]);
  }

  /** Where to divide writes: between two transactions, if there are several. */
  #middleOf(writes: readonly TargetWrite[]): number {
    const starts = writes.flatMap((write, at) => (at === 0 || write.isJoined ? [] : [at]));
    if (starts.length === 0) this.#onSplit();
    return starts[starts.length >> 1] ?? writes.length >> 1;
  }
}
