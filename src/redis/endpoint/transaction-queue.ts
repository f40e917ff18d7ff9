import type { KeyContent } from '../../model/apply-change.js';
import type { Arguments } from '../commands/arguments.js';
import type { Command, KeyCommand, ScriptCommand, ScriptContext } from '../commands/command.js';
import type { Database } from '../commands/database.js';
import { CROSS_SLOT } from '../commands/key-view.js';
import { OK, QUEUED, RedisError, type Reply } from '../commands/reply.js';
import { type ScriptStep, transact } from '../commands/transaction.js';

interface Queued {
  readonly command: KeyCommand | ScriptCommand;
  readonly given: Arguments;
}

/** Limit for all arguments of one transaction together. */
const QUEUED_BYTES_MAX: number = 128 * 1024 * 1024;
/** Approximate memory overhead of one argument. */
const ARGUMENT_BYTES = 200;

interface Watch {
  readonly key: Uint8Array;
  readonly content: Promise<KeyContent>;
}

/** The commands between MULTI and EXEC, and the key that WATCH named before. */
export class TransactionQueue {
  readonly #database: Database;
  #queued: Queued[] | undefined;
  #queuedBytes = 0;
  #hasFailed = false;
  #watch: Watch | undefined;

  constructor(database: Database) {
    this.#database = database;
  }

  get isOpen(): boolean {
    return this.#queued !== undefined;
  }

  get watchedKey(): Uint8Array | undefined {
    return this.#watch?.key;
  }

  /** Returns its error, as `watch` does, because a thrown error would abort the open transaction. */
  open(): Reply {
    if (this.isOpen) return new RedisError('ERR MULTI calls can not be nested');
    this.#queued = [];
    this.#queuedBytes = 0;
    this.#hasFailed = false;
    return OK;
  }

  /** Only commands on keys can be part of the atomic step; any other would not run at its place in the order. */
  add(command: Command, given: Arguments): Reply {
    if (command.kind !== 'keys' && command.kind !== 'script') {
      throw new RedisError(`ERR '${command.name}' inside MULTI is not allowed`);
    }
    this.#queuedBytes += given.reduce((sum, { length }) => sum + length + ARGUMENT_BYTES, ARGUMENT_BYTES);
    if (this.#queuedBytes > QUEUED_BYTES_MAX) throw new RedisError('ERR this transaction is too long');
    this.#queued?.push({ command, given });
    return QUEUED;
  }

  /** A command was refused while the queue was open: EXEC will run none of them. */
  fail(): void {
    this.#hasFailed = true;
  }

  discard(): Reply {
    if (!this.isOpen) throw new RedisError('ERR DISCARD without MULTI');
    this.close();
    return OK;
  }

  close(): void {
    this.#queued = undefined;
    this.unwatch();
  }

  watch(keys: Arguments): Reply | Promise<Reply> {
    if (this.isOpen) return new RedisError('ERR WATCH inside MULTI is not allowed');
    const [key] = keys;
    const watched = this.#watch?.key ?? key;
    // A transaction that reads has one key.
    if (keys.some((one) => Buffer.compare(one, watched) !== 0)) throw new RedisError(CROSS_SLOT);
    this.#watch ??= { key, content: this.#database.get(key) };
    return this.#watch.content.then(() => OK);
  }

  unwatch(): Reply {
    this.#watch = undefined;
    return OK;
  }

  /** Parses the queued commands. Throws RedisError, and closes the queue, if EXEC must not run them. */
  steps(context: ScriptContext): readonly ScriptStep[] {
    if (this.#queued === undefined) throw new RedisError('ERR EXEC without MULTI');
    if (this.#hasFailed) {
      this.close();
      throw new RedisError('EXECABORT Transaction discarded because of previous errors.');
    }
    return this.#queued.map((queued) => stepOf(queued, context));
  }

  async run(steps: readonly ScriptStep[]): Promise<Reply> {
    const watch = this.#watch;
    this.close();
    return transact(this.#database, steps, watch && { key: watch.key, content: await watch.content });
  }
}

/** A command with invalid arguments becomes a step that replies with the error; the other commands still run. */
function stepOf({ command, given }: Queued, context: ScriptContext): ScriptStep {
  try {
    return command.step(given, context);
  } catch (error) {
    if (!(error instanceof RedisError)) throw error;
    return { plans: [], join: () => error };
  }
}
