import { checkedKeyBytes, checkedPrefixBytes } from '../calls/arguments.js';
import { checkOptions } from '../calls/call-options.js';
import type { Calls, Send } from '../calls/calls.js';
import { CommandsRequest, type Words } from '../calls/commands.js';
import type { CasOptions, Key, OperationOptions, Value } from '../options.js';
import type { CallContext } from '../request/call-context.js';
import { badArgument } from '../request/failures.js';
import { ownersOf, type ReadBody } from '../request/request.js';
import { beginCall, type Store } from '../request/tracing.js';
import { type ReadReply, replyReader } from './replies.js';
import { ownWord } from './words.js';

/** A Redis command without its key: the name, and the arguments that follow the key. */
export type Command = readonly [name: string, ...words: Value[]];

/** Sends a command that only reads. */
type Query = <Result>(command: Command, read: ReadReply<Result>) => Promise<Result>;

/** The space or the atomic database that has a collection; see `RootKey`. */
export interface CollectionHome {
  readonly store: Store;
  run<Result>(
    command: Words,
    isWrite: boolean,
    read: ReadBody<Result>,
    context: CallContext,
    send?: Send,
  ): Promise<Result>;
}

/** What the handle of a collection runs its commands with. */
export interface Commands {
  query<Result>(command: Command, read: ReadReply<Result>, options?: OperationOptions): Promise<Result>;
  execute<Result>(command: Command, read: ReadReply<Result>, options?: CasOptions): Promise<Result>;
  /** Returns a function for the pages of one scan. They fail if the cluster is reset after the first. */
  createSeries(options: OperationOptions | undefined): Query;
}

/** Sends single Redis commands on one key to its proposer, and returns their results. */
export class CollectionCommands implements Commands {
  readonly #calls: Calls;
  readonly #name: Uint8Array;
  readonly #calledName: Key;
  readonly #home: CollectionHome | undefined;

  constructor(calls: Calls, name: Key, home?: CollectionHome) {
    this.#calls = calls;
    this.#name = checkedPrefixBytes(home === undefined ? calls.prefix.stored(name) : name);
    this.#calledName = name;
    this.#home = home;
  }

  query<Result>(command: Command, read: ReadReply<Result>, options?: OperationOptions): Promise<Result> {
    return this.#run(command, false, read, options);
  }

  execute<Result>(command: Command, read: ReadReply<Result>, options?: CasOptions): Promise<Result> {
    return this.#run(command, true, read, options);
  }

  createSeries(given: OperationOptions | undefined): Query {
    checkCollectionOptions(given);
    const [options, send] = [given && { ...given }, this.#calls.createSeriesSender()];
    return (command, read) => this.#run(command, false, read, options, send);
  }

  /** The call is named after its command. Hot path. */
  #run<Result>(
    command: Command,
    isWrite: boolean,
    read: ReadReply<Result>,
    options: CasOptions | undefined,
    send?: Send,
  ): Promise<Result> {
    const call = command[0].toLowerCase();
    const calls = this.#calls;
    const home = this.#home;
    return beginCall(call, this.#calledName, typeof home?.store === 'number' ? undefined : home?.store, () => {
      checkNoExpiry(options);
      const context = calls.context('a call on a collection', options, call, this.#calledName);
      const words: Value[] = [command[0], this.#name];
      for (let at = 1; at < command.length; at++) words.push(ownWord(command, at));
      if (home !== undefined) return home.run(words, isWrite, replyReader(read), context, send);
      const request = new CommandsRequest(
        ownersOf(checkedKeyBytes(this.#name)),
        false,
        [words],
        isWrite,
        replyReader(read),
      );
      return send === undefined ? calls.send(request, context) : send(request, context);
    });
  }
}

/** Throws MemDbError for an option that a collection does not take, such as the expiry of an element. */
export function checkCollectionOptions(options: CasOptions | undefined): void {
  checkNoExpiry(options);
  checkOptions('a call on a collection', options);
}

function checkNoExpiry(options: CasOptions | undefined): void {
  if (options?.ttlMs !== undefined || options?.expiresAt !== undefined)
    throw badArgument('a collection expires as a whole: call expire({ ttlMs }) after the write.');
}
