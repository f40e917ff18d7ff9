import { byteText, keyPrefixOf } from '@memdb/protocol';
import type { PageSource } from '../../collections/page-reader.js';
import type { Space } from '../../collections/spaces/space.js';
import { openRoot, type RootRecord } from '../../migrate/root-elements.js';
import { jobsAndReceiptsOf } from '../../migrate/root-extras.js';
import { ExtraCounts } from '../../migrate/space-extras.js';
import type { DatabaseOwners } from '../../model/database-names.js';
import { databaseOfBytes } from '../../model/database-prefix.js';
import { type KeysByDatabase, type MainStoreKeys, mainStoresOf, totalKeys } from '../backup-manifest.js';

export interface KeyCounts {
  /** The number of keys whose value has not expired. The keys inside a space count, and the space itself does not. */
  readonly keys: number;
  /** The same, by the database that has them in the backup, and those of database 0 by application. */
  readonly databases: KeysByDatabase;
  readonly mainStores: readonly MainStoreKeys[];
  /** The number of spaces, and of the `keys` that lie in them. */
  readonly spaces: number;
  readonly keysInSpaces: number;
  readonly extras: ExtraCounts;
  readonly expired: number;
}

const COLON = 0x3a;

/** Adds up the keys of a backup. */
export class KeyCounter {
  expired = 0;
  readonly #databases: Record<number, number> = {};
  readonly #mainStores: Map<string, number> = new Map();
  /** The names of the applications, by their prefixes. */
  readonly #owners: ReadonlyMap<string, string>;
  #spaces = 0;
  #keysInSpaces = 0;
  readonly #extras: ExtraCounts = new ExtraCounts();

  constructor(applications: DatabaseOwners) {
    this.#owners = new Map(applications?.map(({ name }) => [keyPrefixOf(name), name]));
  }

  get counts(): KeyCounts {
    const [databases, expired] = [this.#databases, this.expired];
    const ofSpaces = { spaces: this.#spaces, keysInSpaces: this.#keysInSpaces, extras: this.#extras };
    return { keys: totalKeys(databases), databases, mainStores: mainStoresOf(this.#mainStores), ...ofSpaces, expired };
  }

  /** Counts keys at a stored key of the databases 0 to 15. Hot path. */
  add(key: Uint8Array, keys = 1): void {
    const database = databaseOfBytes(key, 0, key.length);
    this.addToDatabase(database, keys);
    if (database !== 0) return;
    const prefix = this.#owners.size === 0 ? '' : byteText(key.subarray(0, key.indexOf(COLON) + 1));
    const owner = this.#owners.get(prefix) ?? '';
    this.#mainStores.set(owner, (this.#mainStores.get(owner) ?? 0) + keys);
  }

  addToDatabase(database: number, keys: number): void {
    if (keys > 0) this.#databases[database] = (this.#databases[database] ?? 0) + keys;
  }

  /** Counts the keys and extras of a space that has all its pages. Of one that `hasEnded`, all have expired. */
  addSpace(
    { key, value }: Pick<RootRecord, 'key' | 'value'>,
    pages: PageSource,
    hasEnded: boolean,
    nowMs: number,
  ): void {
    const open = (): Space => openRoot(value, pages) as Space;
    const space = open();
    const { keys } = space;
    const expired = hasEnded ? keys.count : keys.expiredNames(nowMs, Number.POSITIVE_INFINITY).size;
    this.expired += expired;
    if (hasEnded) return;
    this.#spaces++;
    this.#extras.add({ indexes: keys.indexes?.all.length });
    if (space.jobs !== undefined) this.#extras.add(ExtraCounts.of(jobsAndReceiptsOf(open, nowMs)));
    this.#keysInSpaces += keys.count - expired;
    this.add(key, keys.count - expired);
  }
}

/** The keys of each database as the nodes and their scans count them: a space is one. */
export function storedKeysOf({ databases, spaces, keysInSpaces }: KeyCounts): KeysByDatabase {
  return spaces === 0 ? databases : { ...databases, 0: (databases[0] ?? 0) - keysInSpaces + spaces };
}
