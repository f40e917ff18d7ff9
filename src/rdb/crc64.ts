/** The checksum of RDB: CRC-64 with the polynomial of Jones, reflected. It is computed in halves, eight bytes at a time. */

const POLYNOMIAL_HIGH = 0x95ac9329;
const POLYNOMIAL_LOW = 0xac4bc9b5;

/** Entry `256 * n + byte` is the checksum of that byte and `n` zeros; its halves stand side by side. */
let table: Int32Array | undefined;

function makeTable(): Int32Array {
  const made = new Int32Array(2 * 8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let [low, high] = [byte, 0];
    for (let bit = 1; bit <= 64; bit++) {
      const mask = -(low & 1);
      low = ((low >>> 1) | (high << 31)) ^ (POLYNOMIAL_LOW & mask);
      high = (high >>> 1) ^ (POLYNOMIAL_HIGH & mask);
      if (bit % 8 === 0) made.set([low, high], 2 * (256 * (bit / 8 - 1) + byte));
    }
  }
  return made;
}

export class Crc64 {
  #low = 0;
  #high = 0;

  add(bytes: Uint8Array): this {
    table ??= makeTable();
    const t = table;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let low = this.#low | 0;
    let high = this.#high | 0;
    let at = 0;
    for (; at + 8 <= bytes.length; at += 8) {
      const first = low ^ view.getInt32(at, true);
      const second = high ^ view.getInt32(at + 4, true);
      const a = 3584 + ((first << 1) & 510);
      const b = 3072 + ((first >>> 7) & 510);
      const c = 2560 + ((first >>> 15) & 510);
      const d = 2048 + ((first >>> 23) & 510);
      const e = 1536 + ((second << 1) & 510);
      const f = 1024 + ((second >>> 7) & 510);
      const g = 512 + ((second >>> 15) & 510);
      const h = (second >>> 23) & 510;
      low = t[a] ^ t[b] ^ t[c] ^ t[d] ^ t[e] ^ t[f] ^ t[g] ^ t[h];
      high = t[a + 1] ^ t[b + 1] ^ t[c + 1] ^ t[d + 1] ^ t[e + 1] ^ t[f + 1] ^ t[g + 1] ^ t[h + 1];
    }
    for (; at < bytes.length; at++) {
      const entry = 2 * ((low ^ bytes[at]) & 255);
      low = ((low >>> 8) | (high << 24)) ^ t[entry];
      high = (high >>> 8) ^ t[entry + 1];
    }
    this.#low = low;
    this.#high = high;
    return this;
  }

  /** As a file has it. */
  get bytes(): Buffer {
    const bytes = Buffer.alloc(8);
    bytes.writeInt32LE(this.#low, 0);
    bytes.writeInt32LE(this.#high, 4);
    return bytes;
  }
}
