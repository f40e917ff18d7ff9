import type { Client } from '@memdb/client';
import { decodeResp, type RespValue, textBytes } from '@memdb/protocol';
import { databaseKeyPrefix, RESTORE_MARKER } from '../../model/database-prefix.js';
import { UNCHANGED } from '../../redis/commands/transaction.js';
import { withRetries } from './attempt.js';

/** A Redis command without its key: the name and the other arguments. A string has one character for each byte. */
export type KeyCommand = readonly [name: string, ...rest: (string | number | Uint8Array)[]];

/** Says why one collection cannot be read or written. Other keys are not concerned. */
export class CollectionError extends Error {}

/** An atomic database that commands are sent to. */
export interface AtomicTarget {
  readonly database: number;
  /** Set by a restore: the version of its marker. Commands run only while the database has that marker. */
  readonly markerVersion?: number;
}

/** Runs Redis commands on keys of the cluster, or of one atomic database. The commands of one call run in one step. */
export class KeyCommands {
  readonly atomic: AtomicTarget | undefined;
  readonly #client: Client;
  readonly #timeoutMs: number;

  constructor(client: Client, timeoutMs: number, atomic?: AtomicTarget) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
    this.atomic = atomic;
  }

  /** Returns the replies. Throws `CollectionError` if one is an error. */
  read(key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    return this.#run(key, withKey(key, commands), false);
  }

  /** Like `read`. The commands take effect at most once; one that fails does not undo the others. */
  write(key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    return this.#run(key, withKey(key, commands), true);
  }

  /** Like `read` and `write`, for commands of the atomic database that name their keys themselves, or have none. */
  runInDatabase(commands: readonly KeyCommand[], isWrite: boolean): Promise<RespValue[]> {
    return this.#run(new Uint8Array(0), commands, isWrite);
  }

  async #run(key: Uint8Array, commands: readonly KeyCommand[], isWrite: boolean): Promise<RespValue[]> {
    const { database, markerVersion } = this.atomic ?? {};
    const guard = markerVersion === undefined ? [] : [[UNCHANGED, RESTORE_MARKER, markerVersion]];
    const words = [...guard, ...commands].map((command) =>
      command.map((word) => (word instanceof Uint8Array ? word : textBytes(`${word}`))),
    );
    const stored = database === undefined ? key : databaseKeyPrefix(database);
    const options = { timeoutMs: this.#timeoutMs };
    const { replies } = await withRetries(() => this.#client.relayCommands(stored, words, isWrite, options));
    if (guard.length !== 0 && replies.length === 0)
      throw new CollectionError(`another restore, or a flush, has emptied database ${database}`);
    return replies.map((bytes) => {
      const reply = decodeResp(bytes);
      if (reply !== null && typeof reply === 'object' && 'error' in reply) throw new CollectionError(reply.error);
      return reply;
    });
  }
}

function withKey(key: Uint8Array, commands: readonly KeyCommand[]): KeyCommand[] {
  return commands.map(([name, ...rest]) => [name, key, ...rest]);
}
