import { textBytes, viewOf } from '@memdb/protocol';
import { PAGES_CACHED_MAX } from '../model/limits.js';
import { contentsOffset, latin1Of, PAGE_NAME_BYTES, type Page, type PagePlace } from '../model/page.js';
import { TwoGenerations } from '../model/two-generations.js';
import { PAGE_BYTES } from './limits.js';
import { StoredSearch } from './stored-search.js';
import {
  CHILDLESS_PAGE_PREFIX,
  type LeafValue,
  type OverflowValueRef,
  PageBodyParser,
  type TreeNode,
} from './tree-node.js';
import { WORK_COSTS, Work } from './work.js';

/** Provides the stored B+tree pages of collections, from a node's store or from a backup. */
export interface PageSource {
  /** Returns the body of the page with this name (id); undefined if there is no such page. */
  read(name: string): string | undefined;
  /** A source that has its pages in memory offers them there. The name is the three words from `words[at]` on. */
  locate?(words: Int32Array, at: number, place: PagePlace, verifies: boolean): boolean;
}

/** Writes pages while commands run, as `PageWriter` does. Its reader finds them at once. */
export interface EarlyPages {
  readonly writtenBytes: number;
  /** The edits of fewer members are not made as a batch. */
  readonly batchedCountMin: number;
  write(body: string): string;
  storedValue(value: LeafValue, inlineBytesMax: number): LeafValue;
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
/** The copies of pages that a source cannot locate: enough for a whole journal, and the bucket that is being read. */
const COPIED_BYTES_MAX: number = 64 * 1024 * 1024;

const CACHED_IN_ORDER_MAX = 256;

const decodeNode = (body: string): TreeNode => new PageBodyParser(body).node();

/** Decodes stored pages, and caches the recently used ones. Throws `AbsentPageError`. Hot path. */
export class PageReader {
  /** The work of all trees that read through this object. */
  readonly work: Work = new Work();
  /** The pages that have been written, and that the source does not have yet. */
  unlogged: readonly Page[] = [];
  /** Only a thread has this. */
  early: EarlyPages | undefined = undefined;
  readonly search: StoredSearch = new StoredSearch((words, place) => {
    this.work.spent += WORK_COSTS.searchedPage;
    return this.#source.locate?.(words, 0, place, true) === true;
  });
  readonly #source: PageSource;
  #nodes: TwoGenerations<string, TreeNode>;
  /** In `searchingNeighbours`: the name of the leaf at which `search` is, or nothing. */
  #searchedLeaf: string | undefined = undefined;
  #copies: TwoGenerations<string, Uint8Array> | undefined;

  constructor(source: PageSource, cachedMax: number = PAGES_CACHED_MAX) {
    this.#nodes = new TwoGenerations(cachedMax);
    this.#source = source;
  }

  node(name: string): TreeNode {
    return this.#nodes.get(name) ?? this.#decoded(name);
  }

  /**
   * Like `node`, for a search of one key. For a leaf that is not cached it returns undefined, and puts `search` there: a leaf is seldom
   * searched often enough to repay its decoding.
   */
  nodeToSearch(name: string): TreeNode | undefined {
    const { search } = this;
    if (name === this.#searchedLeaf) {
      search.at = contentsOffset(search.place.view, search.place.start);
      return undefined;
    }
    const node = this.#nodes.get(name);
    if (node !== undefined) return node;
    const isLeaf = search.enterPage(name) && search.isAtLeaf;
    if (this.#searchedLeaf !== undefined) this.#searchedLeaf = isLeaf ? name : '';
    return isLeaf ? undefined : this.#decoded(name);
  }

  /** Runs searches for keys of which many share a leaf with the one before. No page may be stored or freed meanwhile. */
  searchingNeighbours<Result>(run: () => Result): Result {
    this.#searchedLeaf = '';
    try {
      return run();
    } finally {
      this.#searchedLeaf = undefined;
    }
  }

  #decoded(name: string): TreeNode {
    const body = this.body(name);
    const node = decodeNode(body);
    if (body.length <= CACHED_PAGE_BYTES_MAX) this.#nodes.set(name, node);
    return node;
  }

  /**
   * A node that is about to be replaced. It leaves the cache, where it would live long enough for only a full garbage
   * collection to free it.
   */
  takeNode(name: string): TreeNode {
    return this.#nodes.take(name) ?? decodeNode(this.body(name));
  }

  /** Runs work that reads a tree from one end to the other. It gets a small cache, so that the nodes behind it die young. */
  inOrder(run: () => void): void {
    const nodes = this.#nodes;
    this.#nodes = new TwoGenerations(CACHED_IN_ORDER_MAX);
    try {
      run();
    } finally {
      this.#nodes = nodes;
    }
  }

  /** Caches a node that has just been written. */
  onWritten(name: string, node: TreeNode): void {
    if (node.encodedBytes <= CACHED_PAGE_BYTES_MAX) this.#nodes.set(name, node);
  }

  /** Points `place` at the body of the page whose name is the three words from `words[at]` on. */
  locate(words: Int32Array, at: number, place: PagePlace, verifies: boolean): void {
    if (this.#source.locate?.(words, at, place, verifies) === true) return;
    const name = latin1Of(new Uint8Array(words.buffer, 4 * at, PAGE_NAME_BYTES), 0, PAGE_NAME_BYTES);
    // A source that locates lacks only the pages of this round.
    this.#copies ??= new TwoGenerations(
      this.#source.locate === undefined ? COPIED_BYTES_MAX : COPIED_BYTES_MAX / 64,
      ({ length }) => 200 + length,
    );
    let bytes = this.#copies.get(name);
    if (bytes === undefined) {
      bytes = textBytes(this.body(name));
      this.#copies.set(name, bytes);
    }
    place.bytes = bytes;
    place.view = viewOf(bytes);
    place.start = 0;
    place.end = bytes.length;
  }

  value(value: string | OverflowValueRef): string {
    return typeof value === 'string' ? value : this.body(value.name).slice(CHILDLESS_PAGE_PREFIX.length);
  }

  body(name: string): string {
    const body = this.#source.read(name) ?? this.unlogged.findLast((page) => page.name === name)?.body;
    if (body === undefined) throw new AbsentPageError();
    this.work.spent += WORK_COSTS.decodedPage + body.length * WORK_COSTS.copiedByte;
    return body;
  }
}
