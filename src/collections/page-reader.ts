import { PAGE_BYTES, PAGES_CACHED_MAX } from '../model/limits.js';
import { CHILDLESS_PAGE_PREFIX, type OverflowValueRef, PageBodyParser, type TreeNode } from './tree-node.js';

/** Provides the stored B+tree pages of collections, from a node's store or from a backup. */
export interface PageSource {
  /** Returns the body of the page with this name (id); undefined if there is no such page. */
  read(name: string): string | undefined;
}

/** Largest encoded size of a tree node that is cached. Only nodes with very long keys exceed it. */
const CACHED_NODE_BYTES_MAX: number = 4 * PAGE_BYTES;

/** Decodes stored pages into B+tree nodes, and caches the recently used ones. Throws if a page is missing. Hot path. */
export class PageReader {
  readonly #source: PageSource;
  #recent: Map<string, TreeNode> = new Map();
  #older: Map<string, TreeNode> = new Map();

  constructor(source: PageSource) {
    this.#source = source;
  }

  node(name: string): TreeNode {
    let node = this.#recent.get(name);
    if (node !== undefined) return node;
    node = this.#older.get(name) ?? new PageBodyParser(this.#readPageBody(name)).node();
    if (node.encodedBytes > CACHED_NODE_BYTES_MAX) return node;
    if (2 * this.#recent.size >= PAGES_CACHED_MAX) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(name, node);
    return node;
  }

  value(value: string | OverflowValueRef): string {
    return typeof value === 'string' ? value : this.#readPageBody(value.name).slice(CHILDLESS_PAGE_PREFIX.length);
  }

  #readPageBody(name: string): string {
    const body = this.#source.read(name);
    if (body === undefined) throw new Error('a page of a collection is absent');
    return body;
  }
}
