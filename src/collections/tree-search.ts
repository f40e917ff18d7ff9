import { CHILD_COUNT_BYTES, PAGE_NAME_BYTES } from '../model/page.js';
import type { PageReader } from './page-reader.js';
import { childIndexForKey } from './tree.js';
import { type LeafValue, malformed, type TreeNode } from './tree-node.js';
import { WORK_COSTS } from './work.js';

/** A node is decoded and cached if it has at least this share of the entries. The others would only evict each other. */
const CACHED_SHARE_MIN: number = 1 / 1024;

/** Finds keys in a tree whose nodes below `top` are all written. Hot path. */
export class TreeSearch {
  readonly #top: TreeNode;
  readonly #pages: PageReader;
  /** The pages below the cached nodes that the last search has passed. Keys that come in order pass them again. */
  readonly #path: SearchedPage[] = [];
  /** The name of the first of them, and the bounds `[from, to)` of its keys. Each is empty if there is none. */
  #below = '';
  #from = '';
  #to = '';

  constructor(top: TreeNode, pages: PageReader) {
    this.#top = top;
    this.#pages = pages;
  }

  find(key: string): LeafValue | undefined {
    this.#pages.work.spend(WORK_COSTS.lookup);
    if (this.#isBelowPath(key)) return this.#findBelow(this.#below, key, 0);
    this.#below = this.#from = this.#to = '';
    for (let node = this.#top; ; ) {
      const at = childIndexForKey(node, key);
      if (node.isLeaf) return at !== -1 && node.keys[at] === key ? (node.items[at] as LeafValue) : undefined;
      const name = node.items[at] as string;
      if (at > 0) this.#from = node.keys[at];
      if (at + 1 < node.keys.length) this.#to = node.keys[at + 1];
      if (node.counts[at] < this.#top.count * CACHED_SHARE_MIN) {
        this.#below = name;
        return this.#findBelow(name, key, 0);
      }
      node = this.#pages.node(name);
    }
  }

  #isBelowPath(key: string): boolean {
    if (this.#below === '' || compareAt(this.#from, 0, this.#from.length, key) > 0) return false;
    return this.#to === '' || compareAt(this.#to, 0, this.#to.length, key) > 0;
  }

  #findBelow(name: string, key: string, depth: number): LeafValue | undefined {
    if (depth === this.#path.length) this.#path.push(new SearchedPage());
    const page = this.#path[depth];
    if (page.name !== name) page.load(name, this.#pages.body(name, WORK_COSTS.searchedPage));
    const found = page.find(key);
    return page.isLeaf ? found : this.#findBelow(found as string, key, depth + 1);
  }
}

/** Where the last varint that was read has ended. */
let end = 0;

function varintAt(body: string, at: number): number {
  let number = 0;
  end = at;
  for (let scale = 1; end < body.length; scale *= 128) {
    const byte = body.charCodeAt(end++);
    number += (byte & 127) * scale;
    if (byte < 128) return number;
  }
  return malformed();
}

function afterVarint(body: string, start: number): number {
  let at = start;
  while (body.charCodeAt(at++) >= 128);
  return at;
}

/** Compares `body[at, at + length)` with the key. */
function compareAt(body: string, at: number, length: number, key: string): number {
  for (let index = 0, most = Math.min(length, key.length); index < most; index++) {
    const order = body.charCodeAt(at + index) - key.charCodeAt(index);
    if (order !== 0) return order;
  }
  return length - key.length;
}

function nameAt(body: string, index: number): string {
  const at = CHILD_COUNT_BYTES + index * PAGE_NAME_BYTES;
  return body.substring(at, at + PAGE_NAME_BYTES);
}

/** Searches the encoding that `PageBodyParser.node` decodes, without making a string of each entry. */
class SearchedPage {
  name = '';
  isLeaf = false;
  #body = '';
  #count = 0;
  /** For each entry: where it begins, and how many names come before its own. */
  readonly #starts: number[] = [];
  readonly #namesBefore: number[] = [];

  load(name: string, body: string): void {
    const head = varintAt(body, CHILD_COUNT_BYTES + (body.charCodeAt(0) + 256 * body.charCodeAt(1)) * PAGE_NAME_BYTES);
    // A malformed page is not kept.
    this.name = '';
    this.isLeaf = head % 2 === 0;
    this.#body = body;
    this.#count = head >>> 1;
    for (let entry = 0, names = 0, at = end; entry < this.#count; entry++) {
      this.#starts[entry] = at;
      const length = body.charCodeAt(at);
      at = length < 128 ? at + 1 + length : varintAt(body, at) + end;
      if (this.isLeaf) {
        this.#namesBefore[entry] = names;
        const tagged = varintAt(body, at);
        at = tagged % 2 === 0 ? end + (tagged >>> 1) : end;
        names += tagged % 2;
      } else at = afterVarint(body, afterVarint(body, at));
    }
    this.name = name;
  }

  /** The key's value in a leaf, and otherwise the name of the child that may have it. */
  find(key: string): LeafValue | undefined {
    const body = this.#body;
    let low = 0;
    for (let high = this.#count; low < high; ) {
      const middle = (low + high) >>> 1;
      const length = varintAt(body, this.#starts[middle]);
      const order = compareAt(body, end, length, key);
      if (order === 0 && this.isLeaf) {
        const tagged = varintAt(body, end + length);
        if (tagged % 2 === 0) return body.substring(end, end + tagged / 2);
        return { name: nameAt(body, this.#namesBefore[middle]), length: (tagged - 1) / 2 };
      }
      if (order <= 0) low = middle + 1;
      else high = middle;
    }
    return this.isLeaf ? undefined : nameAt(body, low - 1);
  }
}
