/**
 * Searches the keys of a tree's nodes. Each key is a string somewhere on the heap, so a search of a large tree mostly waits for
 * memory. A node that is searched often therefore also gets the beginnings of its keys as numbers, which lie side by side. Hot path.
 */

/** A word has this many bytes of a key, and then in three bits how many of them exist, or 7 if more follow. Words sort as keys do. */
const BYTES_PER_WORD = 6;
const WORDS_MAX = 6;
/** Smaller nodes, and those that are searched less often, do not repay their words. */
const [KEYS_MIN, SEARCHES_MIN] = [8, 48];
const COMPARED_IN_LOOP_MAX = 32;

/** What a search needs of a node. */
export interface SearchedNode {
  readonly keys: readonly string[];
  /** As many words for each key as `width` says. Undefined until the node has been searched `SEARCHES_MIN` times. */
  words: number[] | undefined;
  /** Without `words`, the number of searches so far. */
  width: number;
}

/** The words of the key that is being sought, once a node has needed them. */
const sought = new Float64Array(WORDS_MAX);
let hasWords = false;

function wordOfKey(key: string, index: number): number {
  const from = BYTES_PER_WORD * index;
  const left = key.length - from;
  let word = 0;
  for (let at = 0; at < BYTES_PER_WORD; at++) word = 256 * word + (at < left ? key.charCodeAt(from + at) : 0);
  return 8 * word + Math.max(0, Math.min(left, 7));
}

function seek(key: string): void {
  for (let index = 0; index < WORDS_MAX; index++)
    sought[index] = BYTES_PER_WORD * index < key.length ? wordOfKey(key, index) : 0;
}

/** Call before the searches for a key. */
export function beginSearch(): void {
  hasWords = false;
}

/** The index of the key or, as its complement, of the first greater one. */
export function searchNode(node: SearchedNode, key: string): number {
  if (node.words === undefined && (node.keys.length < KEYS_MIN || ++node.width < SEARCHES_MIN))
    return searchKeys(node.keys, key);
  const words = node.words ?? addWords(node);
  const { width } = node;
  if (!hasWords) seek(key);
  hasWords = true;
  let low = 0;
  let high = words.length / width;
  while (low < high) {
    const middle = (low + high) >>> 1;
    let order = 0;
    for (let index = 0, at = width * middle; index < width && order === 0; index++)
      order = words[at + index] - sought[index];
    if (order === 0 && key.length > BYTES_PER_WORD * width)
      order = node.keys[middle] < key ? -1 : Number(node.keys[middle] !== key);
    if (order === 0) return middle;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return ~low;
}

function addWords(node: SearchedNode): number[] {
  const { keys } = node;
  let longest = 1;
  for (const key of keys) longest = Math.max(longest, key.length);
  const width = Math.min(WORDS_MAX, Math.ceil(longest / BYTES_PER_WORD));
  const words: number[] = [];
  for (const key of keys) for (let index = 0; index < width; index++) words.push(wordOfKey(key, index));
  node.width = width;
  node.words = words;
  return words;
}

/** Call when a key has been inserted at an index. */
export function onKeyInserted({ words, width }: SearchedNode, at: number, key: string): void {
  if (words === undefined) return;
  for (let index = 0; index < width; index++) words.push(0);
  for (let to = words.length - 1; to >= width * (at + 1); to--) words[to] = words[to - width];
  for (let index = 0; index < width; index++) words[width * at + index] = wordOfKey(key, index);
}

export function onKeyRemoved({ words, width }: SearchedNode, at: number): void {
  if (words === undefined) return;
  for (let to = width * at; to < words.length - width; to++) words[to] = words[to + width];
  for (let index = 0; index < width; index++) words.pop();
}

/** Call after any other change of the keys. */
export function onKeysChanged(node: SearchedNode): void {
  node.words = undefined;
  node.width = 0;
}

/** Like `searchNode`. V8's own comparison is four times slower for keys that were cut from a page. */
export function searchKeys(keys: readonly string[], key: string): number {
  let low = 0;
  let high = keys.length;
  // How much the key shares with those before `low` and at `high`. All between them have the lesser in common.
  let sharedBelow = 0;
  let sharedAbove = 0;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const other = keys[middle];
    const end = Math.min(other.length, key.length, COMPARED_IN_LOOP_MAX);
    let at = Math.min(sharedBelow, sharedAbove);
    let order = 0;
    for (; at < end; at++) {
      order = other.charCodeAt(at) - key.charCodeAt(at);
      if (order !== 0) break;
    }
    if (at === COMPARED_IN_LOOP_MAX) order = other < key ? -1 : Number(other !== key);
    else if (at === end) order = other.length - key.length;
    if (order === 0) return middle;
    if (order < 0) {
      low = middle + 1;
      sharedBelow = at;
    } else {
      high = middle;
      sharedAbove = at;
    }
  }
  return ~low;
}
