import { CHILD_COUNT_BYTES, PAGE_NAME_BYTES } from '../model/page.js';
import type { PageReader } from './page-reader.js';
import { childIndexForKey } from './tree.js';
import { type LeafValue, malformed, type TreeNode } from './tree-node.js';
import { WORK_COSTS } from './work.js';

/** A node is decoded and cached if it has at least this share of the entries. The others would only evict each other. */
const CACHED_SHARE_MIN: number = 1 / 1024;

/** The value of a key in a tree whose nodes below `top` are all written. Hot path. */
export function searchWrittenTree(top: TreeNode, key: string, pages: PageReader): LeafValue | undefined {
  pages.work.spend(WORK_COSTS.lookup);
  for (let node = top; ; ) {
    const at = childIndexForKey(node, key);
    if (node.isLeaf) return at !== -1 && node.keys[at] === key ? (node.items[at] as LeafValue) : undefined;
    const name = node.items[at] as string;
    if (node.counts[at] < top.count * CACHED_SHARE_MIN) return searchPages(name, key, pages);
    node = pages.node(name);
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

/** For each entry of the page that is being searched: where it begins, and how many names come before its own. */
const [starts, namesBefore]: number[][] = [[], []];

/** Searches the encoding that `PageBodyParser.node` decodes, without making a string of each entry. */
function searchPages(name: string, key: string, pages: PageReader): LeafValue | undefined {
  const body = pages.body(name, WORK_COSTS.searchedPage);
  const head = varintAt(body, CHILD_COUNT_BYTES + (body.charCodeAt(0) + 256 * body.charCodeAt(1)) * PAGE_NAME_BYTES);
  const isLeaf = head % 2 === 0;
  let high = head >>> 1;
  for (let entry = 0, names = 0, at = end; entry < high; entry++) {
    starts[entry] = at;
    const length = body.charCodeAt(at);
    at = length < 128 ? at + 1 + length : varintAt(body, at) + end;
    if (isLeaf) {
      namesBefore[entry] = names;
      const tagged = varintAt(body, at);
      at = tagged % 2 === 0 ? end + (tagged >>> 1) : end;
      names += tagged % 2;
    } else at = afterVarint(body, afterVarint(body, at));
  }
  let low = 0;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const length = varintAt(body, starts[middle]);
    const order = compareAt(body, end, length, key);
    if (order === 0 && isLeaf) {
      const tagged = varintAt(body, end + length);
      if (tagged % 2 === 0) return body.substring(end, end + tagged / 2);
      return { name: nameAt(body, namesBefore[middle]), length: (tagged - 1) / 2 };
    }
    if (order <= 0) low = middle + 1;
    else high = middle;
  }
  return isLeaf ? undefined : searchPages(nameAt(body, low - 1), key, pages);
}
