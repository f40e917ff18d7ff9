import type { WireApplication } from '@memdb/protocol';
import { byteText, keyPrefixOf, ownerOfDatabase } from '@memdb/protocol';
import type { StoreEntry } from '../../migrate/entry.js';
import { addressIn, placeOf, requireDatabase } from '../../migrate/key-address.js';
import { type DatabaseOwners, describeDatabase } from '../../model/database-names.js';
import { databaseOfBytes, isAtomicDatabase, PARTITIONED_DATABASES } from '../../model/database-prefix.js';
import { DatabaseRange } from '../../model/database-range.js';
import { isHiddenKey } from '../../model/libraries-key.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';

export interface ApplicationPart {
  /** As the backup has it. */
  readonly saved: WireApplication;
  /** Its first database in the cluster. */
  readonly first: number;
  /** As the cluster has it; undefined if the restore must enter it. */
  readonly held?: WireApplication | undefined;
}

export interface PartOptions {
  readonly database?: number | undefined;
  /** The database that gets the keys of `database`. */
  readonly as?: number | undefined;
  readonly prefix?: string | undefined;
  /** One space, by its whole name. */
  readonly space?: string | undefined;
  /** The name that it gets in the cluster. */
  readonly asSpace?: string | undefined;
  /** One store of the application. */
  readonly store?: 'main' | 'redis' | undefined;
  /** With it, `database` and `as` are numbers of its Redis store, and `prefix` is a part of the names that it uses. */
  readonly application?: ApplicationPart | undefined;
  /** The applications of the backup, for messages. */
  readonly owners?: DatabaseOwners;
}

/** Which keys of a backup are restored, and where to. */
export class RestorePart {
  /** The applications by which messages name the databases that get keys. */
  readonly owners: DatabaseOwners;
  /** Its number in the cluster of the backup; undefined for all databases. */
  readonly database: number | undefined;
  /** The database of the cluster that gets its keys, if one is chosen. */
  readonly as: number | undefined;
  /** That of one space is its name. */
  readonly prefix: string;
  readonly space: string | undefined;
  /** The name that the space gets in the cluster. */
  readonly asSpace: string | undefined;
  readonly store: PartOptions['store'];
  readonly isWhole: boolean;
  /** Whether the keys go into another database. */
  readonly isMoved: boolean;
  readonly application: PartOptions['application'];
  readonly #prefixBytes: Buffer;
  readonly #prefixText: string;

  /** Throws `CliError` if the options do not go together. */
  constructor({ database, as, space, asSpace, prefix = space, store, application, owners }: PartOptions = {}) {
    if (as !== undefined && database === undefined)
      throw usage('--as needs --database or --space, which names that in the backup');
    if (
      !application &&
      as !== undefined &&
      database !== undefined &&
      isAtomicDatabase(as) !== isAtomicDatabase(database)
    ) {
      const range = isAtomicDatabase(database)
        ? `atomic, so --as takes one from ${PARTITIONED_DATABASES} on`
        : `not atomic, so --as takes one below ${PARTITIONED_DATABASES}`;
      throw usage(`database ${database} is ${range}`);
    }
    if (store === 'main' && database !== undefined)
      throw usage('the main store has no databases: leave out --database');
    // A script with an unset variable must not restore everything.
    if (space === '') throw usage('--space is empty; give the name of a space');
    if (asSpace === '') throw usage('--as is empty; give the name that the space gets');
    if (prefix === '') throw usage('--prefix is empty; leave it out to restore keys of any name');
    this.prefix = prefix ?? '';
    this.space = space;
    this.asSpace = asSpace ?? space;
    this.store = space === undefined ? store : 'main';
    this.isWhole = (database ?? prefix ?? store ?? application) === undefined;
    this.application = application;
    this.isMoved = as !== undefined && as !== database;
    if (application === undefined) {
      this.database = database;
      this.as = as;
      this.owners = this.isMoved ? undefined : owners;
    } else {
      const { saved, first, held = saved } = application;
      const [source, target] = [new DatabaseRange(saved.first, saved.count), new DatabaseRange(first, held.count)];
      this.database =
        database === undefined ? undefined : requireDatabase(source, database, ' in this backup', saved.name);
      this.as =
        database === undefined
          ? undefined
          : requireDatabase(target, as ?? database, ': choose another with --as', saved.name);
      this.owners = [{ ...held, first }];
    }
    this.#prefixBytes = Buffer.from(this.#stored(this.prefix));
    this.#prefixText = byteText(Buffer.from(this.prefix));
  }

  /** Whether a space is restored beside itself. The copy gets no jobs or receipts, since each job would then run twice. */
  get isRenamed(): boolean {
    return this.asSpace !== this.space;
  }

  /** How the keys of the part begin in a database of the cluster. */
  prefixIn(database: number): string {
    return database === 0 ? this.#stored(this.asSpace ?? this.prefix) : this.prefix;
  }

