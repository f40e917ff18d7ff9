import type { ChangesReply } from '@memdb/protocol';
import { BodyWriter, readCounter, textBytes, viewOf } from '@memdb/protocol';
import type { Random } from '../../ports/random.js';

const ID_BYTES = 8;
export const CHANGES_TOKEN_BYTES: number = ID_BYTES + 8;
const NAME_OVERHEAD_BYTES = 48;
/** A reply ends at so many names or bytes. */
const [REPLY_NAMES_MAX, REPLY_BYTES_MAX] = [1000, 32 * 1024];

/** The names of the keys that have recently changed in an atomic database, in order. A token is the list's random id and a position. */
export class ChangedNames {
  readonly #id: Uint8Array = new Uint8Array(ID_BYTES);
  #names: string[] = [];
  /** The position of the first name. */
  #first = 0;
  #bytes = 0;

  constructor(random: Random) {
    random.fill(this.#id);
  }

  /** Beyond `bytesMax`, the older half is forgotten. */
  add(name: string, bytesMax: number): void {
    this.#names.push(name);
    this.#bytes += NAME_OVERHEAD_BYTES + name.length;
    if (this.#bytes <= bytesMax) return;
    const forgotten = this.#names.splice(0, this.#names.length >> 1);
    this.#first += forgotten.length;
    for (const { length } of forgotten) this.#bytes -= NAME_OVERHEAD_BYTES + length;
  }

  /** Every token so far leads to a gap. */
  forgetAll(): void {
    this.#first += this.#names.length + 1;
    this.#names = [];
    this.#bytes = 0;
  }

  /** The next different names after a token that `isWanted` accepts. */
  after(token: Uint8Array, isWanted: (name: string) => boolean): Omit<ChangesReply, 'nowMs'> {
    const all = this.#names;
    const isOwn = token.length === CHANGES_TOKEN_BYTES && this.#id.every((byte, at) => token[at] === byte);
    let at = isOwn ? readCounter(viewOf(token), ID_BYTES) - this.#first : -1;
    if (at < 0 || at > all.length) return { isGap: true, token: this.#tokenAt(all.length), names: [] };
    const names = new Set<string>();
    for (let bytes = 0; at < all.length && names.size < REPLY_NAMES_MAX && bytes < REPLY_BYTES_MAX; at++) {
      if (names.has(all[at]) || !isWanted(all[at])) continue;
      names.add(all[at]);
      bytes += all[at].length;
    }
    return { isGap: false, token: this.#tokenAt(at), names: [...names].map(textBytes) };
  }

  #tokenAt(index: number): Uint8Array {
    return new BodyWriter()
      .bytes(this.#id)
      .u64(this.#first + index)
      .finish();
  }
}
