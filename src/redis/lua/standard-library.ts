import { INTEGER_BASES, parseUnsigned, printInteger, toInt, toLong } from './c-integers.js';
import { FUEL_COSTS } from './fuel.js';
import { type LuaProgram, LuaType } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';
import type { Rand48 } from './rand48.js';
import { refuseReadOnlyTable } from './read-only-tables.js';

/**
 * Runs in place of a function of Lua's library. It may change the arguments before it calls `original`, and the results
 * afterwards. The original checks the arguments, so errors are Lua's own.
 */
type LuaFunctionAdapter = (stack: LuaStack, original: () => number) => number;

const INT_MAX: number = 2 ** 31 - 1;
/** A `string.format` directive. Lua refuses one that exceeds `FLAGS_MAX` or `DIGITS_MAX`. */
const DIRECTIVE = /%(?:%|([-+ #0]*)(\d*)(?:\.(\d*))?(.?))/gs;
/** Matches `0x` without digits. The WebAssembly C library parses that as 0, whereas in Redis it is not a number. */
const BARE_HEX_PREFIX = /^\s*[+-]?0x\s*$/i;
const [FLAGS_MAX, DIGITS_MAX] = [5, 2];

/**
 * Opens the libraries of Lua that Redis has, and makes them compute as they do there. C's `long` and `ptrdiff_t` have 64
 * bits in Redis but 32 in WebAssembly, and Redis has its own `math.random`.
 */
export function openLibraries(lua: LuaProgram, main: LuaStack, random: Rand48): void {
  for (const open of [lua.luaopen_base, lua.luaopen_string, lua.luaopen_table, lua.luaopen_math]) open(main.state);
  const adapters: Readonly<Record<string, LuaFunctionAdapter>> = {
    '_G.collectgarbage': (stack, original) => {
      stack.lua.isSpoilt = true;
      return original();
    },
    '_G.select': intArgumentsAdapter(1),
    '_G.setmetatable': refuseReadOnlyTable,
    '_G.tonumber': toNumber,
    '_G.unpack': intArgumentsAdapter(2, 3),
    'math.frexp': (stack, original) => {
      const results = original();
      // This C library leaves the exponent undefined for infinity and NaN.
      if (!Number.isFinite(stack.numberAt(1))) stack.replace(stack.size, 0);
      return results;
    },
    'math.ldexp': intArgumentsAdapter(2),
    'math.random': (stack, original) => nextRandom(stack, original, random),
    'math.randomseed': (stack, original) => {
      const results = original();
      random.seed(toInt(stack.numberAt(1)));
      return results;
    },
    'string.byte': stringPositionsAdapter(2, 3),
    'string.char': (stack, original) => {
      for (let index = stack.size; index > 0; index--) narrowArgumentTo32Bits(stack, index, toInt);
      return original();
    },
    'string.find': stringPositionsAdapter(3),
    'string.format': format,
    'string.gsub': intArgumentsAdapter(4),
    'string.match': stringPositionsAdapter(3),
    'string.rep': intArgumentsAdapter(2),
    'string.sub': stringPositionsAdapter(2, 3),
    'table.concat': intArgumentsAdapter(3, 4),
    'table.insert': (stack, original) => {
      if (stack.size === 3) narrowArgumentTo32Bits(stack, 2, toInt);
      return original();
    },
    'table.remove': intArgumentsAdapter(2),
  };
  for (const [path, adapter] of Object.entries(adapters)) {
    const [library, name] = path.split('.');
    main.replaceFunction(library, name, adapter);
  }
}

/** If the Lua argument at `index` is a number that does not fit in 32 bits, replaces it with `narrowed(value)`. */
function narrowArgumentTo32Bits(stack: LuaStack, index: number, narrowed: (value: number) => number): void {
  const value = stack.numberAt(index);
  if (!(Math.abs(value) <= INT_MAX)) stack.replace(index, narrowed(value));
}

function narrowingAdapter(indexes: readonly number[], narrowed: (value: number) => number): LuaFunctionAdapter {
  return (stack, original) => {
    for (const index of indexes) narrowArgumentTo32Bits(stack, index, narrowed);
    return original();
  };
}

/** Makes a wrapper for a Lua library function that truncates the arguments at `indexes` to a C `int`, as on x86-64. */
function intArgumentsAdapter(...indexes: number[]): LuaFunctionAdapter {
  return narrowingAdapter(indexes, toInt);
}

/** Makes a wrapper for a Lua string function that clamps the position arguments at `indexes` to 32 bits. */
function stringPositionsAdapter(...indexes: number[]): LuaFunctionAdapter {
  return narrowingAdapter(indexes, (value) => (toLong(value) < 0n ? -INT_MAX : INT_MAX));
}

function toNumber(stack: LuaStack, original: () => number): number {
  // The C library takes a microsecond even for a small integer.
  const plain = stack.size === 1 && stack.isStringAt(1) ? stack.digitsAt(1) : undefined;
  if (plain !== undefined) stack.pushNumber(plain);
  if (plain !== undefined || (stack.size === 1 && stack.typeAt(1) === LuaType.number)) return 1;
  narrowArgumentTo32Bits(stack, 2, toInt);
  const base = stack.isNumberAt(2) ? toInt(stack.numberAt(2)) : 10;
  const results = original();
  if (!stack.isNumberAt(-1) || (base === 10 && stack.numberAt(-1) !== 0)) return results;
  // Lua reads up to the first zero byte.
  const [text] = stack.textAt(1).split('\0', 1);
  stack.lua.spend(base === 10 ? FUEL_COSTS.wideInteger : FUEL_COSTS.otherBase);
  if (base <= 16 && BARE_HEX_PREFIX.test(text)) stack.push(null);
  else if (base !== 10) stack.push(parseUnsigned(text, base));
  return results;
}

/** `string.format` with 64-bit integers: formats them in JavaScript, and passes them to the original as `%s`. */
function format(stack: LuaStack, original: () => number): number {
  let isNarrow = true;
  for (let index = stack.size; index > 1 && isNarrow; index--) {
    const value = stack.numberAt(index);
    isNarrow = value >= 0 && value <= INT_MAX;
  }
  if (isNarrow || !stack.isStringAt(1)) return original();
  const { size } = stack;
  let index = 1;
  const rewritten = stack.textAt(1).replace(DIRECTIVE, (directive, flags, width, precision, conversion) => {
    stack.lua.spend(FUEL_COSTS.wideInteger);
    if (directive === '%%' || ++index > size) return directive;
    const isValid = flags.length <= FLAGS_MAX && width.length <= DIGITS_MAX && (precision ?? '').length <= DIGITS_MAX;
    if (!isValid || !INTEGER_BASES.has(conversion) || !stack.isNumberAt(index)) return directive;
    const parts = {
      flags,
      width: Number(width),
      precision: precision === undefined ? undefined : Number(precision),
      conversion,
    };
    stack.replace(index, Buffer.from(printInteger(parts, stack.numberAt(index))));
    return '%s';
  });
  stack.replace(1, Buffer.from(rewritten, 'latin1'));
  return original();
}

function nextRandom(stack: LuaStack, original: () => number, random: Rand48): number {
  stack.lua.spend(FUEL_COSTS.wideInteger);
  const fraction = random.nextFraction();
  const { size } = stack;
  for (const index of [1, 2]) narrowArgumentTo32Bits(stack, index, toInt);
  original();
  if (size === 0) stack.push(fraction);
  else {
    const lowest = size === 1 ? 1 : toInt(stack.numberAt(1));
    const choices = toInt(toInt(stack.numberAt(size)) - lowest + 1);
    stack.push(Math.floor(fraction * choices) + lowest);
  }
  return 1;
}
