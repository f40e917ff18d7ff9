import { keyHash, OutgoingBuffer } from '@memdb/protocol';
import { PREFETCHED_REQUESTS_MAX, PREFETCHED_REQUESTS_MIN, type PrefetchTarget } from '../../server/lookahead.js';

const [ARRAY, CR, ZERO] = Buffer.from('*\r0');
/** No request with a key is shorter. */
const REQUEST_BYTES_MIN = 20;
const HASHES = new Float64Array(PREFETCHED_REQUESTS_MAX);
const PREFIXED_KEY = new OutgoingBuffer();

/**
 * `Lookahead` for a pipeline of Redis commands: prefetches the first argument of each, which mostly is its key. Returns the
 * offset up to which it has looked. It only affects speed, and gives up at anything unusual. Hot path.
 */
export function prefetchPipeline(
  target: PrefetchTarget | undefined,
  prefix: Uint8Array,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): number {
  if (end - start < PREFETCHED_REQUESTS_MIN * REQUEST_BYTES_MIN || target?.isPrefetchWorthwhile !== true) return end;
  let count = 0;
  let readsValues = false;
  let at = start;
  while (
    count < PREFETCHED_REQUESTS_MAX &&
    at + REQUEST_BYTES_MIN <= end &&
    bytes[at] === ARRAY &&
    bytes[at + 2] === CR
  ) {
    const words = bytes[at + 1] - ZERO;
    at += 4;
    // Of the commands with three letters, SET has more than two words.
    readsValues ||= bytes[at + 1] !== ZERO + 3 || words === 2;
    for (let word = 0; word < words && at < end; word++) {
      let length = 0;
      for (at++; at < end && bytes[at] >= ZERO && length < end; at++) length = 10 * length + bytes[at] - ZERO;
      if (word === 1 && at + 2 + length <= end)
        HASHES[count++] = hashBehind(prefix, bytes, view, at + 2, length, target.hashSeed);
      at += length + 4;
    }
  }
  if (count >= PREFETCHED_REQUESTS_MIN) target.warm(HASHES, count, readsValues);
  return count === PREFETCHED_REQUESTS_MAX ? Math.min(at, end) : end;
}

function hashBehind(
  prefix: Uint8Array,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  length: number,
  seed: number,
): number {
  if (prefix.length === 0) return keyHash(bytes, view, start, length, seed);
  const key = PREFIXED_KEY;
  key.clearAndShrink();
  key.append(prefix);
  key.appendRange(bytes, view, start, length);
  return keyHash(key.bytes, key.view, 0, key.end, seed);
}
