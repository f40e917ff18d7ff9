import { PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { DatabaseRange } from '../model/database-range.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { EntryOrRejection } from './entry.js';
import { addressIn, type KeyAddress, placeOf, requireDatabase } from './key-address.js';

export interface SelectionOptions {
  /** The one database that is read; undefined for all. */
  readonly source?: number | undefined;
  /** The database of MemDB that gets the keys. Default: the one with the number of the source's. */
  readonly database?: number | undefined;
  /** Adds 16 to that number, unless all databases of the access key are atomic. */
  readonly atomic?: boolean | undefined;
  readonly prefix?: string | undefined;
  /** Only this space. */
  readonly space?: string | undefined;
}

/** Which keys of a source are taken, and into which databases of MemDB. Options have the access key's numbers, and targets the cluster's. */
export class Selection {
  readonly source: number | undefined;
  readonly prefix: Buffer;
  readonly range: DatabaseRange;
  readonly application: string | undefined;
  readonly #options: SelectionOptions;
  readonly #database: number | undefined;
  readonly #offset: number;
  /** Whether each entry of a file stays where it is. */
  readonly #movesNothing: boolean;
  /** Without an application: whether the first key for database 0 was of a main store. */
  #isZeroOfMainStore: boolean | undefined;
  /** Whether the source has shown a space, or a line that is marked as one of a main store. */
  #hasMainStore = false;
  #hasSpace = false;
  /** With `--database`, the source's database whose keys came first. */
  #first: number | undefined;
  readonly #targets: Set<number>;
  /** The databases of which the source has shown a key. */
  readonly #seen: Set<number> = new Set();

  /** Throws CliError if the one database has no place. */
  constructor(options: SelectionOptions, range: DatabaseRange = DatabaseRange.ALL, application?: string) {
    const { source, database, atomic, space, prefix = space ?? '' } = options;
    this.application = application;
    this.#movesNothing = database === undefined && atomic !== true && range.isAll;
    this.#options = options;
    this.range = range;
    this.source = source;
    this.prefix = Buffer.from(prefix);
    this.#database = database;
    this.#offset = atomic === true && range.isAll ? PARTITIONED_DATABASES : 0;
    const usual = range.databases.slice(this.#offset, this.#offset + PARTITIONED_DATABASES);
    this.#targets = new Set(space !== undefined ? [0] : this.hasAllDatabases ? usual : []);
    if (source !== undefined || database !== undefined) this.requireTarget(source ?? 0);
  }

  /** The same choice for an access key with these databases. */
  within(range: DatabaseRange, application?: string): Selection {
    return new Selection(this.#options, range, application);
  }

  /** Whether no option has chosen one database, or one space. */
  get hasAllDatabases(): boolean {
    return (this.source ?? this.#database ?? this.#options.space) === undefined;
  }

  /** Makes an application's main store a target, which it otherwise becomes with its first key. */
  includeMainStore(): void {
    this.#targets.add(0);
  }

  /** The chosen databases of MemDB. If all are read, they are those for Redis's usual 16, and any other that got a key. */
  get targets(): readonly number[] {
    return [...this.#targets].sort((one, other) => one - other);
  }

  /** The store of the application that a mirror leaves alone, since the source may be an export of only the other. */
  get sparedStore(): 'main' | 'redis' | undefined {
    if (this.application === undefined || !this.hasAllDatabases) return undefined;
    if (!this.#hasMainStore) return 'main';
    return this.#seen.size === 0 ? 'redis' : undefined;
  }

  /** The targets from which a mirror removes keys, once the source has been read. */
  get mirrored(): readonly number[] {
    if (this.application === undefined || !this.hasAllDatabases) return this.targets;
    const spared = this.sparedStore;
    return [...(spared === 'main' ? [] : [0]), ...(spared === 'redis' ? [] : this.range.databases)];
  }

  /** Undefined for a database that is not read. */
  targetOf(database: number): number | undefined {
    return this.source === undefined || this.source === database
      ? this.range.first + (this.#database ?? database + this.#offset)
      : undefined;
  }

  /** Like `targetOf`, for a database that is read. Throws CliError if MemDB has no such number. */
  requireTarget(database: number): number {
    const advice = ', so those keys have no place: name one with --database';
    const target = requireDatabase(this.range, this.#database ?? database + this.#offset, advice, this.application);
    this.#targets.add(target);
    return target;
  }

  /** The source's database for one of MemDB. Not for `--database` with a file. */
  sourceOf(target: number): number {
    return this.source ?? this.range.numberOf(target) - this.#offset;
  }

  hasName(name: Uint8Array): boolean {
    const { prefix } = this;
    if (this.#options.space !== undefined) return prefix.equals(name);
    return prefix.length === 0 || prefix.compare(name, 0, Math.min(name.length, prefix.length)) === 0;
  }

  /** Where a key of the source goes. Undefined if it is not taken, and a message if it cannot be. */
  addressOf(database: number, name: Uint8Array): KeyAddress | string | undefined {
    this.#seen.add(database);
    if (this.#options.space !== undefined) return undefined;
    if (this.targetOf(database) === undefined || !this.hasName(name)) return undefined;
    this.#first ??= database;
    // Equal names would collide.
    if (this.#database !== undefined && database !== this.#first)
      return `its key is of database ${database}, and earlier ones of database ${this.#first}: --database takes the keys of one, so choose one with --from-database`;
    return addressIn(this.requireTarget(database), name);
  }

  /** Throws CliError if a file that was read to its end lacks the chosen database or space. */
  requireSource(file: string): void {
    const { space } = this.#options;
    if (space !== undefined && !this.#hasSpace)
      throw new CliError('no-input', ExitCode.failed, `${file} has no whole space ${JSON.stringify(space)}`);
    if (this.source === undefined || this.#seen.has(this.source)) return;
    const others = this.#seen.size === 0 ? '' : `; --from-database may be ${[...this.#seen].join(', ')}`;
    throw new CliError('no-input', ExitCode.failed, `${file} has no key of database ${this.source}${others}`);
  }

  /** Takes the selected entries of a JSON or CSV file. */
  async *select(lines: AsyncIterable<EntryOrRejection>): AsyncGenerator<EntryOrRejection, void, undefined> {
    for await (const line of lines) {
      const entry = 'entry' in line ? line.entry : undefined;
      if (entry?.kind === 'space' || (entry?.kind !== 'library' && entry?.isOfMainStore)) this.#hasMainStore = true;
      if (entry?.kind === 'space') {
        const address = this.#addressOfSpace(entry.key);
        if (typeof address === 'string') yield { place: line.place, reason: address };
        else if (address !== undefined) yield line;
      } else if (entry !== undefined && this.#options.space !== undefined) continue;
      else if (entry?.kind === 'key' || entry?.kind === 'collection') {
        const address = this.#addressOfLine(entry);
        if (typeof address === 'string') yield { place: line.place, reason: address };
        else if (address !== undefined && this.#movesNothing && entry.database !== 0) yield line;
        else if (address !== undefined)
          yield { place: line.place, entry: { ...entry, database: undefined, ...address } };
      } else if (entry?.kind !== 'counter' || (this.source === undefined && this.hasName(entry.name))) yield line;
    }
  }

  /** Without an application, database 0 stands in for the main store, unless it gets the keys of a Redis store. */
  #addressOfLine(entry: KeyAddress): KeyAddress | string | undefined {
    const { database, name } = placeOf(entry);
    const isOfMainStore = entry.isOfMainStore === true;
    const address = isOfMainStore ? this.#addressInMainStore(name) : this.addressOf(database, name);
    if (typeof address !== 'object' || placeOf(address).database !== 0) return address;
    if (name.length === 0) return 'its key is empty';
    this.#isZeroOfMainStore ??= isOfMainStore;
    if (this.#isZeroOfMainStore === isOfMainStore) return address;
    return 'the keys of a main store and of a Redis store would meet in database 0: keep them apart with --app NAME, or with --atomic';
  }

  /** A space goes to the main store, with or without a mark. Without an application that is database 0. */
  #addressOfSpace(name: Uint8Array): KeyAddress | string | undefined {
    this.#hasSpace ||= this.hasName(name);
    if (!this.range.isAll || (this.source ?? 0) !== 0 || (this.#database ?? 0) !== 0)
      return this.#addressInMainStore(name);
    this.#seen.add(0);
    if (!this.hasName(name)) return undefined;
    this.includeMainStore();
    return { key: name };
  }

  #addressInMainStore(name: Uint8Array): KeyAddress | string | undefined {
    if (this.source !== undefined || !this.hasName(name)) return undefined;
    if (this.#database !== undefined)
      return 'its key is of a main store, and --database takes the keys of one database: choose that with --from-database, or leave out --database';
    if (this.application === undefined && !this.range.isAll)
      return 'its key is of a main store, and this access key has none: use --app NAME';
    this.includeMainStore();
    return { key: name };
  }
}
