import { keyHash, viewOf } from '@memdb/protocol';

/** Hashes millions of keys. It copies each into one buffer, which is several times as fast as making a view of it. */
export class KeyHasher {
  #bytes: Uint8Array = new Uint8Array(0);
  #view: DataView = viewOf(this.#bytes);

  hash(key: Uint8Array, seed: number): number {
    if (key.length > this.#bytes.length) {
      this.#bytes = new Uint8Array(2 * key.length);
      this.#view = viewOf(this.#bytes);
    }
    this.#bytes.set(key);
    return keyHash(this.#bytes, this.#view, 0, key.length, seed);
  }
}
