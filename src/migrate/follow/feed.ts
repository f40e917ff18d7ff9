import type { RespValue } from '@memdb/protocol';
import { RespParser } from '@memdb/protocol';
import { listOf, textOf } from '../replies.js';
import { Spool, type SpoolOptions } from './spool.js';

/** A command of the source, with the database that it ran in. */
export interface SourceCommand {
  readonly database: number;
  /** In lower case. */
  readonly name: string;
  readonly args: readonly Uint8Array[];
}

/** A command, or those of a transaction or script, and the offset after them. */
export interface Unit {
  readonly commands: readonly SourceCommand[];
  readonly end: number;
}

/** One full synchronization: a snapshot, and the stream of all later writes. It outlasts the links that continue it. */
export class Feed {
  readonly snapshot: Spool;
  /** The snapshot has arrived whole. */
  hasSnapshot = false;
  readonly #stream: Spool;
  readonly #parser: RespParser = new RespParser();
  /** Offsets in the source's stream of writes. */
  readonly #start: number;
  received: number;
  /** Undefined until the snapshot is stored. */
  applied: number | undefined;
  /** The id of the source's history. It changes with a fail-over. */
  history: string;
  database = 0;
  /** The commands after a `MULTI`. */
  #transaction: SourceCommand[] | undefined;
  #next: Unit | undefined;

  constructor(history: string, offset: number, options: SpoolOptions) {
    this.history = history;
    this.#start = offset;
    this.received = offset;
    this.snapshot = new Spool(options);
    this.#stream = new Spool(options);
  }

  /** What has arrived and is not applied. */
  get waitingBytes(): number {
    return this.snapshot.bytes + this.received - (this.applied ?? this.#start);
  }

  onStream(bytes: Buffer): void {
    this.#stream.push(bytes);
    this.received += bytes.length;
  }

  onSnapshotStored(database: number): void {
    this.applied = this.#start;
    this.database = database;
  }

  /** The next unit, until `skip` is called. Undefined if it has not arrived whole. */
  peek(): Unit | undefined {
    while (this.#next === undefined) {
      const words = this.#parser.next();
      if (words !== undefined) this.#onCommand(words);
      else {
        const bytes = this.#stream.take();
        if (bytes === undefined) break;
        this.#parser.push(bytes);
      }
    }
    return this.#next;
  }

  skip(): void {
    this.#next = undefined;
  }

  #onCommand(words: RespValue): void {
    const [first, ...args] = listOf(words) as Uint8Array[];
    const name = textOf(first).toLowerCase();
    if (name === 'multi') this.#transaction = [];
    else if (name === 'select') this.database = Number(textOf(args[0]));
    const commands = this.#transaction ?? [];
    if (!['multi', 'select', 'exec'].includes(name)) commands.push({ database: this.database, name, args });
    if (name === 'exec') this.#transaction = undefined;
    if (this.#transaction === undefined) this.#next = { commands, end: this.#start + this.#parser.offset };
  }

  close(): void {
    this.snapshot.clear();
    this.#stream.clear();
  }
}
