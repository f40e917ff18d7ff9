import { Buffer } from 'node:buffer';
import { LOG_PREFIXES_MAX, textBytes } from '@memdb/protocol';

/** Longer prefixes are truncated in requests to other nodes, so that a request stays below 17 KiB. */
const PREFIX_BYTES_MAX = 64;

/**
 * Reduces key prefixes to a bounded number of short ones that match every key the originals match. They may match
 * additional keys, which the caller filters out.
 */
export function coveringPrefixes(prefixes: Iterable<string>): string[] {
  const sorted = [...prefixes].sort();
  const longest = sorted.reduce((most, { length }) => Math.max(most, length), 0);
  for (let length = Math.min(longest, PREFIX_BYTES_MAX); ; length--) {
    const covering: string[] = [];
    for (const prefix of sorted) {
      if (covering.length > LOG_PREFIXES_MAX) break;
      if (covering.length === 0 || !prefix.startsWith(covering[covering.length - 1]))
        covering.push(prefix.slice(0, length));
    }
    if (covering.length <= LOG_PREFIXES_MAX) return covering;
  }
}

/** The prefixes of some watchers, prepared once for many steps. */
export class WatchedPrefixes {
  /** What the logs are asked for. */
  readonly covering: readonly Uint8Array[];
  readonly #all: ReadonlySet<string>;
  readonly #lengths: readonly number[];

  constructor(prefixes: Iterable<string>) {
    this.#all = new Set(prefixes);
    this.#lengths = [...new Set([...this.#all].map(({ length }) => length))];
    this.covering = coveringPrefixes(this.#all).map(textBytes);
  }

  has(prefix: string): boolean {
    return this.#all.has(prefix);
  }

  /** The prefixes with which a key begins. */
  of(key: string): string[] {
    const found: string[] = [];
    for (const length of this.#lengths) {
      const prefix = key.slice(0, length);
      if (length <= key.length && this.#all.has(prefix)) found.push(prefix);
    }
    return found;
  }
}

/** The longest common prefix of the strings. */
export function commonPrefix([first = '', ...others]: Iterable<string>): string {
  let common = first;
  for (const other of others) while (!other.startsWith(common)) common = common.slice(0, -1);
  return common;
}

/** A set of key prefixes for fast matching. No prefix may begin with another; `coveringPrefixes` ensures that. */
export class PrefixSet {
  readonly #sorted: readonly Uint8Array[];

  constructor(prefixes: readonly Uint8Array[]) {
    this.#sorted = [...prefixes].sort(Buffer.compare);
  }

  /** Whether the key in `bytes[start, start + length)` begins with any prefix of the set. Hot path. */
  matches(bytes: Uint8Array, start: number, length: number): boolean {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const prefix = this.#sorted[middle];
      let at = 0;
      while (at < prefix.length && at < length && prefix[at] === bytes[start + at]) at++;
      if (at === prefix.length) return true;
      if (at === length || bytes[start + at] < prefix[at]) high = middle;
      else low = middle + 1;
    }
    return false;
  }
}
