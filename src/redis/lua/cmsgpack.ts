import { ByteWriter } from './byte-writer.js';
import { toInt } from './c-integers.js';
import { FUEL_COSTS } from './fuel.js';
import { LuaType, type Pointer } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';

/** The first byte of a MessagePack value. The `fix` formats hold a small number or length in its lower bits. */
const Format = {
  fixMap: 0x80,
  fixArray: 0x90,
  fixString: 0xa0,
  nil: 0xc0,
  false: 0xc2,
  true: 0xc3,
  float32: 0xca,
  float64: 0xcb,
  uint8: 0xcc,
  uint16: 0xcd,
  uint32: 0xce,
  uint64: 0xcf,
  int8: 0xd0,
  int16: 0xd1,
  int32: 0xd2,
  int64: 0xd3,
  string8: 0xd9,
  string16: 0xda,
  string32: 0xdb,
  array16: 0xdc,
  array32: 0xdd,
  map16: 0xde,
  map32: 0xdf,
  negativeFixInt: 0xe0,
} as const;

/** A table inside this many others is packed as nil, which also ends a cycle. */
const NESTING_MAX = 16;
const INT_MAX: number = 2 ** 31 - 1;

/** Creates the global `cmsgpack`, which behaves as lua-cmsgpack does in Redis 7.0. */
export function openCmsgpack(main: LuaStack): void {
  const offsetAt = (stack: LuaStack, index: number): number =>
    stack.isAbsentAt(index) ? 0 : toInt(stack.numberArgument(index));
  main.defineLibrary('cmsgpack', {
    pack,
    unpack: (stack) => unpack(stack, 0, 0),
    unpack_one: (stack) => unpack(stack, 1, offsetAt(stack, 2)),
    unpack_limit: (stack) => unpack(stack, toInt(stack.numberArgument(2)), offsetAt(stack, 3)),
    _NAME: 'cmsgpack',
    _VERSION: 'lua-cmsgpack 0.4.0',
  });
}

function pack(stack: LuaStack): number {
  const { lua, state, size } = stack;
  if (size === 0) stack.failArgument(0, 'MessagePack pack needs input.');
  if (lua.lua_checkstack(state, size) === 0) stack.failArgument(0, 'Too many arguments for MessagePack pack.');
  lua.spend(FUEL_COSTS.codecCall);
  const output = new ByteWriter(stack);
  const packer = new Packer(stack, output);
  for (let index = 1; index <= size; index++) packer.write(index, 0);
  output.push();
  return 1;
}

/**
 * Returns the offset of the rest of the input (-1 if there is none), and up to `limit` values from `offset` on. If both
 * are 0, it returns all values and no offset.
 */
function unpack(stack: LuaStack, limit: number, offset: number): number {
  const start = stack.addressAt(1);
  const length = stack.lengthAt(1);
  // Redis too prints the length where it says limit.
  if (offset < 0 || limit < 0) stack.fail(`Invalid request to unpack with offset of ${offset} and limit of ${length}.`);
  if (offset > length) stack.fail(`Start offset ${offset} greater than input length ${length}.`);
  stack.lua.spend(FUEL_COSTS.codecCall);
  const wantsAll = limit === 0 && offset === 0;
  const unpacker = new Unpacker(stack, start + offset, start + length);
  let count = 0;
  for (; unpacker.bytesLeft > 0 && (wantsAll || count < limit); count++) unpacker.pushResult();
  if (wantsAll) return count;
  stack.push(unpacker.bytesLeft === 0 ? -1 : length - unpacker.bytesLeft);
  stack.lua.lua_insert(stack.state, -count - 1);
  return count + 1;
}

/** Writes Lua values as MessagePack, each in its shortest format. */
class Packer {
  readonly #stack: LuaStack;
  readonly #output: ByteWriter;

  constructor(stack: LuaStack, output: ByteWriter) {
    this.#stack = stack;
    this.#output = output;
  }

