import { PAGES_CACHED_MAX } from '../model/limits.js';
import type { Page } from '../model/page.js';
import { PAGE_BYTES } from './limits.js';
import { CHILDLESS_PAGE_PREFIX, type OverflowValueRef, PageBodyParser, type TreeNode } from './tree-node.js';
import { WORK_COSTS, Work } from './work.js';

/** Provides the stored B+tree pages of collections, from a node's store or from a backup. */
export interface PageSource {
  /** Returns the body of the page with this name (id); undefined if there is no such page. */
  read(name: string): string | undefined;
}

/** A page that was read is not there: its root has been replaced since, or a backup is damaged. */
export class AbsentPageError extends Error {
  constructor() {
    super('a page of a collection is absent');
  }
}

export const NO_PAGES: PageSource = { read: () => undefined };

/** Largest page that is cached. Only long strings, and nodes with very long keys, exceed it. */
const CACHED_PAGE_BYTES_MAX: number = 4 * PAGE_BYTES;

const decodeNode = (body: string): TreeNode => new PageBodyParser(body).node();

/** Decodes stored pages, and caches the recently used ones. Throws `AbsentPageError`. Hot path. */
export class PageReader {
  /** The work of all trees that read through this object. */
  readonly work: Work = new Work();
  /** The pages that have been written, and that the source does not have yet. */
  unlogged: readonly Page[] = [];
  readonly #source: PageSource;
  #recent: Map<string, object> = new Map();
  #older: Map<string, object> = new Map();
  readonly #cachedMax: number;

  constructor(source: PageSource, cachedMax: number = PAGES_CACHED_MAX) {
    this.#cachedMax = cachedMax;
    this.#source = source;
  }

  node(name: string): TreeNode {
    return this.decoded(name, decodeNode);
  }

  /**
   * A node that is about to be replaced. It leaves the cache, where it would live long enough for only a full garbage
   * collection to free it.
   */
  takeNode(name: string): TreeNode {
    const cached = this.#recent.get(name) ?? this.#older.get(name);
    if (cached === undefined) return decodeNode(this.body(name));
    this.#recent.delete(name);
    this.#older.delete(name);
    return cached as TreeNode;
  }

  /** A page as `decode` returns it. All callers must pass the same function for the same page. */
  decoded<Decoded extends object>(name: string, decode: (body: string, pages: PageReader) => Decoded): Decoded {
    let decoded = this.#recent.get(name);
    if (decoded !== undefined) return decoded as Decoded;
    decoded = this.#older.get(name);
    if (decoded === undefined) {
      const body = this.body(name);
      decoded = decode(body, this);
      if (body.length > CACHED_PAGE_BYTES_MAX) return decoded as Decoded;
    }
    this.#remember(name, decoded);
    return decoded as Decoded;
  }

  /** Caches a node that has just been written. */
  onWritten(name: string, node: TreeNode): void {
    if (node.encodedBytes <= CACHED_PAGE_BYTES_MAX) this.#remember(name, node);
  }

  #remember(name: string, decoded: object): void {
    if (2 * this.#recent.size >= this.#cachedMax) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(name, decoded);
  }

  value(value: string | OverflowValueRef): string {
    return typeof value === 'string' ? value : this.body(value.name).slice(CHILDLESS_PAGE_PREFIX.length);
  }

  body(name: string, fuel: number = WORK_COSTS.decodedPage): string {
    const body = this.#source.read(name) ?? this.unlogged.findLast((page) => page.name === name)?.body;
    if (body === undefined) throw new AbsentPageError();
    this.work.spent += fuel + body.length * WORK_COSTS.copiedByte;
    return body;
  }
}
