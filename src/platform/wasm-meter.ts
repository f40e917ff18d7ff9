/**
 * Makes a WebAssembly module count its fuel. A unit is a call of one of its functions or a pass through one of its
 * loops, so no work of any length escapes the count.
 */

import type { Meter } from '../ports/lua.js';
import {
  encodeLeb128,
  encodeModule,
  Op,
  parseSections,
  Section,
  sized,
  Type,
  WasmReader,
  type WasmSection,
} from './wasm-binary.js';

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
const OPERAND_COUNTS: readonly (number | undefined)[] = Array.from(
  { length: 256 },
  (_, op) => OPERAND_COUNTS_BY_OPCODE_RANGE.find(([first, last]) => op >= first && op <= last)?.[2],
);
/**
 * The highest sub-opcode after the prefix 0xfc that is a numeric conversion. Higher ones are bulk copies and fills,
 * whose cost cannot be metered.
 */
const LAST_CONVERSION_OPCODE = 7;

/** Instruments a WebAssembly module to count its fuel and export a `Meter`. Throws on an unsupported instruction. */
export function instrumentWithFuelMeter(module: Uint8Array): Uint8Array {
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
    fuelLeft: [gives, [...get, Op.f64OfI64]],
  };
  for (const [name, [type, body]] of Object.entries(functions)) {
    // Imported functions come first in the numbering, and Lua imports nothing else.
    const index = listOf(Section.import).count + add(Section.function, encodeLeb128(type));
    add(Section.code, sized([Uint8Array.of(0, ...body, Op.end)]));
    add(Section.export, [...sized([Buffer.from(name)]), 0, ...encodeLeb128(index)]);
  }
  return encodeModule(module, sections);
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
  const integers = OPERAND_COUNTS[op];
  if (integers !== undefined) reader.skipIntegers(integers);
  else if (op === Op.brTable) reader.skipIntegers(reader.integer() + 1);
  else if (op === Op.f32Const || op === Op.f64Const) reader.bytes(op === Op.f32Const ? 4 : 8);
  else if (op !== Op.prefix || reader.integer() > LAST_CONVERSION_OPCODE) {
    throw new Error(`the steps of WebAssembly's instruction 0x${op.toString(16)} cannot be counted`);
  }
}