  /** Writes the value at a positive stack index, which lies in `depth` tables. What has no format is written as nil. */
  write(index: number, depth: number): void {
    const stack = this.#stack;
    const { lua, state } = stack;
    lua.spend(FUEL_COSTS.codecValue);
    const type = stack.typeAt(index);
    if (type === LuaType.string) this.#writeString(index);
    else if (type === LuaType.number) this.#writeNumber(stack.numberAt(index));
    else if (type === LuaType.boolean) this.#output.byte(lua.lua_toboolean(state, index) ? Format.true : Format.false);
    else if (type === LuaType.table && depth < NESTING_MAX) this.#writeTable(index, depth + 1);
    else this.#output.byte(Format.nil);
  }

  #writeString(index: number): void {
    const start = this.#stack.addressAt(index);
    const length = this.#stack.lengthAt(index);
    if (length < 32) this.#output.byte(Format.fixString + length);
    else if (length < 2 ** 8) this.#writeTagged(Format.string8, length, 1);
    else if (length < 2 ** 16) this.#writeTagged(Format.string16, length, 2);
    else this.#writeTagged(Format.string32, length, 4);
    this.#output.copy(start, start + length);
  }

  #writeNumber(value: number): void {
    if (!Number.isInteger(value) || value < -(2 ** 63) || value >= 2 ** 63) {
      const isSingle = Math.fround(value) === value;
      this.#output.byte(isSingle ? Format.float32 : Format.float64);
      this.#output.float(value, isSingle ? 4 : 8);
    } else if (value >= 2 ** 32 || value < -(2 ** 31)) {
      this.#writeTagged(value < 0 ? Format.int64 : Format.uint64, Math.floor(value / 2 ** 32), 4);
      this.#output.integer(value, 4);
    } else if (value >= 2 ** 16) this.#writeTagged(Format.uint32, value, 4);
    else if (value >= 2 ** 8) this.#writeTagged(Format.uint16, value, 2);
    else if (value >= 2 ** 7) this.#writeTagged(Format.uint8, value, 1);
    else if (value >= -32) this.#output.integer(value, 1);
    else if (value >= -(2 ** 7)) this.#writeTagged(Format.int8, value, 1);
    else if (value >= -(2 ** 15)) this.#writeTagged(Format.int16, value, 2);
    else this.#writeTagged(Format.int32, value, 4);
  }

  /** A table whose keys are 1 to n is an array, and so is an empty one. Any other is a map. */
  #writeTable(index: number, depth: number): void {
    const stack = this.#stack;
    const { lua, state } = stack;
    stack.enterTable(depth);
    const next = stack.size + 1;
    let [count, highest, isArray] = [0, 0, true];
    for (lua.lua_pushnil(state); lua.lua_next(state, index) !== 0; stack.pop()) {
      lua.spend(FUEL_COSTS.codecValue);
      count++;
      if (!isArray) continue;
      const key = stack.typeAt(next) === LuaType.number ? stack.numberAt(next) : 0;
      isArray = Number.isInteger(key) && key >= 1 && key <= INT_MAX;
      highest = Math.max(highest, key);
    }
    if (isArray && highest === count) {
      this.#writeCount(count, Format.fixArray, Format.array16, Format.array32);
      for (let key = 1; key <= count; key++) {
        lua.lua_rawgeti(state, index, key);
        this.write(next, depth);
        stack.pop();
      }
      return;
    }
    this.#writeCount(count, Format.fixMap, Format.map16, Format.map32);
    for (lua.lua_pushnil(state); lua.lua_next(state, index) !== 0; stack.pop()) {
      this.write(next, depth);
      this.write(next + 1, depth);
    }
  }

  #writeCount(count: number, fix: number, of16Bits: number, of32Bits: number): void {
    if (count < 16) this.#output.byte(fix + count);
    else if (count < 2 ** 16) this.#writeTagged(of16Bits, count, 2);
    else this.#writeTagged(of32Bits, count, 4);
  }

  #writeTagged(format: number, value: number, bytes: number): void {
    this.#output.byte(format);
    this.#output.integer(value, bytes);
  }
}

