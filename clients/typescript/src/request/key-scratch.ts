import { TextEncoder } from 'node:util';
import { counterSeed, KEY_BYTES_HARD_MAX, keyHash, Namespace, STORED_KEY_BYTES_MAX } from '@memdb/protocol';
import type { Key } from '../options.js';

/** Size of the key buffer: the longest key at three bytes per character, the worst case of UTF-8. */
const SCRATCH_BYTES: number = STORED_KEY_BYTES_MAX * 3;

/** Keys up to this length are encoded by a loop, which beats `TextEncoder.encodeInto` (by 20 ns at 16 characters). */
const SHORT_KEY_LENGTH_MAX = 24;

/**
 * Holds the bytes of the current key, which are hashed for routing and then copied into a request. All operations
 * share one, so that a key costs no allocation. Hot path: `bench -- client` watches it.
 */
export class KeyScratch {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly #encoder = new TextEncoder();
  /** Length of the current key in bytes. */
  length = 0;
  #key: Key | undefined = undefined;

  constructor() {
    const memory = new ArrayBuffer(SCRATCH_BYTES);
    this.bytes = new Uint8Array(memory);
    this.view = new DataView(memory);
  }

  /** Encodes `key`, whose bytes nobody may change, and returns its length. For an oversized key, only the length is usable. */
  load(key: Key): number {
    if (key === this.#key) return this.length;
    this.#key = key;
    if (key.length > STORED_KEY_BYTES_MAX) this.length = key.length;
    else if (typeof key === 'string') {
      this.length =
        key.length <= SHORT_KEY_LENGTH_MAX
          ? this.#encodeShortKey(key)
          : this.#encoder.encodeInto(key, this.bytes).written;
    } else {
      this.bytes.set(key);
      this.length = key.length;
    }
    return this.length;
  }

  #encodeShortKey(key: string): number {
    const { bytes } = this;
    const { length } = key;
    for (let at = 0; at < length; at++) {
      const code = key.charCodeAt(at);
      if (code > 127) return this.#encoder.encodeInto(key, bytes).written;
      bytes[at] = code;
    }
    return length;
  }

  /** The hash of a key or counter, which selects its partition. It is signed, which V8 stores without a box. The name becomes the current key. */
  hashOf(key: Key, seed: number, namespace: number = Namespace.key): number {
    const length = Math.min(this.load(key), STORED_KEY_BYTES_MAX);
    return keyHash(this.bytes, this.view, 0, length, namespace === Namespace.counter ? counterSeed(seed) : seed) | 0;
  }
}

/** Whether a key of this length is valid. Reads and deletes allow longer keys, which older nodes may have stored. */
export function isValidKeyLength(length: number, isStored = true): boolean {
  return length > 0 && length <= (isStored ? KEY_BYTES_HARD_MAX : STORED_KEY_BYTES_MAX);
}