  /** A name of the main store, as database 0 has it. */
  #stored(name: string): string {
    return this.application === undefined ? name : keyPrefixOf(this.application.saved.name) + name;
  }

  /** A part builds its large collections among its own keys, so that rights to those suffice. */
  get stagingPrefix(): string | undefined {
    return this.isWhole ? undefined : this.prefixIn(0);
  }

  /** The databases of the cluster that the options name. */
  get targets(): number[] {
    const { application, database } = this;
    if (application !== undefined && database === undefined && this.prefix === '') {
      const { saved, first, held = saved } = application;
      const { databases } = new DatabaseRange(first, Math.min(saved.count, held.count));
      return [0, ...databases].filter((target) => this.#hasStoreOf(target));
    }
    return database === undefined ? [] : [this.targetOf(database)];
  }

  /** For a database of the backup. */
  hasDatabase(database: number): boolean {
    if (this.space !== undefined) return database === 0;
    if (this.application === undefined || this.database !== undefined) return (this.database ?? database) === database;
    const isOwn = database === 0 || ownerOfDatabase([this.application.saved], database) !== undefined;
    return isOwn && this.#hasStoreOf(database);
  }

  #hasStoreOf(database: number): boolean {
    return this.store !== (database === 0 ? 'redis' : 'main');
  }

  /** Whether the application no longer has this database of the cluster. */
  isGivenBack(target: number): boolean {
    const { application } = this;
    return application?.held !== undefined && target >= application.first + application.held.count;
  }

  /** Whether a key of the log is in the part. The root of an atomic database is if some of its keys may be. Hot path. */
  hasStoredKey(bytes: Uint8Array, start: number, length: number): boolean {
    if (this.isWhole) return true;
    const database = databaseOfBytes(bytes, start, length);
    if (!this.hasDatabase(database) || isHiddenKey(bytes, start, length)) return false;
    return (
      this.#prefixBytes.length === 0 ||
      isAtomicDatabase(database) ||
      this.#begins(placeOf({ key: bytes.subarray(start, start + length) }).name)
    );
  }

  /** For a name in an atomic database, with one character for each byte. */
  hasName(name: string): boolean {
    return name.startsWith(this.#prefixText);
  }

  /** Counters belong to database 0, and no other can take them. */
  get mayHaveCounters(): boolean {
    return this.space === undefined && (this.database ?? 0) === 0 && !this.isMoved && this.#hasStoreOf(0);
  }

  hasCounter(name: Uint8Array): boolean {
    return this.mayHaveCounters && this.#begins(name);
  }

  targetOf(database: number): number {
    const { application } = this;
    return application !== undefined && this.as === undefined && database !== 0
      ? database - application.saved.first + application.first
      : (this.as ?? database);
  }

  /** An entry of the databases 0 to 15, in the database that gets it, and under the name that it gets. */
  place(entry: StoreEntry): StoreEntry {
    if (this.isRenamed) return { ...entry, key: Buffer.from(this.prefixIn(0)) };
    if (!this.isMoved) return entry;
    if (entry.kind === 'space') {
      const message = `nothing is restored, because only database 0 can have the space ${showValue(entry.key)}; leave out --as, or choose other keys with --prefix`;
      throw new CliError('usage', ExitCode.failed, message);
    }
    const { database, name } = placeOf(entry);
    const address = addressIn(this.targetOf(database), name);
    if (name.length > 0 ? placeOf(address).database === this.as : this.as !== 0) return { ...entry, ...address };
    const message = `nothing is restored, because database 0 cannot have a key named ${showValue(name)}; give --as another database`;
    throw new CliError('limit-exceeded', ExitCode.failed, message);
  }

  /** The name by which an application's own commands know a stored space. */
  nameOfSpace(key: Uint8Array): { readonly application: string | undefined; readonly name: string } {
    const text = Buffer.from(key).toString();
    const application = this.owners?.find(({ name }) => text.startsWith(keyPrefixOf(name)))?.name;
    return { application, name: application === undefined ? text : text.slice(keyPrefixOf(application).length) };
  }

  /** Names the keys of the part in one database, or in all. */
  describe(database: number | undefined): string {
    if (this.space !== undefined) return `space ${showValue(Buffer.from(this.space))}`;
    const keys = this.prefix === '' ? 'keys' : `keys that begin with ${showValue(Buffer.from(this.prefix))}`;
    if (database !== undefined) return `${keys} in ${this.describeTarget(database)}`;
    return this.application === undefined ? keys : `${keys} of the application ${this.application.saved.name}`;
  }

  describeTarget(database: number): string {
    const { application, owners } = this;
    return application && database === 0
      ? `${application.saved.name}'s main store`
      : describeDatabase(owners, database);
  }

  #begins(name: Uint8Array): boolean {
    const prefix = this.#prefixBytes;
    if (this.space !== undefined) return prefix.equals(name);
    return prefix.length === 0 || prefix.compare(name, 0, Math.min(name.length, prefix.length)) === 0;
  }
}

function usage(message: string): CliError {
  return new CliError('usage', ExitCode.usage, message);
}
