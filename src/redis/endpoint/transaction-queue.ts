import { textBytes } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { type Arguments, integerOf } from '../commands/arguments.js';
import { WatchedKeys } from '../commands/atomic/watched-keys.js';
import type { Command, ServerContext } from '../commands/command.js';
import type { Database } from '../commands/database.js';
import { ROOT_KEY } from '../commands/database-prefix.js';
import { CROSS_SLOT_ERROR, SEVERAL_KEYS_ERROR } from '../commands/key-view.js';
import { NULL_ARRAY, OK, QUEUED, RedisError, type Reply } from '../commands/reply.js';
import { type ParsedCommandOrScript, runTransaction, type Watched, watchedVersion } from '../commands/transaction.js';

/** A command queued by MULTI, as a function that EXEC calls to parse its arguments. It may throw RedisError. */
type QueuedCommand = (context: ServerContext) => ParsedCommandOrScript;

/** Limit for all arguments of one transaction together. */
const QUEUED_BYTES_MAX: number = 128 * 1024 * 1024;
/** Approximate memory overhead of one argument. */
const ARGUMENT_OVERHEAD_BYTES = 200;

interface WatchedKeyState {
  readonly key: Uint8Array;
  /** In an atomic database the watched keys; `key` is then its root key. */
  readonly keys: WatchedKeys | undefined;
  readonly read: Promise<Watched>;
  hasFailed: boolean;
}

/** A connection's transaction state: the commands queued between MULTI and EXEC, and the keys under WATCH. */
export class TransactionQueue {
  readonly #database: Database;
  readonly #selected: () => number;
  #queued: { readonly command: Command; readonly given: Arguments; readonly parse: QueuedCommand }[] | undefined;
  #queuedBytes = 0;
  #hasFailed = false;
  #watch: WatchedKeyState | undefined;
  #watchedDatabase = 0;

  /** `selected` returns the number of the database that the commands work on. */
  constructor(database: Database, selected: () => number) {
    this.#selected = selected;
    this.#database = database;
  }

  get isOpen(): boolean {
    return this.#queued !== undefined;
  }

  /** The number and size of the commands queued since MULTI; undefined outside a transaction. */
  get size(): { readonly commands: number; readonly bytes: number } | undefined {
    return this.#queued && { commands: this.#queued.length, bytes: this.#queuedBytes };
  }

