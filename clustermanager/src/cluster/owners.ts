import {
  isKeyOfApplication,
  keyIdOfApplication,
  keyPrefixOf,
  ownerOfDatabase,
  type WireApplication,
} from '@memdb/protocol';
import { newestApplications } from './applications.js';
import type { NodeView } from './node-view.js';

/** The fields with which a report names an application's store. There are none outside of applications. */
interface StoreFields {
  readonly application?: string;
  readonly store?: 'main' | 'redis';
  readonly storeDatabase?: number;
}

/** Tells to which application a key, a database or an access key belongs. */
export class Owners {
  readonly #all: readonly WireApplication[];
  readonly #byClientKey: ReadonlyMap<string, string>;

  constructor(nodes: readonly NodeView[]) {
    this.#all = newestApplications(nodes)?.all ?? [];
    this.#byClientKey = new Map(
      this.#all.flatMap(({ name, salts }) => salts.map((salt) => [keyIdOfApplication(name, salt), name])),
    );
  }

  storeOf({ database, key = '' }: { readonly database: number; readonly key?: string }): StoreFields {
    const owner =
      database === 0
        ? this.#all.find(({ name }) => key.startsWith(keyPrefixOf(name)))
        : ownerOfDatabase(this.#all, database);
    if (owner === undefined) return {};
    if (database === 0) return { application: owner.name, store: 'main' };
    return { application: owner.name, store: 'redis', storeDatabase: database - owner.first };
  }

  withStores<Row extends { readonly database: number; readonly key?: string }>(
    rows: readonly Row[],
  ): (Row & StoreFields)[] {
    return rows.map((row) => ({ ...row, ...this.storeOf(row) }));
  }

  applicationOf(clientKey: string): string | undefined {
    return this.#byClientKey.get(clientKey);
  }

  /** Also knows the access keys that have ended, with which programs may still try to log in. */
  presentOrFormerApplicationOf(clientKey: string): string | undefined {
    return this.#all.find(({ name }) => isKeyOfApplication(clientKey, name))?.name;
  }
}
