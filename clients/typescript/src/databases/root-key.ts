import { type CommandWords, databaseKeyPrefix, databaseOfBytes } from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import { executeOperation, queryRequest, readStepReply, type StepReply } from '../calls/commands.js';
import { expiryOf } from '../calls/settings.js';
import type { WithKey } from '../collections/collection-commands.js';
import type { CasOptions, OperationOptions, Value } from '../options.js';
import { bytesOf } from '../request/text.js';

/** A Redis command with its keys. */
export type Words = readonly Value[];

/** Asks the cluster for the number of a database. */
export type FindDatabase = (options: OperationOptions) => Promise<number>;

/** Sends commands to the one stored key of an atomic database. Those of one call run in one step. */
export class RootKey {
  readonly calls: Calls;
  readonly #find: FindDatabase;
  #bytes: Uint8Array | undefined;
  #finding: Promise<Uint8Array> | undefined;

  constructor(database: number | FindDatabase, calls: Calls) {
    this.calls = calls;
    this.#find = typeof database === 'number' ? async () => database : database;
    if (typeof database === 'number') this.#bytes = databaseKeyPrefix(database);
  }

  /** Calls `send` with the stored key, at once if that is known. Calls that wait for it keep their order. */
  readonly withBytes: WithKey = (send, options) => {
    if (this.#bytes !== undefined) return send(this.#bytes);
    this.#finding ??= this.#find({ timeoutMs: this.calls.timeoutOf(options) })
      .then(databaseKeyPrefix)
      .finally(() => {
        this.#finding = undefined;
      });
    return this.#finding.then((bytes) => {
      this.#bytes = bytes;
      return send(bytes);
    });
  };

  /** The cluster's number of the database. */
  number(options: OperationOptions): Promise<number> {
    return this.withBytes(async (bytes) => databaseOfBytes(bytes, 0, bytes.length), options);
  }

  query(commands: readonly Words[], options: OperationOptions | undefined): Promise<StepReply> {
    return this.withBytes(
      (bytes) => this.calls.prepared(queryRequest(bytes, encoded(commands), readStepReply), options),
      options,
    );
  }

  /** `isConditional`: see `SerialOperation`. */
  execute(
    commands: readonly Words[],
    options: OperationOptions | undefined,
    isConditional = false,
  ): Promise<StepReply> {
    return this.withBytes(
      (bytes) =>
        this.calls.serial({ ...executeOperation(bytes, encoded(commands)), isConditional }, options, readStepReply),
      options,
    );
  }

  /** Returns a function for the pages of one scan. They fail if the cluster is reset after the first. */
  createSeries(options: OperationOptions | undefined): (command: Words) => Promise<StepReply> {
    const send = this.calls.createSeriesSender(options);
    return (command) =>
      this.withBytes((bytes) => send(queryRequest(bytes, encoded([command]), readStepReply)), options);
  }
}

function encoded(commands: readonly Words[]): CommandWords[] {
  return commands.map((words) => words.map(bytesOf));
}

/** The options of `SET` for an expiry. Throws MemDbError for an invalid one. */
export function expiryWords(options: CasOptions | undefined): Words {
  const { ttlMs, expiresAtMs } = expiryOf(options);
  if (ttlMs !== 0) return ['px', `${ttlMs}`];
  return expiresAtMs === 0 ? [] : ['pxat', `${expiresAtMs}`];
}
