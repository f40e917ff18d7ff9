import { ByteWriter } from './byte-writer.js';
import { toLong, toUnsigned } from './c-integers.js';
import { FUEL_COSTS } from './fuel.js';
import type { Pointer } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';

/** The bytes of each option, as on x86-64. `i`, `I` and `c` may be followed by another number. */
const SIZES: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  i: 4,
  I: 4,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
  c: 1,
  s: 0,
};
const [INTEGER_BYTES_MAX, ALIGNMENT_MAX] = [32, 8];
const OPTION = /([iIc!])(\d+)|./gs;
const number: DataView = new DataView(new ArrayBuffer(8));

interface Field {
  readonly option: string;
  readonly size: number;
  readonly alignment: number;
  readonly isLittleEndian: boolean;
}

/** Creates the global `struct`, which behaves as in Redis. */
export function openStruct(main: LuaStack): void {
  main.defineLibrary('struct', { pack, unpack, size: sizeOfFormat });
}

/** `skipsLetters`: an unknown letter or digit is no error. */
function* fieldsOf(stack: LuaStack, format: string, skipsLetters = false): Generator<Field, void> {
  let [alignment, isLittleEndian] = [1, true];
  for (const [whole, option = whole, digits] of format.matchAll(OPTION)) {
    stack.lua.spend(FUEL_COSTS.wideInteger);
    const size = digits === undefined ? SIZES[option] : Number(digits);
    if (size >= 2 ** 31) stack.fail('integral size overflow');
    if (option === '<' || option === '>') isLittleEndian = option === '<';
    else if (option === '!') {
      alignment = size ?? ALIGNMENT_MAX;
      if (!Number.isInteger(Math.log2(alignment))) stack.fail(`alignment ${alignment} is not a power of 2`);
    } else if (size !== undefined) {
      if (option !== 'c' && size > INTEGER_BYTES_MAX)
        stack.fail(`integral size ${size} is larger than limit of ${INTEGER_BYTES_MAX}`);
      yield { option, size, alignment: option === 'c' ? 1 : Math.min(size || 1, alignment), isLittleEndian };
    } else if (option !== ' ' && !(skipsLetters && /[a-z\d]/i.test(option)))
      stack.failArgument(1, `invalid format option '${option}'`);
  }
}

function formatOf(stack: LuaStack): string {
  stack.addressAt(1);
  return stack.textAt(1).split('\0', 1)[0];
}

function paddingAt(offset: number, { alignment }: Field): number {
  return (alignment - (offset & (alignment - 1))) & (alignment - 1);
}

function pack(stack: LuaStack): number {
  const format = formatOf(stack);
  // As in Redis, the first missing argument is reported as nil.
  stack.push(null);
  const output = new ByteWriter(stack);
  let index = 2;
  for (const field of fieldsOf(stack, format)) {
    const { option, size } = field;
    for (let left = paddingAt(output.length, field); left > 0; left--) output.byte(0);
    if (option === 'c' || option === 's') {
      const start = stack.addressAt(index);
      const length = stack.lengthAt(index++);
      if (length < size) stack.failArgument(index, 'string too short');
      output.copy(start, start + (size || length));
    } else if (option !== 'x') writeNumber(output, stack.numberArgument(index++), field);
    if (option === 'x' || option === 's') output.byte(0);
  }
  output.push();
  return 1;
}

function writeNumber(output: ByteWriter, value: number, { option, size, isLittleEndian }: Field): void {
  if (option === 'f') number.setFloat32(0, value, true);
  else if (option === 'd') number.setFloat64(0, value, true);
  else number.setBigUint64(0, toUnsigned(value), true);
  for (let at = 0; at < size; at++) {
    const place = isLittleEndian ? at : size - 1 - at;
    output.byte(place < 8 ? number.getUint8(place) : 0);
  }
}

function readNumber(bytes: Uint8Array, start: Pointer, { option, size, isLittleEndian }: Field): number {
  for (let place = 0; place < 8; place++)
    number.setUint8(place, place < size ? bytes[start + (isLittleEndian ? place : size - 1 - place)] : 0);
  if (option === 'f') return number.getFloat32(0, true);
  if (option === 'd') return number.getFloat64(0, true);
  const unsigned = number.getBigUint64(0, true);
  return Number(option === option.toUpperCase() ? unsigned : BigInt.asIntN(8 * Math.min(size, 8), unsigned));
}

/** Returns the values, and then the position after them. */
function unpack(stack: LuaStack): number {
  const { lua, state, size: args } = stack;
  const [format, start, length] = [formatOf(stack), stack.addressAt(2), stack.lengthAt(2)];
  let offset = stack.isAbsentAt(3) ? 0 : Number(toLong(stack.numberArgument(3))) - 1;
  if (offset === -1) stack.failArgument(3, 'offset must be 1 or greater');
  const take = (bytes: number): Pointer => {
    if (!(offset >= 0 && bytes >= 0 && offset + bytes <= length)) stack.failArgument(2, 'data string too short');
    offset += bytes;
    return start + offset - bytes;
  };
  if (format !== '') take(0);
  for (const field of fieldsOf(stack, format)) {
    const { option, size } = field;
    take(paddingAt(offset, field));
    const at = take(size);
    stack.reserveSlots();
    if (option === 's') {
      const bytes = lua.bytes.indexOf(0, at) - at;
      lua.spend(bytes * FUEL_COSTS.copiedByte);
      if (offset + bytes === length) stack.fail('unfinished string in data');
      lua.lua_pushlstring(state, take(bytes + 1), bytes);
    } else if (option === 'c' && size === 0) {
      if (stack.size === args || !stack.isNumberAt(-1)) stack.fail("format 'c0' needs a previous size");
      const bytes = Math.trunc(stack.numberAt(-1));
      stack.pop();
      lua.lua_pushlstring(state, take(bytes), bytes);
    } else if (option === 'c') lua.lua_pushlstring(state, at, size);
    else if (option !== 'x') stack.push(readNumber(lua.bytes, at, field));
  }
  stack.push(offset + 1);
  return stack.size - args;
}

function sizeOfFormat(stack: LuaStack): number {
  let bytes = 0;
  for (const field of fieldsOf(stack, formatOf(stack), true)) {
    if (field.option === 's') stack.failArgument(1, "option 's' has no fixed size");
    if (field.option === 'c' && field.size === 0) stack.failArgument(1, "option 'c0' has no fixed size");
    bytes += paddingAt(bytes, field) + field.size;
  }
  stack.push(bytes);
  return 1;
}
