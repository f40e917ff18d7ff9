import type { Client } from '@memdb/client';
import type { RespValue } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { addressOfId } from '../key-address.js';
import type { Words } from '../replies.js';
import { isTooLarge, KeyCommands } from '../target/key-commands.js';
import { ReplyLost } from '../target/settled-relay.js';
import { isItemError } from '../target/write-options.js';

/** A command for MemDB. */
export interface Step {
  readonly words: Words;
  /** The ids of the keys that it writes, and of those that it only reads. Only in an atomic database are they several. */
  readonly written: readonly string[];
  readonly read?: readonly string[];
  /** It belongs to the same transaction as the step before. */
  readonly isJoined?: boolean;
}

/** `reply` is an Error if the cluster has refused the key or a size, and undefined if it is lost. */
type OnReply = (step: Step, reply: RespValue | Error | undefined) => void;

/** How many keys of the databases 0 to 15 are written at a time. */
const KEYS_IN_FLIGHT = 256;

/** Runs steps at most once, and in their order for each key or atomic database. */
export class StepWriter {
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

  async run(steps: readonly Step[], onReply: OnReply): Promise<void> {
    const groups = new Map<string | number, Step[]>();
    for (const step of steps) {
      const [id] = step.written;
      const name = isAtomicDatabase(id.charCodeAt(0)) ? id.charCodeAt(0) : id;
      if (groups.get(name)?.push(step) === undefined) groups.set(name, [step]);
    }
    const waiting = groups.values();
    const work = async (): Promise<void> => {
      for (const group of waiting) await this.#runTogether(group, onReply);
    };
    const workers = Array.from({ length: Math.min(KEYS_IN_FLIGHT, groups.size) }, work);
    await Promise.allSettled(workers);
    await Promise.all(workers);
  }

  async #runTogether(steps: readonly Step[], onReply: OnReply): Promise<void> {
    const { key, database } = addressOfId(steps[0].written[0]);
    const commands =
      this.#commands.get(database) ??
      new KeyCommands(this.#relay, this.#timeoutMs, database === undefined ? undefined : { database });
    this.#commands.set(database, commands);
    let replies: readonly (RespValue | Error)[] = [];
    try {
      const isOneUnit = steps.every((step, at) => at === 0 || step.isJoined);
      replies = await commands.attempt(
        database === undefined ? key : undefined,
        steps.map(({ words }) => words),
        true,
        isOneUnit,
      );
    } catch (error) {
      if (isTooLarge(error) && steps.length > 1) {
        const middle = this.#middleOf(steps);
        await this.#runTogether(steps.slice(0, middle), onReply);
        return this.#runTogether(steps.slice(middle), onReply);
      }
      if (isItemError(error)) replies = steps.map(() => error);
      else if (!(error instanceof ReplyLost)) throw error;
    }
    for (const [at, step] of steps.entries()) onReply(step, replies[at]);
  }

  /** Where to divide steps: between two transactions, if there are several. */
  #middleOf(steps: readonly Step[]): number {
    const starts = steps.flatMap((step, at) => (at === 0 || step.isJoined ? [] : [at]));
    if (starts.length === 0) this.#onSplit();
    return starts[starts.length >> 1] ?? steps.length >> 1;
  }
}
