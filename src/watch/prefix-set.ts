import { Buffer } from 'node:buffer';
import { LOG_PREFIXES_MAX } from '@memdb/protocol';

/** Longer prefixes are truncated in requests to other nodes, so that a request stays below 17 KiB. */
const PREFIX_BYTES_MAX = 64;

/**
 * A few short prefixes that cover all the given ones (`byteText`s). They may match more names, which the caller filters
 * out.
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

/** The longest common prefix of the strings. */
export function commonPrefix([first = '', ...others]: Iterable<string>): string {
  let common = first;
  for (const other of others) while (!other.startsWith(common)) common = common.slice(0, -1);
  return common;
}

/** Prefixes of which none begins with another, as `coveringPrefixes` gives them. */
export class PrefixSet {
  readonly #sorted: readonly Uint8Array[];

  constructor(prefixes: readonly Uint8Array[]) {
    this.#sorted = [...prefixes].sort(Buffer.compare);
  }

  /** Whether the name `bytes[start, start + length)` begins with one of them. Hot path. */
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
