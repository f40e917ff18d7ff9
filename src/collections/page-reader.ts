import { PAGE_BYTES, PAGES_CACHED_MAX } from '../model/limits.js';
import { BodyText, NO_CHILDREN, type StoredValue, type TreeNode } from './tree-node.js';

/** Where pages are kept: a node's store, or a backup. */
export interface PageSource {
  /** The body of a page; undefined if it is absent. */
  read(name: string): string | undefined;
}

/** Nodes with long keys are not cached. */
const CACHED_BYTES_MAX: number = 4 * PAGE_BYTES;

/** Decodes pages, and caches the nodes that were used last. Throws if a page is absent. Hot path. */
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
    node = this.#older.get(name) ?? new BodyText(this.#bodyOf(name)).node();
    if (node.encodedBytes > CACHED_BYTES_MAX) return node;
    if (2 * this.#recent.size >= PAGES_CACHED_MAX) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(name, node);
    return node;
  }

  value(value: string | StoredValue): string {
    return typeof value === 'string' ? value : this.#bodyOf(value.name).slice(NO_CHILDREN.length);
  }

  #bodyOf(name: string): string {
    const body = this.#source.read(name);
    if (body === undefined) throw new Error('a page of a collection is absent');
    return body;
  }
}
