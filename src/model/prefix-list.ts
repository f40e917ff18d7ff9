/** Prefixes of names, arranged so that a name is compared only with those that begin with its first byte. */
export class PrefixList {
  /** In UTF-8, without those that begin with another. */
  readonly all: readonly Uint8Array[];
  /** Whether the empty prefix is among them. */
  readonly matchesAll: boolean;
  /** The prefixes one after the other, each as its length and its bytes. A 0 ends each group with one first byte. */
  readonly #packed: Uint16Array;
  /** For each first byte, where its group begins. Offset 0 is an empty group. */
  readonly #groups: Int32Array = new Int32Array(256);

  constructor(prefixes: readonly string[]) {
    const kept: string[] = [];
    for (const prefix of prefixes.toSorted())
      if (!kept.some((shorter) => prefix.startsWith(shorter))) kept.push(prefix);
    this.all = kept.map((prefix) => new Uint8Array(Buffer.from(prefix))).sort(Buffer.compare);
    this.matchesAll = kept[0] === '';
    const packed: number[] = [];
    for (const prefix of this.matchesAll ? [] : this.all) {
      if (this.#groups[prefix[0]] === 0) this.#groups[prefix[0]] = packed.push(0);
      packed.push(prefix.length, ...prefix);
    }
    this.#packed = Uint16Array.from([...packed, 0]);
  }

  /** Whether the name `bytes[start, start + length)` begins with one of the prefixes. Hot path. */
  matches(bytes: Uint8Array, start: number, length: number): boolean {
    if (this.matchesAll || length === 0) return this.matchesAll;
    const packed = this.#packed;
    for (let at = this.#groups[bytes[start]], size = packed[at]; size !== 0; size = packed[at]) {
      if (size <= length) {
        let same = 1;
        while (same < size && packed[at + 1 + same] === bytes[start + same]) same++;
        if (same === size) return true;
      }
      at += 1 + size;
    }
    return false;
  }
}
