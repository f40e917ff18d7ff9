import { DATABASE_PREFIX_BYTES, databaseOfBytes } from '@memdb/protocol';
import type { Key } from '../options.js';
import { bytesOf } from '../request/text.js';
import { typeErrorOf } from './arguments.js';

/** The option `keyPrefix`. In the databases 1 to 15 it follows the database's own prefix. */
export class KeyPrefix {
  readonly text: string;
  readonly #bytes: Uint8Array;

  constructor(text: string) {
    this.text = text;
    this.#bytes = bytesOf(text);
  }

  /** The name under which a key is stored. An invalid key stays as it is, so that its call refuses it. Hot path. */
  readonly stored = (key: Key): Key => {
    if (this.text === '' || typeErrorOf(key) !== undefined || key.length === 0) return key;
    return typeof key === 'string' ? this.text + key : this.ofListing(key);
  };

  ofListing(prefix: Uint8Array): Uint8Array {
    const at = startOfName(prefix);
    return this.text === '' ? prefix : Buffer.concat([prefix.subarray(0, at), this.#bytes, prefix.subarray(at)]);
  }

  /** The reverse of `stored`. */
  readonly shown = (key: Uint8Array): Uint8Array => {
    if (this.text === '') return key;
    const at = startOfName(key);
    const name = key.subarray(at + this.#bytes.length);
    return at === 0 ? name : Uint8Array.from([...key.subarray(0, at), ...name]);
  };
}

function startOfName(key: Uint8Array): number {
  return databaseOfBytes(key, 0, key.length) === 0 ? 0 : DATABASE_PREFIX_BYTES;
}
