import type { AtomicDatabase } from '../../collections/atomic-database.js';
import type { Span } from '../../model/span.js';
import { readCommands, type SentCommand } from './sent-commands.js';

const TRANSACTIONS_AHEAD = 32;
const BYTES_AHEAD: number = 16 * 1024;

/** The transactions of a frame. It reads some ahead, so that their keys are fetched from memory together. Hot path. */
export class FrameTransactions {
  /** The present transaction, and where its encoding begins. */
  commands: SentCommand[] = [];
  start = 0;
  readonly #frame: Span;
  readonly #keys: AtomicDatabase;
  #ahead: SentCommand[][] = [];
  #taken = 0;
  #end: number;

  constructor(frame: Span, keys: AtomicDatabase) {
    this.#frame = frame;
    this.#keys = keys;
    this.#end = frame.start + 1;
  }

  /** Returns false after the last transaction. */
  next(): boolean {
    if (this.#taken === this.#ahead.length) this.#readAhead();
    if (this.#ahead.length === 0) return false;
    this.#keys.expect(this.#taken);
    this.commands = this.#ahead[this.#taken++];
    this.start = this.#end + 4;
    this.#end = this.#endOfTransaction(this.#end);
    return true;
  }

  #endOfTransaction(at: number): number {
    const { view, start, length } = this.#frame;
    return Math.min(at + 4 + view.getUint32(at, true), start + length);
  }

  #readAhead(): void {
    const frame = this.#frame;
    const last = Math.min(frame.start + frame.length - 4, this.#end + BYTES_AHEAD);
    const ahead: SentCommand[][] = [];
    const names: string[] = [];
    for (let at = this.#end; at < last && ahead.length < TRANSACTIONS_AHEAD; at = this.#endOfTransaction(at)) {
      const commands = readCommands(frame, at + 4, this.#endOfTransaction(at), this.#keys.pages.work);
      ahead.push(commands);
      // Most commands begin with their key.
      const args = commands.length === 0 ? [] : commands[commands.length - 1].args;
      names.push(args.length === 0 ? '' : args[0]);
    }
    this.#keys.prefetch(names);
    this.#ahead = ahead;
    this.#taken = 0;
  }
}
