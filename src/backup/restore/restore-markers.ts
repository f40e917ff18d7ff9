import type { Client } from '@memdb/client';
import { inParallel } from '@memdb/client/tools';
import { errorOf, textOf, type Words } from '../../migrate/replies.js';
import { CollectionError, KeyCommands } from '../../migrate/target/key-commands.js';
import { RESTORE_MARKER } from '../../model/database-prefix.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { RestorePart } from '../contents/restore-part.js';
import { notEmptyError } from './require-empty.js';
import type { ExistingKeysPolicy } from './restore-counters.js';

/** Sets the marker only in an empty database. A failed command would not undo its step, so this needs a script. */
const MARK_IF_EMPTY = "if redis.call('dbsize') > 0 then return 0 end redis.call('set', KEYS[1], '') return 1";

/**
 * What a restore does with an atomic database:
 * - `replace`: it writes all keys behind the marker.
 * - `add`: it adds keys while clients go on.
 * - `keep`: it leaves the database alone, because that has keys.
 * - `done`: it leaves the database alone, because an interrupted restore of this backup has completed it.
 */
type Treatment = 'replace' | 'add' | 'keep' | 'done';

interface MarkerOptions {
  readonly client: Client;
  readonly timeoutMs: number;
  readonly part: RestorePart;
  readonly existing: ExistingKeysPolicy;
}

/** The markers with which one restore keeps clients out of atomic databases (docs/design/backup-format.md#atomic-databases). */
export class RestoreMarkers {
  readonly #options: MarkerOptions;
  readonly #backup: string;
  readonly #treatments: Map<number, Treatment> = new Map();
  /** The version of each marker that this restore holds. */
  readonly #versions: Map<number, number> = new Map();
  /** The databases that this restore, or one that it resumes, has completed. */
  readonly #done: Set<number> = new Set();

  /** `backup` is a word that tells this backup from others. */
  constructor(options: MarkerOptions, backup: string) {
    this.#options = options;
    this.#backup = backup;
  }

  /** Decides what becomes of these databases, and marks those that are empty. `cancel` undoes all of it. */
  async reserve(databases: readonly number[]): Promise<void> {
    const fresh = databases.filter((database) => !this.#treatments.has(database));
    const { existing, part } = this.#options;
    // All notes are read first, since clients may have emptied a database that was complete.
    const unfinished = new Set<number>();
    if (existing === 'merge' && part.prefix === '')
      await inParallel(fresh, fresh.length, async (database) => {
        if (await inDatabase(this.#options.part, database, () => this.#takeOver(database))) unfinished.add(database);
      });
    await inParallel(fresh, fresh.length, async (database) => {
      const treatment = unfinished.has(database)
        ? 'replace'
        : await inDatabase(this.#options.part, database, () => this.#decide(database));
      this.#treatments.set(database, treatment);
    });
  }

  treatmentOf(database: number): Treatment | undefined {
    const treatment = this.#treatments.get(database);
    return treatment === 'keep' && this.#done.has(database) ? 'done' : treatment;
  }

  /** The databases whose marker this restore holds. */
  get marked(): number[] {
    return [...this.#versions.keys()].sort((one, other) => one - other);
  }

  /** Opens the reserved databases again, except for these. */
  async cancel(except: readonly number[] = []): Promise<void> {
    for (const database of this.#versions.keys()) if (!except.includes(database)) await this.#unmark(database);
  }

  /** Empties and marks all databases that are to be replaced, and opens the other reserved ones. */
  async begin(databases: readonly number[]): Promise<void> {
    await this.cancel(databases);
    for (const database of databases) this.#done.delete(database);
    // One that this restore has reserved is empty, so an access key without the right to flush can fill it.
    await inParallel(databases, databases.length, (database) =>
      this.#mark(database, [...(this.#versions.has(database) ? [] : [['flushdb']]), this.#noting()]),
    );
  }

  /** Undefined unless this restore holds the database's marker. */
  versionOf(database: number): number | undefined {
    return this.#versions.get(database);
  }

  /** The number of keys behind a marker. */
  async countKeys(database: number): Promise<number> {
    return Number((await this.#commands(database).runInDatabase([['dbsize']], false))[0]) - 1;
  }

  /** Opens a whole database to its clients. The marker of `last`, which goes last, remembers that for a resumed restore. */
  async complete(database: number, last: number): Promise<void> {
    this.#done.add(database);
    if (database !== last) await this.#mark(last, [this.#noting()]);
    await this.#unmark(database);
  }

  async #decide(database: number): Promise<Treatment> {
    const { part, existing } = this.#options;
    if (part.prefix !== '') return 'add';
    if (existing === 'overwrite') return 'replace';
    if (existing === 'merge' && !part.isWhole) return 'add';
    if (this.#done.has(database)) return 'done';
    if (await this.#mark(database, [['eval', MARK_IF_EMPTY, 1, RESTORE_MARKER]])) return 'replace';
    if (existing === 'merge') return 'keep';
    throw notEmptyError(part, database);
  }

  /** Whether a restore has left the database unfinished. Takes over what its marker remembers. */
  async #takeOver(database: number): Promise<boolean> {
    const [size, note] = await this.#commands(database).attempt(
      undefined,
      [['dbsize'], ['get', RESTORE_MARKER]],
      false,
    );
    const [backup, ...done] = note instanceof Uint8Array ? textOf(note).split(' ') : [];
    if (backup === this.#backup) for (const number of done) this.#done.add(Number(number));
    return errorOf(size)?.startsWith('LOADING') === true;
  }

  #noting(): Words {
    return ['set', RESTORE_MARKER, [this.#backup, ...this.#done].join(' ')];
  }

  /** Runs commands that set the marker. False if the first one answers that it has not. */
  async #mark(database: number, marking: readonly Words[]): Promise<boolean> {
    const replies = await inDatabase(this.#options.part, database, () =>
      this.#commands(database).runInDatabase([...marking, ['memdb.versions', RESTORE_MARKER]], true),
    );
    if (replies[0] !== 0) this.#versions.set(database, Number((replies.at(-1) as number[])[0]));
    return replies[0] !== 0;
  }

  async #unmark(database: number): Promise<void> {
    await inDatabase(this.#options.part, database, () =>
      this.#commands(database).runInDatabase([['del', RESTORE_MARKER]], true),
    );
    this.#versions.delete(database);
  }

  #commands(database: number): KeyCommands {
    const { client, timeoutMs } = this.#options;
    return new KeyCommands(client, timeoutMs, { database, markerVersion: this.#versions.get(database) });
  }
}

/** Runs work on an atomic database. If the database refuses a command, the error names it. */
export async function inDatabase<Result>(
  part: RestorePart,
  database: number,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof CollectionError)) throw error;
    throw new CliError(
      'collection-refused',
      ExitCode.failed,
      `${part.describeTarget(database)} is not restored: ${error.message}`,
      error,
    );
  }
}
