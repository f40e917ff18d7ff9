import { type Client, MemDbError } from '@memdb/client';
import { decodeResp, type RespValue, textBytes } from '@memdb/protocol';
import { databaseKeyPrefix, RESTORE_MARKER } from '../../model/database-prefix.js';
import { LONG_COMMANDS } from '../../model/long-commands.js';
import { UNCHANGED } from '../../redis/commands/transaction.js';
import { withRetries } from './attempt.js';

/** A Redis command without its key: the name and the other arguments. A string has one character for each byte. */
export type KeyCommand = readonly [name: string, ...rest: (string | number | Uint8Array)[]];

/** Says why one collection cannot be read or written. Other keys are not concerned. */
export class CollectionError extends Error {}

const TOO_LARGE_ERRORS: readonly string[] = ['batch-too-large', 'value-too-large', 'frame-too-large'];
const ARGUMENT_TOO_LONG = /limits\.max_value/;

/** Whether the cluster has refused a request, without any effect, because of its size. */
export function isTooLarge(error: unknown): boolean {
  return error instanceof MemDbError && TOO_LARGE_ERRORS.includes(error.code);
}

const isAboveValueLimit = (error: unknown): boolean =>
  isTooLarge(error) || (error instanceof CollectionError && ARGUMENT_TOO_LONG.test(error.message));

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
  /** The length of the longest argument that the cluster is known to accept. */
  #acceptedBytes = 0;

  constructor(client: Client, timeoutMs: number, atomic?: AtomicTarget) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
    this.atomic = atomic;
  }

  /** Returns the replies. Throws `CollectionError` if one is an error. */
  read(key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    const whole = withKey(key, commands);
    return this.#run(key, whole, false, false).catch((error: unknown) => {
      if (!isAboveValueLimit(error)) throw error;
      return this.#run(key, whole, false, true);
    });
  }

  /**
   * Like `read`. The commands take effect at most once; one that fails does not undo the others. With `isIndivisible`,
   * the request may exceed `limits.max_value` even if no argument does.
   */
  async write(key: Uint8Array, commands: readonly KeyCommand[], isIndivisible = false): Promise<RespValue[]> {
    const whole = withKey(key, commands);
    const isLong = await this.#hasLongArgument(key, whole);
    return this.#run(key, whole, true, isLong).catch((error: unknown) => {
      if (isLong || !isIndivisible || !isTooLarge(error)) throw error;
      return this.#run(key, whole, true, true);
    });
  }

  /** Like `read` and `write`, for commands of the atomic database that name their keys themselves, or have none. */
  runInDatabase(commands: readonly KeyCommand[], isWrite: boolean): Promise<RespValue[]> {
    return this.#run(new Uint8Array(0), commands, isWrite, false);
  }

  /**
   * Whether an argument exceeds `limits.max_value`. Throws if the cluster refuses it even with `memdb.long`. It is tried
   * in a read, since a write would fail only after its earlier commands have taken effect.
   */
  async #hasLongArgument(key: Uint8Array, commands: readonly KeyCommand[]): Promise<boolean> {
    let longest: string | Uint8Array = '';
    for (const words of commands)
      for (const word of words) if (typeof word !== 'number' && word.length > longest.length) longest = word;
    if (longest.length <= this.#acceptedBytes) return false;
    const probe = (isLong: boolean): Promise<unknown> =>
      this.#run(key, [['sismember', key, longest]], false, isLong).catch((error: unknown) => {
        if (!(error instanceof CollectionError && error.message.startsWith('WRONGTYPE'))) throw error;
      });
    try {
      await probe(false);
      this.#acceptedBytes = Math.max(this.#acceptedBytes, longest.length);
      return false;
    } catch (error) {
      if (!isAboveValueLimit(error)) throw error;
    }
    await probe(true);
    return true;
  }

  async #run(
    key: Uint8Array,
    commands: readonly KeyCommand[],
    isWrite: boolean,
    isLong: boolean,
  ): Promise<RespValue[]> {
    const { database, markerVersion } = this.atomic ?? {};
    const guard = markerVersion === undefined ? [] : [[UNCHANGED, RESTORE_MARKER, markerVersion]];
    const words = [...(isLong ? [[LONG_COMMANDS]] : []), ...guard, ...commands].map((command) =>
      command.map((word) => (word instanceof Uint8Array ? word : textBytes(`${word}`))),
    );
    const stored = database === undefined ? key : databaseKeyPrefix(database);
    const options = { timeoutMs: this.#timeoutMs };
    const { replies } = await withRetries(() => this.#client.relayCommands(stored, words, isWrite, options)).catch(
      (error: unknown) => Promise.reject(isLong ? refusalOfLongRequest(error) : error),
    );
    if (guard.length !== 0 && replies.length === 0)
      throw new CollectionError(`another restore, or a flush, has emptied database ${database}`);
    // A node of an older release answers `memdb.long` with an error.
    return replies.slice(-commands.length).map((bytes) => {
      const reply = decodeResp(bytes);
      if (reply !== null && typeof reply === 'object' && 'error' in reply) throw new CollectionError(reply.error);
      return reply;
    });
  }
}

function refusalOfLongRequest(error: unknown): unknown {
  if (error instanceof MemDbError && error.code === 'not-permitted') return new CollectionError(error.message);
  if (!isTooLarge(error)) return error;
  const message = 'an element exceeds limits.max_value, and does not fit a segment; raise storage.segment_size';
  return new MemDbError('batch-too-large', message, { outcome: 'not-applied', cause: error });
}

function withKey(key: Uint8Array, commands: readonly KeyCommand[]): KeyCommand[] {
  return commands.map(([name, ...rest]) => [name, key, ...rest]);
}
