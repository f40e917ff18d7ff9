import { type Client, MemDbError } from '@memdb/client';
import { sendCommands } from '@memdb/client/tools';
import { type RespValue, textBytes } from '@memdb/protocol';
import { databaseKeyPrefix, RESTORE_MARKER } from '../../model/database-prefix.js';
import { LONG_COMMANDS } from '../../model/long-commands.js';
import { PLAIN_WRITE_MARK } from '../../model/plain-write-mark.js';
import { UNCHANGED } from '../../redis/proposer/sent-commands.js';
import { errorOf, type Word, type Words } from '../replies.js';
import { ATTEMPTS_MAX, withRetries } from './attempt.js';

/** A Redis command without its key: the name, with the subcommand after a space, and the other arguments. */
export type KeyCommand = readonly [name: string, ...rest: Word[]];

/** Says why one collection cannot be read or written. Other keys are not concerned. */
export class CollectionError extends Error {}

/** A write has got in the way of reading a collection. */
export class KeyChangedError extends CollectionError {}

/** A restore has lost the marker of its database, so none of its further commands will run. */
export class MarkerLostError extends CollectionError {}

const TOO_LARGE_ERRORS: readonly string[] = ['batch-too-large', 'value-too-large', 'frame-too-large'];
const NO_KEY = new Uint8Array(0);
const ARGUMENT_TOO_LONG = /limits\.max_value/;

/** Whether the cluster has refused a request, without any effect, because of its size. */
export function isTooLarge(error: unknown): boolean {
  return error instanceof MemDbError && TOO_LARGE_ERRORS.includes(error.code);
}

/** An atomic database that commands are sent to, or one space, which takes the same commands. */
export interface AtomicTarget {
  readonly database: number;
  readonly space?: Uint8Array;
  /** Set by a restore: the version of its marker. Commands run only while the database has that marker. */
  readonly markerVersion?: number | undefined;
}

/** Runs Redis commands on keys of the cluster, of one atomic database, or in spaces. The commands of one call run in one step. */
export class KeyCommands {
  readonly atomic: AtomicTarget | undefined;
  /** Whether `key` is the name of a space. The commands for `query` and `attempt` then name keys of that space. */
  readonly isInSpace: boolean;
  readonly #client: Pick<Client, 'relayCommands'>;
  readonly #timeoutMs: number;
  /** The length of the longest argument that the cluster is known to accept. */
  #acceptedBytes = 0;

  constructor(client: Pick<Client, 'relayCommands'>, timeoutMs: number, target?: AtomicTarget | 'space') {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
    this.atomic = target === 'space' ? undefined : target;
    this.isInSpace = target === 'space';
  }

  /** Returns the replies. Throws `CollectionError` if one is an error. */
  async read(key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    return orThrow(await this.query(key, withKey(key, commands)));
  }

  /** Like `read`, for whole commands. An error is a reply. */
  async query(key: Uint8Array, commands: readonly Words[]): Promise<RespValue[]> {
    try {
      const replies = await this.#run(key, commands, false, false);
      if (!replies.some((reply) => ARGUMENT_TOO_LONG.test(errorOf(reply) ?? ''))) return replies;
    } catch (error) {
      if (!isTooLarge(error)) throw error;
    }
    return this.#run(key, commands, false, true);
  }

  /**
   * Like `read`. The commands take effect at most once; one that fails does not undo the others. With `isIndivisible`,
   * the request may exceed `limits.max_value` even if no argument does.
   */
  async write(key: Uint8Array, commands: readonly KeyCommand[], isIndivisible = false): Promise<RespValue[]> {
    return orThrow(await this.attempt(key, withKey(key, commands), true, isIndivisible));
  }

  /** Like `write`, behind a `memdb.unchanged` if there is one. It returns no reply if that does not hold. */
  async writeIf(guard: Words | undefined, key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    return orThrow(await this.attempt(key, [...(guard ? [guard] : []), ...withKey(key, commands)], true));
  }

  /** Like an indivisible `write`, for a string that the policy `lru` may evict as if a plain write had made it. */
  async writeString(key: Uint8Array, commands: readonly KeyCommand[]): Promise<RespValue[]> {
    const replies = await this.attempt(key, [...withKey(key, commands), [PLAIN_WRITE_MARK]], true, true);
    return orThrow(replies).slice(0, -1);
  }

