import type { Client, Database, Keyspace } from '@memdb/client';
import { requireDatabase } from '../../migrate/key-address.js';
import { quoteText } from '../../model/control-characters.js';
import { type DatabaseOwners, describeDatabase } from '../../model/database-names.js';
import { DatabaseRange } from '../../model/database-range.js';
import { rangeOf } from '../../model/rights.js';
import type { JsonObject } from '../../terminal/json-value.js';
import type { CliContext } from '../context/cli-context.js';
import { hasKeyPrefix } from './client-views.js';
import { type DataOptions, withClient } from './connection.js';
import { ownRights } from './own-rights.js';

export interface PlaceOptions extends DataOptions {
  /** As the application or the access key numbers it. */
  readonly database?: number | undefined;
  readonly space?: string | undefined;
}

/** Where a command works: in a database, in the main store of an application, or in a space. */
export class Place {
  readonly client: Client;
  /** The cluster's number, which is 0 for a main store. */
  readonly database: number;
  /** The Redis databases of the access key. */
  readonly range: DatabaseRange;
  readonly application: string | undefined;
  /** Its database is 0. */
  readonly space: Buffer | undefined;

  constructor(
    client: Client,
    database = 0,
    range: DatabaseRange = DatabaseRange.ALL,
    application?: string,
    space?: string,
  ) {
    this.client = client;
    this.database = database;
    this.range = range;
    this.application = application;
    this.space = space === undefined ? undefined : Buffer.from(space);
  }

  /** Without a number it is the main store of an application, and otherwise database 0. Throws CliError if there is no such database. */
  static async of(client: Client, number?: number, space?: string): Promise<Place> {
    const rights = await ownRights(client);
    const [range, application] = [rangeOf(rights), rights?.grants.application];
    const isMainStore = space !== undefined || (number === undefined && application !== undefined);
    return new Place(
      client,
      isMainStore ? 0 : requireDatabase(range, number ?? 0, '', application),
      range,
      application,
      space,
    );
  }

  /** Another place of the same access key, by the cluster's number. */
  at(database: number): Place {
    return new Place(this.client, database, this.range, this.application);
  }

  get isMainStore(): boolean {
    return this.application !== undefined && this.database === 0 && this.space === undefined;
  }

  /** The number that the access key gives the database. */
  get number(): number {
    return this.range.numberOf(this.database);
  }

  get calls(): Pick<Keyspace, 'getVersion' | 'contains' | 'set' | 'compareAndSet' | 'watch'> {
    return this.space === undefined ? this.databaseCalls : this.client.space(this.space);
  }

  /** Those of the database, or of the main store. */
  get databaseCalls(): Pick<Database, keyof Place['calls'] | 'quorumGet'> {
    const { client, database } = this;
    if (database === 0) return client;
    return this.range.isAll ? client.database(database) : client.atomic(this.number);
  }

  get #owners(): DatabaseOwners {
    const { first, count } = this.range;
    return this.application === undefined ? undefined : [{ name: this.application, first, count }];
  }

  get text(): string {
    if (this.space !== undefined) return `the space ${quoteText(`${this.space}`)}`;
    if (this.isMainStore) return `${this.application}'s main store`;
    return describeDatabase(this.#owners, this.application === undefined ? this.number : this.database);
  }

  get document(): JsonObject {
    if (this.space !== undefined) return { space: `${this.space}` };
    if (this.isMainStore) return { store: 'main' };
    return { ...(this.application !== undefined && { store: 'redis' }), database: this.number };
  }
}

/** Like `withClient`, for a command on one key. It asks for the access key's rights only if the URL or the options call for that. */
export function withPlace(
  context: CliContext,
  options: PlaceOptions,
  work: (place: Place) => Promise<void>,
): Promise<void> {
  return withClient(context, options, async (client) => {
    const isPlain = options.database === undefined && !hasKeyPrefix(client);
    await work(
      isPlain
        ? new Place(client, 0, DatabaseRange.ALL, undefined, options.space)
        : await Place.of(client, options.database, options.space),
    );
  });
}
