import { textBytes } from '@memdb/protocol';
import type { AtomicDatabase } from '../../collections/atomic-database.js';
import { bytesOfKey } from '../../collections/buckets/key-record.js';
import type { Entry } from '../../collections/entry.js';
import type { PageSource } from '../../collections/page-reader.js';
import type { KeyEntry } from '../../migrate/entry.js';
import { entriesOfKey, openRoot } from '../../migrate/root-elements.js';
import type { RestorePart } from './restore-part.js';

/** How many names are read at a time. */
const NAMES_PER_SCAN = 1000;

/** The chosen keys of an atomic database in a backup. Each call opens it anew, so it holds no memory in between. */
export class DatabaseSnapshot {
  /** Its number in the backup, and that of the database which gets its keys. */
  readonly number: number;
  readonly target: number;
  readonly #root: Uint8Array;
  readonly #pages: PageSource;
  readonly #part: RestorePart;

  constructor(number: number, root: Uint8Array, pages: PageSource, part: RestorePart) {
    this.number = number;
    this.target = part.targetOf(number);
    this.#root = root;
    this.#pages = pages;
    this.#part = part;
  }

  /** The number of chosen keys that have not expired, and of those that have; and about the stored bytes of the former. */
  count(nowMs: number): { readonly keys: number; readonly expired: number; readonly bytes: number } {
    const content = this.#open(nowMs);
    const [all, isWhole] = [content.facts.keys, this.#part.prefix === ''];
    // `size` leaves out only the first few of many keys that have expired.
    if (isWhole && content.size === all) return { keys: all, expired: 0, bytes: content.bytes };
    let [keys, listed, bytes] = [0, 0, 0];
    for (const [name, entry] of this.#listed(content)) {
      listed++;
      if (entry === undefined) continue;
      keys++;
      bytes += bytesOfKey(name, entry);
    }
    // A scan need not list the keys that have expired.
    return { keys, expired: (isWhole ? all : listed) - keys, bytes };
  }

  /** The chosen keys that have not expired, each collection in parts. */
  *entries(nowMs: number): Generator<KeyEntry, void> {
    const database = this.target;
    for (const [name, entry] of this.#listed(this.#open(nowMs)))
      if (entry !== undefined) yield* entriesOfKey({ key: textBytes(name), database }, entry);
  }

  #open(nowMs: number): AtomicDatabase {
    const content = openRoot(this.#root, this.#pages) as AtomicDatabase;
    content.nowMs = nowMs;
    return content;
  }

  /** A key that has expired has no entry. */
  *#listed(content: AtomicDatabase): Generator<readonly [name: string, entry: Entry | undefined], void> {
    let cursor = 0;
    do {
      const { names, next } = content.scan(cursor, NAMES_PER_SCAN);
      for (const name of names) if (this.#part.hasName(name)) yield [name, content.get(name)];
      content.trim(0, Number.POSITIVE_INFINITY);
      cursor = next;
    } while (cursor !== 0);
  }
}
