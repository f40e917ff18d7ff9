import { Namespace, viewOf } from '@memdb/protocol';
import { PAGE_KEY_BYTES, PAGE_NAME_BYTES } from '../../../../src/model/page.js';
import { nameHash, paddedRecordBytes, RECORD_HEADER_BYTES, RecordKind } from '../../../../src/model/record.js';
import type { Store } from '../../../../src/storage/store.js';
import type { BrokenPromises } from './broken-promise.js';
import { bytesOfKey, keyOfBytes } from './hashed-key.js';

/**
 * Walks the roots that nodes hold, without the reference counts (docs/design/collections.md#freeing-pages). No page of
 * a root is ever missing, and one name stands for one body on all nodes.
 */
export class PageCheck {
  /** The most pages that were seen on the way from a root to a leaf or value. */
  depth = 0;
  readonly #broken: BrokenPromises;
  readonly #bodies: Map<string, string> = new Map();

  constructor(broken: BrokenPromises) {
    this.#broken = broken;
  }

  /** Returns the pages that the roots reach, by name. */
  checkWhole(node: string, store: Store, when: string): ReadonlyMap<string, string> {
    const reached = new Map<string, string>();
    const walk = (key: string, parent: string, depth: number): void => {
      for (const name of childrenOf(parent)) {
        if (reached.has(name)) continue;
        const body = store.pages.read(name);
        if (body === undefined) {
          this.#broken.add(`${node} lacks a page of its root ${when}`, key);
          return;
        }
        if ((this.#bodies.get(name) ?? body) !== body) this.#broken.add(`a page has another body at ${node}`, key);
        this.#bodies.set(name, body);
        reached.set(name, body);
        this.depth = Math.max(this.depth, depth);
        walk(key, body, depth + 1);
      }
    };
    for (const [key, root] of rootsOf(store)) walk(key, root, 1);
    return reached;
  }

  /** For a node that is at rest, or has just read its log: it also holds no other page. */
  checkExact(node: string, store: Store, when: string): void {
    const reached = [...this.checkWhole(node, store, when).values()];
    const bytes = reached.reduce(
      (sum, { length }) => sum + paddedRecordBytes(RECORD_HEADER_BYTES + PAGE_KEY_BYTES + length),
      0,
    );
    const { count, recordBytes } = store.pages;
    if (count === reached.length && recordBytes === bytes) return;
    const held = `${node} holds ${count} pages of ${recordBytes} bytes ${when}`;
    this.#broken.add(`${held}, and its roots reach ${reached.length} of ${bytes} bytes`);
  }
}

export function childrenOf(body: string): string[] {
  return Array.from({ length: body.charCodeAt(0) + 256 * body.charCodeAt(1) }, (_, index) => {
    return body.slice(2 + index * PAGE_NAME_BYTES, 2 + (index + 1) * PAGE_NAME_BYTES);
  });
}

/** The current root of each key in the log that has one. */
export function rootsOf(store: Store): (readonly [key: string, root: string, expiresAtMs: number])[] {
  const keys = new Set<string>();
  for (const cursor = store.logCursor(0); cursor.next();) {
    const { kind, segment, keyStart, keyLength } = cursor;
    if (kind === RecordKind.serial) keys.add(keyOfBytes(segment.bytes.subarray(keyStart, keyStart + keyLength)));
  }
  return [...keys].flatMap((key) => {
    const bytes = bytesOfKey(key);
    const hash = nameHash(Namespace.key, bytes, store.placement.hashSeed);
    const { hasRoot, value, expiresAtMs } = store.serial.read(Namespace.key, hash, viewOf(bytes), 0, bytes.length);
    return hasRoot === true ? [[key, Buffer.from(value).toString('latin1'), expiresAtMs] as const] : [];
  });
}