  /** Like `read` and `write`, for commands of the atomic database that name their keys themselves, or have none. */
  async runInDatabase(commands: readonly Words[], isWrite: boolean): Promise<RespValue[]> {
    return orThrow(await this.#run(NO_KEY, commands, isWrite, false));
  }

  /** Like `read` and `write`, for whole commands. An error is a reply. An atomic database needs no `key`. */
  async attempt(
    key: Uint8Array | undefined,
    commands: readonly Words[],
    isWrite: boolean,
    isIndivisible = false,
  ): Promise<RespValue[]> {
    const isLong = isWrite && (await this.#hasLongArgument(key, commands));
    try {
      return await this.#run(key ?? NO_KEY, commands, isWrite, isLong);
    } catch (error) {
      if (isLong || !isIndivisible || !isTooLarge(error)) throw error;
      return this.#run(key ?? NO_KEY, commands, isWrite, true);
    }
  }

  /**
   * Whether an argument exceeds `limits.max_value`. Throws if the cluster refuses it even with `memdb.long`. It is tried
   * in a read, since a write would fail only after its earlier commands have taken effect.
   */
  async #hasLongArgument(key: Uint8Array | undefined, commands: readonly Words[]): Promise<boolean> {
    let longest: string | Uint8Array = '';
    for (const words of commands)
      for (const word of words) if (typeof word !== 'number' && word.length > longest.length) longest = word;
    if (longest.length <= this.#acceptedBytes) return false;
    const probe = [['sismember', key ?? commands[0].find((word) => word instanceof Uint8Array) ?? '', longest]];
    const refusal = async (isLong: boolean): Promise<string | undefined> => {
      const error = errorOf((await this.#run(key ?? NO_KEY, probe, false, isLong))[0]);
      return ARGUMENT_TOO_LONG.test(error ?? '') ? error : undefined;
    };
    if (
      (await refusal(false).catch((error: unknown) => (isTooLarge(error) ? '' : Promise.reject(error)))) === undefined
    ) {
      this.#acceptedBytes = Math.max(this.#acceptedBytes, longest.length);
      return false;
    }
    const error = await refusal(true);
    if (error !== undefined) throw new CollectionError(error);
    return true;
  }

  async #run(
    key: Uint8Array,
    commands: readonly Words[],
    isWrite: boolean,
    isLong: boolean,
    attempt = 1,
  ): Promise<RespValue[]> {
    const { database, space, markerVersion } = this.atomic ?? {};
    const guard = markerVersion === undefined ? [] : [[UNCHANGED, RESTORE_MARKER, markerVersion]];
    const all: readonly Words[] = [...(isLong ? [[LONG_COMMANDS]] : []), ...guard, ...commands];
    const words = all.map((command) =>
      command.map((word) => (word instanceof Uint8Array ? word : textBytes(`${word}`))),
    );
    const stored = space ?? (database === undefined ? key : databaseKeyPrefix(database));
    const options = { timeoutMs: this.#timeoutMs, ...((this.isInSpace || space !== undefined) && { space: true }) };
    const replies = await withRetries(() => sendCommands(this.#client, stored, words, isWrite, options)).catch(
      (error: unknown) => Promise.reject(isLong ? refusalOfLongRequest(error) : error),
    );
    // A proposer turns away `memdb.root` and `memdb.adopt`, without any effect, while a thread runs the key's commands.
    if (replies.length === 1 && errorOf(replies[0])?.startsWith('TRYAGAIN') && attempt < ATTEMPTS_MAX)
      return this.#run(key, commands, isWrite, isLong, attempt + 1);
    if (guard.length !== 0 && replies.length === 0)
      throw new MarkerLostError(`another restore, or a flush, has emptied the database`);
    return replies.slice(-commands.length);
  }
}

export function orThrow(replies: RespValue[]): RespValue[] {
  for (const reply of replies) {
    const error = errorOf(reply);
    if (error !== undefined) throw new CollectionError(error);
  }
  return replies;
}

function refusalOfLongRequest(error: unknown): unknown {
  if (error instanceof MemDbError && error.code === 'not-permitted') return new CollectionError(error.message);
  if (!isTooLarge(error)) return error;
  const message = 'an element exceeds limits.max_value, and does not fit a segment; raise storage.segment_size';
  return new MemDbError('batch-too-large', message, { outcome: 'not-applied', cause: error });
}

/** Puts the key into each command. */
export function withKey(key: Uint8Array, commands: readonly KeyCommand[]): Words[] {
  return commands.map(([name, ...rest]) =>
    name.includes(' ') ? [...name.split(' '), key, ...rest] : [name, key, ...rest],
  );
}
