import { createHash } from 'node:crypto';
import { READ_ONLY_TABLE } from '../ports/lua.js';
import {
  constant,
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

/** The binary has no names for Lua's inner functions, so their numbers hold only for this very file. */
const BINARY_SHA256 = 'cba969b97e8a319eba8996b5df488aed5cdd22a56f2de53b42598e474014e610';
const FUNCTIONS = { luaG_runerror: 228, luaH_set: 418, luaH_setnum: 419 } as const;
/** The binary uses no address below 1024. */
const MESSAGE_ADDRESS = 512;

/** Every assignment to a field of a table begins with `luaH_set(state, table, key)` or `luaH_setnum`. */
const REFUSE_READ_ONLY_TABLE: readonly number[] = [
  ...[Op.localGet, 1, Op.i32Load8, 0, READ_ONLY_TABLE.offset, ...constant(READ_ONLY_TABLE.bit), Op.i32And],
  ...[Op.if, Type.none, Op.localGet, 0, ...constant(MESSAGE_ADDRESS), ...constant(0)],
  ...[Op.call, ...encodeLeb128(FUNCTIONS.luaG_runerror), Op.end],
];

/** The code that is put at the start of a function. */
const PROLOGUES: ReadonlyMap<number, readonly number[]> = new Map([
  [FUNCTIONS.luaH_set, REFUSE_READ_ONLY_TABLE],
  [FUNCTIONS.luaH_setnum, REFUSE_READ_ONLY_TABLE],
]);

/** Changes Lua's binary (docs/decisions/lua-as-webassembly.md). */
export function patchLua(module: Uint8Array): Uint8Array {
  if (createHash('sha256').update(module).digest('hex') !== BINARY_SHA256)
    throw new Error('this is another binary of Lua; find the numbers of its functions for lua-patches.ts');
  const sections = parseSections(module);
  const [imports, code, data] = [Section.import, Section.code, Section.data].map(
    (id) => sections.get(id) as WasmSection,
  );
  const bodies = new WasmReader(code.parts[0]);
  code.parts = Array.from({ length: code.count }, (_, at) => {
    const body = new WasmReader(bodies.sized());
    // Each group of local variables has a count and a type.
    body.skipIntegers(2 * body.integer());
    return sized([body.takeConsumedBytes(), Uint8Array.from(PROLOGUES.get(imports.count + at) ?? []), body.rest()]);
  });
  data.count++;
  data.parts.push(Uint8Array.of(0, ...constant(MESSAGE_ADDRESS), Op.end), sized([Buffer.from(READ_ONLY_TABLE.error)]));
  return encodeModule(module, sections);
}
