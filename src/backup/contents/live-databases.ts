import { MemDbError } from '@memdb/client';
import { byteText } from '@memdb/protocol';
import { AtomicDatabase } from '../../collections/atomic-database.js';
import { decodeRoot } from '../../collections/collection.js';
import type { KeyEntry } from '../../migrate/entry.js';
import { openRoot } from '../../migrate/root-elements.js';
import { clusterNowMs } from '../../migrate/target/cluster-clock.js';
import type { ReadOptions } from '../../migrate/target/read-options.js';
import { RootCopies, type RootCopy } from '../../migrate/target/root-copies.js';
import { DatabaseSnapshot } from './database-snapshot.js';
import { RestorePart } from './restore-part.js';

/** Copies atomic databases out of a running cluster, each as it is at one moment (docs/design/export-format.md#from-one-moment). */
export class LiveDatabases {
  readonly #options: ReadOptions;
  readonly #copies: RootCopies;
  readonly #part: RestorePart;

  constructor(options: ReadOptions, prefix: string) {
    this.#options = options;
    this.#copies = new RootCopies(options);
    this.#part = new RestorePart(prefix === '' ? {} : { prefix });
  }

  /** Returns a function that lists the keys with the prefix, or why the database can only be read key by key. */
  async copy(database: number): Promise<(() => Iterable<KeyEntry>) | string> {
    let copy: RootCopy;
    try {
      copy = await this.#copies.copy({ database });
    } catch (error) {
      if (error instanceof MemDbError && error.code === 'not-permitted')
        return 'this access key may not read all of it';
      throw error;
    }
    const { hasRoot, value: root } = copy.state;
    if (!hasRoot || decodeRoot(byteText(root)).collection === undefined) return () => [];
    const content = openRoot(root, copy.pages);
    if (!(content instanceof AtomicDatabase) || content.isRestoring) return 'a restore has not finished it';
    const snapshot = new DatabaseSnapshot(database, root, copy.pages, this.#part);
    const nowMs = await clusterNowMs(this.#options);
    return () => snapshot.entries(nowMs);
  }
}
