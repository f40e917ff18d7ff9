/** The binary format of the WebAssembly Core Specification, chapter 5. */

const HEADER_BYTES = 8;
export const Section = { type: 1, import: 2, function: 3, global: 6, export: 7, code: 10, data: 11 } as const;
export const Type = { i64: 0x7e, f64: 0x7c, none: 0x40, function: 0x60 } as const;
export const Op = {
  unreachable: 0x00,
  loop: 0x03,
  if: 0x04,
  end: 0x0b,
  brTable: 0x0e,
  call: 0x10,
  localGet: 0x20,
  globalGet: 0x23,
  globalSet: 0x24,
  i32Load8: 0x2d,
  i32Const: 0x41,
  i64Const: 0x42,
  f32Const: 0x43,
  f64Const: 0x44,
  i64LessThan: 0x53,
  i32And: 0x71,
  i64Subtract: 0x7d,
  i64OfF64: 0xb0,
  f64OfI64: 0xb9,
  prefix: 0xfc,
} as const;

/** The content of a section: the number of its entries, and their bytes. */
export interface WasmSection {
  count: number;
  parts: Uint8Array[];
}

export function parseSections(module: Uint8Array): Map<number, WasmSection> {
  const sections = new Map<number, WasmSection>();
  const reader = new WasmReader(module.subarray(HEADER_BYTES));
  while (!reader.isAtEnd) {
    const id = reader.byte();
    const content = new WasmReader(reader.sized());
    sections.set(id, { count: content.integer(), parts: [content.rest()] });
  }
  return sections;
}

/** A module with the header of `module`, and these sections. */
export function encodeModule(module: Uint8Array, sections: ReadonlyMap<number, WasmSection>): Uint8Array {
  const written = [...sections].flatMap(([id, { count, parts }]) => [
    Uint8Array.of(id),
    sized([encodeLeb128(count), ...parts]),
  ]);
  return Buffer.concat([module.subarray(0, HEADER_BYTES), ...written]);
}

/** Encodes an unsigned integer as LEB128. */
export function encodeLeb128(value: number): Uint8Array {
  return value < 0x80 ? Uint8Array.of(value) : Uint8Array.of((value & 0x7f) | 0x80, ...encodeLeb128(value >>> 7));
}

/** Concatenates the parts, and prefixes them with their total length in LEB128. */
export function sized(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = Buffer.concat(parts);
  return Buffer.concat([encodeLeb128(bytes.length), bytes]);
}

export class WasmReader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #consumedFrom = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  byte(): number {
    return this.#bytes[this.#at++];
  }

  /** Reads an unsigned LEB128 integer. It can also skip a signed one, which has the same length. */
  integer(): number {
    const byte = this.byte();
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * this.integer();
  }

  skipIntegers(count: number): void {
    for (let left = count; left > 0; left--) this.integer();
  }

  bytes(count: number): Uint8Array {
    this.#at += count;
    return this.#bytes.subarray(this.#at - count, this.#at);
  }

  /** Reads a length-prefixed byte string. */
  sized(): Uint8Array {
    return this.bytes(this.integer());
  }

  rest(): Uint8Array {
    return this.bytes(this.#bytes.length - this.#at);
  }

  /** Returns the bytes that were consumed since the previous call of this method. */
  takeConsumedBytes(): Uint8Array {
    const from = this.#consumedFrom;
    this.#consumedFrom = this.#at;
    return this.#bytes.subarray(from, this.#at);
  }
}

/** The instruction that pushes a 32-bit integer. */
export function constant(value: number): number[] {
  const signed = (rest: number): number[] =>
    rest >= -0x40 && rest < 0x40 ? [rest & 0x7f] : [(rest & 0x7f) | 0x80, ...signed(rest >> 7)];
  return [Op.i32Const, ...signed(value)];
}