  /** Whether SELECT has switched away from the watched key's database, so that its name now means another key. */
  get #watchesOtherDatabase(): boolean {
    return this.#watch !== undefined && this.#watchedDatabase !== this.#selected();
  }

  get watchedKey(): Uint8Array | undefined {
    return this.#watch?.key;
  }

  /** Implements MULTI. A nested MULTI returns its error, because a thrown error would abort the open transaction. */
  open(): Reply {
    if (this.isOpen) return new RedisError('ERR MULTI calls can not be nested');
    this.#queued = [];
    this.#queuedBytes = 0;
    this.#hasFailed = false;
    return OK;
  }

  /** Queues a command for EXEC. Throws RedisError if it is not allowed in MULTI, or the transaction gets too large. */
  add(command: Command, given: Arguments): Reply {
    const parse = toQueuedCommand(command, given, this.#selected());
    this.#queuedBytes += given.reduce(
      (sum, { length }) => sum + length + ARGUMENT_OVERHEAD_BYTES,
      ARGUMENT_OVERHEAD_BYTES,
    );
    if (this.#queuedBytes > QUEUED_BYTES_MAX) throw new RedisError('ERR this transaction is too long');
    this.#queued?.push({ command, given, parse });
    return QUEUED;
  }

  /** Marks the transaction as failed after a command was refused, so that EXEC runs none of its commands. */
  markFailed(): void {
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
    // The client got the error of the earlier WATCH and is retrying. Clients send no UNWATCH after an error.
    if (this.#watch?.hasFailed === true) this.unwatch();
    if (this.#watchesOtherDatabase) throw new RedisError(CROSS_SLOT_ERROR);
    this.#watchedDatabase = this.#selected();
    const watch = isAtomicDatabase(this.#watchedDatabase) ? this.#watchInAtomicDatabase(keys) : this.#watchOneKey(keys);
    this.#watch = watch;
    return watch.read.then(
      () => OK,
      (error: unknown) => {
        watch.hasFailed = true;
        throw error;
      },
    );
  }

  #watchOneKey(keys: Arguments): WatchedKeyState {
    const key = this.#watch?.key ?? keys[0];
    if (keys.some((one) => Buffer.compare(one, key) !== 0)) throw new RedisError(CROSS_SLOT_ERROR);
    const read = (): Promise<Watched> => watchedVersion(this.#database, key).then((content) => ({ key, content }));
    return this.#watch ?? { key, keys: undefined, read: read(), hasFailed: false };
  }

  #watchInAtomicDatabase(added: Arguments): WatchedKeyState {
    const keys = this.#watch?.keys ?? new WatchedKeys();
    const all = Promise.all([this.#watch?.read, keys.add(this.#database, added)]);
    return { key: ROOT_KEY, keys, read: all.then(() => ({ key: ROOT_KEY, guard: keys.guard })), hasFailed: false };
  }

  unwatch(): Reply {
    this.#watch = undefined;
    return OK;
  }

  /** Parses the queued commands. Throws RedisError, and closes the queue, if EXEC must not run them. */
  steps(context: ServerContext): readonly ParsedCommandOrScript[] {
    if (this.#queued === undefined) throw new RedisError('ERR EXEC without MULTI');
    if (this.#hasFailed || this.#watchesOtherDatabase) {
      this.close();
      throw new RedisError(
        this.#hasFailed ? 'EXECABORT Transaction discarded because of previous errors.' : CROSS_SLOT_ERROR,
      );
    }
    try {
      // The rights may have changed since a command was queued.
      for (const { command, given } of this.#queued) context.rights?.check(command, given);
    } catch (error) {
      this.close();
      throw error;
    }
    const steps = this.#queued.map(({ parse }) => parseQueuedCommand(parse, context));
    // The other commands count on this one, which would have worked in Redis.
    if (!steps.some(({ isRefused }) => isRefused)) return steps;
    this.close();
    throw new RedisError(SEVERAL_KEYS_ERROR);
  }

  async run(steps: readonly ParsedCommandOrScript[]): Promise<Reply> {
    const watch = this.#watch;
    this.close();
    if (watch === undefined) return runTransaction(this.#database, steps, undefined);
    // If WATCH failed, the client already has its error. The key may have changed, so EXEC aborts.
    const watched = await watch.read.catch(() => undefined);
    return watched === undefined ? NULL_ARRAY : runTransaction(this.#database, steps, watched);
  }
}

/**
 * Prepares a command for the MULTI queue. Only commands on keys, scripts and commands without side effects are allowed,
 * since others would take effect out of order. Throws RedisError for the rest.
 */
function toQueuedCommand(command: Command, given: Arguments, selected: number): QueuedCommand {
  const { name } = command;
  if (command.kind === 'keys' || command.kind === 'script')
    return (context) => ({ words: [textBytes(name), ...given], ...command.step(given, context) });
  if (command.kind === 'server' && !command.isAboutAllKeys && name !== 'script') {
    return (context) => ({
      plans: [],
      join: () => command.run(given, context),
      mayPublish: command.messageOf !== undefined,
    });
  }
  // EXEC has checked the watched key before it reaches an UNWATCH.
  if (name === 'unwatch' || (name === 'select' && integerOf(given[0]) === BigInt(selected))) {
    return () => ({ plans: [], join: () => OK });
  }
  const advice = name === 'select' ? ' for another database; select it before MULTI' : '';
  throw new RedisError(`ERR '${name}' inside MULTI is not allowed${advice}`);
}

/** Parses a queued command at EXEC. Invalid arguments become that command's error reply, and the others still run. */
function parseQueuedCommand(
  queued: QueuedCommand,
  context: ServerContext,
): ParsedCommandOrScript & { readonly isRefused?: boolean } {
  try {
    return queued(context);
  } catch (error) {
    if (!(error instanceof RedisError)) throw error;
    return { plans: [], join: () => error, isRefused: error.message === SEVERAL_KEYS_ERROR };
  }
}