/** Reads MessagePack from a string in Lua's memory, and pushes its values. Like Redis, it refuses `bin` and `ext`. */
class Unpacker {
  readonly #stack: LuaStack;
  readonly #end: Pointer;
  #at: Pointer;
  #depth = 0;

  constructor(stack: LuaStack, start: Pointer, end: Pointer) {
    this.#stack = stack;
    this.#at = start;
    this.#end = end;
  }

  get bytesLeft(): number {
    return this.#end - this.#at;
  }

  /** Pushes the next outermost value. */
  pushResult(): void {
    if (this.#stack.lua.lua_checkstack(this.#stack.state, 1) === 0) {
      this.#stack.fail('stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)');
    }
    this.#pushValue();
  }

  #pushValue(): void {
    const { lua, state } = this.#stack;
    lua.spend(FUEL_COSTS.codecValue);
    const format = lua.bytes[this.#take(1)];
    if (format < Format.fixMap) this.#stack.pushNumber(format);
    else if (format < Format.fixArray) this.#pushTable(format - Format.fixMap, true);
    else if (format < Format.fixString) this.#pushTable(format - Format.fixArray, false);
    else if (format < Format.nil) this.#pushString(format - Format.fixString);
    else if (format === Format.nil) lua.lua_pushnil(state);
    else if (format === Format.false || format === Format.true) lua.lua_pushboolean(state, format - Format.false);
    else if (format < Format.string8) this.#stack.pushNumber(this.#readNumber(format));
    else if (format <= Format.string32) this.#pushString(this.#readUnsigned(1 << (format - Format.string8)));
    else if (format <= Format.array32) this.#pushTable(this.#readUnsigned(2 << (format - Format.array16)), false);
    else if (format <= Format.map32) this.#pushTable(this.#readUnsigned(2 << (format - Format.map16)), true);
    else this.#stack.pushNumber(format - 256);
  }

  #readNumber(format: number): number {
    const { bytes } = this.#stack.lua;
    switch (format) {
      case Format.float32:
        return bytes.readFloatBE(this.#take(4));
      case Format.float64:
        return bytes.readDoubleBE(this.#take(8));
      case Format.uint8:
      case Format.uint16:
      case Format.uint32:
        return this.#readUnsigned(1 << (format - Format.uint8));
      case Format.int8:
        return bytes.readInt8(this.#take(1));
      case Format.int16:
        return bytes.readInt16BE(this.#take(2));
      case Format.int32:
        return bytes.readInt32BE(this.#take(4));
      // Redis reads both as signed.
      case Format.uint64:
      case Format.int64:
        return bytes.readInt32BE(this.#take(4)) * 2 ** 32 + this.#readUnsigned(4);
      default:
        return this.#stack.fail('Bad data format in input.');
    }
  }

  #readUnsigned(length: number): number {
    return this.#stack.lua.bytes.readUIntBE(this.#take(length), length);
  }

  #pushString(length: number): void {
    this.#stack.lua.lua_pushlstring(this.#stack.state, this.#take(length), length);
  }

  #pushTable(count: number, isMap: boolean): void {
    const { lua, state } = this.#stack;
    this.#stack.enterTable(++this.#depth);
    // The count may be a lie. Also, a table that grows as in Redis has its keys in the same order.
    lua.lua_createtable(state, 0, 0);
    for (let key = 1; key <= count; key++) {
      if (isMap) this.#pushValue();
      else this.#stack.pushNumber(key);
      this.#pushValue();
      lua.lua_rawset(state, -3);
    }
    this.#depth--;
  }

  /** Consumes bytes of the input, and returns their address. */
  #take(length: number): Pointer {
    if (length > this.bytesLeft) this.#stack.fail('Missing bytes in input.');
    this.#at += length;
    return this.#at - length;
  }
}
