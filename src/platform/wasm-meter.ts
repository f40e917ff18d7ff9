/**
 * Makes a WebAssembly module count its steps. A step is a call of one of its functions or a pass through one of its
 * loops, so no work of any length escapes the count. The format is that of the WebAssembly Core Specification, chapter
 * 5.
 */
import type { Meter } from '../ports/lua.js';

const HEADER_BYTES = 8;
const Section = { type: 1, import: 2, function: 3, global: 6, export: 7, code: 10 } as const;
const Type = { i64: 0x7e, f64: 0x7c, none: 0x40, function: 0x60 } as const;
const Op = {
  unreachable: 0x00,
  loop: 0x03,
  if: 0x04,
  end: 0x0b,
  brTable: 0x0e,
  localGet: 0x20,
  globalGet: 0x23,
  globalSet: 0x24,
  i64Const: 0x42,
  f32Const: 0x43,
  f64Const: 0x44,
  i64LessThan: 0x53,
  i64Subtract: 0x7d,
  i64OfF64: 0xb0,
  f64OfI64: 0xb9,
  prefix: 0xfc,
} as const;

/** Ranges of opcodes, each with the number of integers that follow such an opcode. */
const OPERAND_COUNTS_BY_OPCODE_RANGE: readonly (readonly [first: number, last: number, integers: number])[] = [
  [0x00, 0x01, 0],
  [0x02, 0x04, 1],
  [0x05, 0x05, 0],
  [0x0b, 0x0b, 0],
  [0x0c, 0x0d, 1],
  [0x0f, 0x0f, 0],
  [0x10, 0x10, 1],
  [0x11, 0x11, 2],
  [0x1a, 0x1b, 0],
  [0x20, 0x24, 1],
  [0x28, 0x3e, 2],
  [0x3f, 0x42, 1],
  [0x45, 0xc4, 0],
];
/**
 * The highest sub-opcode after the prefix 0xfc that is a numeric conversion. Higher ones are bulk copies and fills,
 * whose cost cannot be metered.
 */
const LAST_CONVERSION_OPCODE = 7;

/** Instruments a WebAssembly module to count its steps and export a `Meter`. Throws on an unsupported instruction. */
export function instrumentWithStepMeter(module: Uint8Array): Uint8Array {
  const sections = parseSections(module);
  const listOf = (id: number): WasmSection => sections.get(id) as WasmSection;
  const counter = encodeLeb128(listOf(Section.global).count);
  const [get, set] = [Op.globalGet, Op.globalSet].map((op) => [op, ...counter]);
  const check = [...get, Op.i64Const, 0, Op.i64LessThan, Op.if, Type.none, Op.unreachable, Op.end];
  const step = Uint8Array.from([...get, Op.i64Const, 1, Op.i64Subtract, ...set, ...check]);
  const code = listOf(Section.code);
  const bodies = new WasmReader(code.parts[0]);
  code.parts = Array.from({ length: code.count }, () => sized(instrumentFunctionBody(bodies.sized(), step)));

  const add = (id: number, entry: Iterable<number>): number => {
    listOf(id).parts.push(Uint8Array.from(entry));
    return listOf(id).count++;
  };
  add(Section.global, [Type.i64, 1, Op.i64Const, 0, Op.end]);
  const takes = add(Section.type, [Type.function, 1, Type.f64, 0]);
  const gives = add(Section.type, [Type.function, 0, 1, Type.f64]);
  const given = [Op.localGet, 0, Op.i64OfF64];
  const functions: Record<keyof Meter, readonly [type: number, body: number[]]> = {
    allow: [takes, [...given, ...set]],
    spend: [takes, [...get, ...given, Op.i64Subtract, ...set, ...check]],
    stepsLeft: [gives, [...get, Op.f64OfI64]],
  };
  for (const [name, [type, body]] of Object.entries(functions)) {
    // Imported functions come first in the numbering, and Lua imports nothing else.
    const index = listOf(Section.import).count + add(Section.function, encodeLeb128(type));
    add(Section.code, sized([Uint8Array.of(0, ...body, Op.end)]));
    add(Section.export, [...sized([Buffer.from(name)]), 0, ...encodeLeb128(index)]);
  }
  const written = [...sections].flatMap(([id, { count, parts }]) => [
    Uint8Array.of(id),
    sized([encodeLeb128(count), ...parts]),
  ]);
  return Buffer.concat([module.subarray(0, HEADER_BYTES), ...written]);
}

/** The content of a section: the number of its entries, and their bytes. */
interface WasmSection {
  count: number;
  parts: Uint8Array[];
}

function parseSections(module: Uint8Array): Map<number, WasmSection> {
  const sections = new Map<number, WasmSection>();
  const reader = new WasmReader(module.subarray(HEADER_BYTES));
  while (!reader.isAtEnd) {
    const id = reader.byte();
    const content = new WasmReader(reader.sized());
    sections.set(id, { count: content.integer(), parts: [content.rest()] });
  }
  return sections;
}

/** Returns a function's bytecode in pieces, with the counting code `step` inserted at its start and in each loop. */
function instrumentFunctionBody(body: Uint8Array, step: Uint8Array): Uint8Array[] {
  const reader = new WasmReader(body);
  // Each group of local variables has a count and a type.
  reader.skipIntegers(2 * reader.integer());
  const parts = [reader.takeConsumedBytes(), step];
  while (!reader.isAtEnd) {
    const op = reader.byte();
    skipOperands(reader, op);
    if (op === Op.loop) parts.push(reader.takeConsumedBytes(), step);
  }
  return [...parts, reader.takeConsumedBytes()];
}

function skipOperands(reader: WasmReader, op: number): void {
  const integers = OPERAND_COUNTS_BY_OPCODE_RANGE.find(([first, last]) => op >= first && op <= last)?.[2];
  if (integers !== undefined) reader.skipIntegers(integers);
  else if (op === Op.brTable) reader.skipIntegers(reader.integer() + 1);
  else if (op === Op.f32Const || op === Op.f64Const) reader.bytes(op === Op.f32Const ? 4 : 8);
  else if (op !== Op.prefix || reader.integer() > LAST_CONVERSION_OPCODE) {
    throw new Error(`the steps of WebAssembly's instruction 0x${op.toString(16)} cannot be counted`);
  }
}

/** Encodes an unsigned integer as LEB128. */
function encodeLeb128(value: number): Uint8Array {
  return value < 0x80 ? Uint8Array.of(value) : Uint8Array.of((value & 0x7f) | 0x80, ...encodeLeb128(value >>> 7));
}

/** Concatenates the parts, and prefixes them with their total length in LEB128. */
function sized(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = Buffer.concat(parts);
  return Buffer.concat([encodeLeb128(bytes.length), bytes]);
}

class WasmReader {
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
