import { checkedContent, checkedPrefixBytes } from '../calls/arguments.js';
import { checkOptions } from '../calls/call-options.js';
import type { Calls } from '../calls/calls.js';
import { executeOperation, queryRequest, type Words } from '../calls/commands.js';
import type { CasOptions, Key, OperationOptions, Value } from '../options.js';
import { badArgument } from '../request/failures.js';
import { runCall, type Store, withCall } from '../request/tracing.js';
import { type Answer, answerReader } from './answer.js';
import type { ReadReply } from './replies.js';

/** A Redis command without its key: the name, and the arguments that follow the key. */
export type Command = readonly [name: string, ...words: Value[]];

/** Sends a command that only reads. */
type Query = <Result>(command: Command, read: ReadReply<Result>) => Promise<Result>;

/** Calls `send` with the stored key to which commands go, and with the options that hold by then. */
export type WithKey = <Result>(
  send: (key: Uint8Array, options: OperationOptions | undefined) => Promise<Result>,
  options: OperationOptions | undefined,
  isWrite: boolean,
) => Promise<Result>;

/** The space or the atomic database that has a collection. */
export interface CollectionHome {
  readonly withKey: WithKey;
  readonly store: Store;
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
  readonly #withKey: WithKey;
  readonly #space: Key | undefined;

  constructor(calls: Calls, name: Key, home?: CollectionHome) {
    this.#calls = calls;
    this.#name = checkedPrefixBytes(home === undefined ? calls.prefix.stored(name) : name);
    this.#calledName = name;
    this.#withKey = home?.withKey ?? ((send, options) => send(this.#name, options));
    this.#space = typeof home?.store === 'number' ? undefined : home?.store;
  }

  query<Result>(command: Command, read: ReadReply<Result>, options?: OperationOptions): Promise<Result> {
    return this.#run(command, options, false, (key, words, limits) =>
      this.#calls.prepared(queryRequest(key, [words], answerReader(read), this.#isInSpace), limits),
    );
  }

  execute<Result>(command: Command, read: ReadReply<Result>, options?: CasOptions): Promise<Result> {
    return this.#run(command, options, true, (key, words, limits) =>
      this.#calls.serial(executeOperation(key, [words], this.#isInSpace), limits, answerReader(read)),
    );
  }

  createSeries(options: OperationOptions | undefined): Query {
    checkCollectionOptions(options);
    const send = this.#calls.createSeriesSender(options);
    return (command, read) =>
      this.#run(command, options, false, (key, words) =>
        send(queryRequest(key, [words], answerReader(read), this.#isInSpace)),
      );
  }

  get #isInSpace(): boolean {
    return this.#space !== undefined;
  }

  /** The call is named after its command. Hot path. */
  #run<Result>(
    command: Command,
    options: OperationOptions | undefined,
    isWrite: boolean,
    send: (key: Uint8Array, words: Words, options: OperationOptions | undefined) => Promise<Answer<Result>>,
  ): Promise<Result> {
    const begin = (): Promise<Answer<Result>> => {
      checkCollectionOptions(options);
      const words: Value[] = [command[0], this.#name];
      for (let at = 1; at < command.length; at++) words.push(checkedContent(command[at] as Value));
      return this.#withKey((key, limits) => send(key, words, limits), options, isWrite);
    };
    const call = command[0].toLowerCase();
    return runCall(call, this.#calledName, this.#space, begin, (answer) => {
      if ('error' in answer) throw withCall(answer.error, call, this.#calledName);
      return answer.result;
    });
  }
}

/** Throws MemDbError for an option that a collection does not take, such as the expiry of an element. */
export function checkCollectionOptions(options: CasOptions | undefined): void {
  if (options?.ttlMs !== undefined || options?.expiresAt !== undefined)
    throw badArgument('a collection expires as a whole: call expire({ ttlMs }) after the write.');
  checkOptions('a call on a collection', options);
}
