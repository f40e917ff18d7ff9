import { latin1Of, writeLatin1 } from '../../model/page.js';
import { runningLimits } from '../commands/core/reply-size.js';
import { FUEL_COSTS } from './fuel.js';
import { STATE_BASE, STATE_TOP, STRING_BYTES, STRING_LENGTH, VALUE_BYTES, VALUE_TYPE } from './lua-layout.js';
import { GLOBALS, type LuaProgram, LuaType, type Pointer } from './lua-program.js';
import { RECENT_WORD_BYTES_MAX, recentWord } from './recent-words.js';
import type { CallValue } from './script.js';

/** Limit for all data copied out of Lua in one call: a table may refer to the same string a million times. */
const COPIED_OUT_BYTES_MAX: number = 256 * 1024 * 1024;
/** Libraries walk nested tables by recursion, and JavaScript's stack ends at about three times this depth. */
const NESTING_MAX = 1000;
const SCRATCH_BYTES: number = 64 * 1024;
/**
 * Strings up to this length are copied in a JavaScript loop, which is faster for them than a native copy, and are not
 * charged to the script's execution budget.
 */
const SHORT_BYTES = 64;
const ASCII_MAX = 0x7f;
const DIGIT_0 = 0x30;
/** A double holds every integer of this many digits. */
const EXACT_DIGITS_MAX = 15;

/** A function for Lua. It finds the arguments on its stack, pushes the results, and returns their number. */
export type LuaFunction = (stack: LuaStack) => number;

/** Moves values between JavaScript and the stack of a running Lua function. Failures are raised as Lua errors. */
export class LuaStack {
  readonly lua: LuaProgram;
  readonly state: Pointer;
  readonly #scratch: Pointer;
  #chargedBytes = 0;

  /** `scratch` points to `SCRATCH_BYTES` that Lua does not use meanwhile, and is a multiple of 4. */
  constructor(lua: LuaProgram, state: Pointer, scratch: Pointer) {
    this.lua = lua;
    this.state = state;
    this.#scratch = scratch;
  }

  /** The number of values on the Lua stack. At the start of a function these are its arguments. */
  get size(): number {
    return (this.#top - this.#slotAt(1)) / VALUE_BYTES;
  }

  get #top(): Pointer {
    return this.lua.words[(this.state >> 2) + STATE_TOP];
  }

  /** The address of a value. `index` counts from 1 at the bottom, or from -1 at the top. */
  #slotAt(index: number): Pointer {
    if (index < 0) return this.#top + index * VALUE_BYTES;
    return this.lua.words[(this.state >> 2) + STATE_BASE] + (index - 1) * VALUE_BYTES;
  }

  /** Hot path. */
  pushNumber(value: number): void {
    const { words, doubles } = this.lua;
    const slot = this.#top;
    doubles[slot >> 3] = value;
    words[(slot >> 2) + VALUE_TYPE] = LuaType.number;
    words[(this.state >> 2) + STATE_TOP] = slot + VALUE_BYTES;
  }

  /** Pushes a table with one text in it, such as `{ok = 'OK'}`. Hot path. */
  pushTagged(name: string, text: string): void {
    const { lua, state } = this;
    lua.lua_createtable(state, 0, 1);
    this.pushWord(name);
    this.#pushText(text);
    lua.lua_rawset(state, -3);
  }

  /**
   * Pushes a JavaScript value onto the Lua stack. Lua guarantees 20 free slots; for more, call `reserveSlots` first.
   */
  push(value: CallValue): void {
    const { lua, state } = this;
    if (typeof value === 'number' || typeof value === 'bigint') this.pushNumber(Number(value));
    else if (typeof value === 'string') this.#pushText(value);
    else if (typeof value === 'boolean') lua.lua_pushboolean(state, Number(value));
    else if (value === null) lua.lua_pushnil(state);
    else if (value instanceof Uint8Array) this.#pushBytes(value);
    else {
      this.reserveSlots();
      lua.lua_createtable(state, 0, 1);
      for (const [name, item] of Object.entries(value)) {
        this.push(name);
        this.push(item);
        lua.lua_rawset(state, -3);
      }
    }
  }

  /**
   * Makes a function callable from Lua, and returns its pointer for `lua_pushcclosure`. Only for setting Lua up: a
   * snapshot holds such pointers, so they must be the same in every interpreter.
   */
  register(run: LuaFunction): Pointer {
    const { lua } = this;
    return lua.addCallback((state) => {
      lua.spend(FUEL_COSTS.crossing);
      return run(new LuaStack(lua, state, this.#scratch));
    });
  }

  /** Registers a function and pushes it. It pops `upvalues` values from the stack and captures them. */
  pushFunction(run: LuaFunction, upvalues = 0): void {
    this.lua.lua_pushcclosure(this.state, this.register(run), upvalues);
  }

  /** Creates a global table with these functions and texts. */
  defineLibrary(name: string, fields: Readonly<Record<string, LuaFunction | string>>): void {
    const { lua, state } = this;
    this.push(name);
    lua.lua_createtable(state, 0, Object.keys(fields).length);
    for (const [field, value] of Object.entries(fields)) {
      this.push(field);
      if (typeof value === 'string') this.push(value);
      else this.pushFunction(value);
      lua.lua_rawset(state, -3);
    }
    lua.lua_rawset(state, GLOBALS);
  }

  /** Compiles code and pushes it as a function. On failure, returns the message instead of raising an error. */
  load(code: Uint8Array, name: Pointer): string | undefined {
    const { lua } = this;
    // Short code stays out of the heap, whose snapshot would keep the gap.
    const isShort = this.#chargeBudgetForCopy(code.length) <= SCRATCH_BYTES;
    const at = isShort ? this.#scratch : lua.malloc(code.length);
    if (at === 0) return 'not enough memory';
    lua.bytes.set(code, at);
    const status = lua.luaL_loadbuffer(this.state, at, code.length, name);
    if (!isShort) lua.free(at);
    return status === 0 ? undefined : this.textAt(-1, 'utf8');
  }

  /** Pushes a field of the table at the top, and returns its type. */
  pushField(name: string): number {
    this.push(name);
    this.lua.lua_rawget(this.state, -2);
    return this.typeAt(-1);
  }

  /** Replaces a C function of a global table with `run`. `original` calls that function on the same stack. */
  replaceFunction(table: string, name: string, run: (stack: LuaStack, original: () => number) => number): void {
    const { lua, state } = this;
    this.push(table);
    lua.lua_rawget(state, GLOBALS);
    this.pushField(name);
    const original = lua.callbackAt(lua.lua_tocfunction(state, -1));
    this.pop();
    this.push(name);
    this.pushFunction((stack) => run(stack, () => original(stack.state)));
    lua.lua_rawset(state, -3);
    this.pop();
  }

  replace(index: number, value: CallValue): void {
    this.push(value);
    this.lua.lua_replace(this.state, index);
  }

  pop(): void {
    this.lua.words[(this.state >> 2) + STATE_TOP] -= VALUE_BYTES;
  }

  /** Grows the Lua stack if necessary, so that eight more values fit. */
  reserveSlots(): void {
    // The detail of the error message is an empty string.
    this.lua.bytes[this.#scratch] = 0;
    this.lua.luaL_checkstack(this.state, 8, this.#scratch);
  }

  /** Makes room for a library to enter a table that is nested `depth` deep. Raises a Lua error if that is too deep. */
  enterTable(depth: number): void {
    if (depth > NESTING_MAX) this.fail(`MemDB lacks support for tables nested more than ${NESTING_MAX} deep`);
    this.reserveSlots();
  }

  typeAt(index: number): number {
    const slot = this.#slotAt(index);
    return slot < this.#top ? this.lua.words[(slot >> 2) + VALUE_TYPE] : LuaType.none;
  }

  /** What Lua's `type` returns for the value. */
  typeNameAt(index: number): string {
    const { bytes } = this.lua;
    const at = this.lua.lua_typename(this.state, this.typeAt(index));
    return bytes.toString('latin1', at, bytes.indexOf(0, at));
  }

  isStringAt(index: number): boolean {
    return this.typeAt(index) === LuaType.string;
  }

  /** Whether the value is a number, or a string that Lua can convert to one. */
  isNumberAt(index: number): boolean {
    return this.lua.lua_isnumber(this.state, index) !== 0;
  }

  /** The value at a Lua stack index as a number; 0 if it cannot be converted. */
  numberAt(index: number): number {
    const type = this.typeAt(index);
    if (type === LuaType.number) return this.lua.doubles[this.#slotAt(index) >> 3];
    return type === LuaType.string ? this.lua.lua_tonumber(this.state, index) : 0;
  }

  /** An argument as a number. Raises Lua's own error if it cannot be converted. */
  numberArgument(index: number): number {
    return this.lua.luaL_checknumber(this.state, index);
  }

  /**
   * The address of a string in Lua's memory, where it is followed by a zero byte and stays while it is on the stack. A
   * number is converted in place, and any other value raises Lua's error for a bad argument.
   */
  addressAt(index: number): Pointer {
    return this.lua.luaL_checklstring(this.state, index, 0);
  }

  /** The length of a string in bytes. */
  lengthAt(index: number): number {
    return this.lua.lua_objlen(this.state, index);
  }

  /** Whether there is no such argument, or it is nil. */
  isAbsentAt(index: number): boolean {
    return this.typeAt(index) <= LuaType.nil;
  }

  /** The value of a string that consists of a few decimal digits; undefined for any other string. */
  digitsAt(index: number): number | undefined {
    const at = this.lua.lua_tolstring(this.state, index, this.#scratch);
    const { bytes, words } = this.lua;
    const length = words[this.#scratch / 4];
    if (length === 0 || length > EXACT_DIGITS_MAX) return undefined;
    let value = 0;
    for (let offset = 0; offset < length; offset++) {
      const digit = bytes[at + offset] - DIGIT_0;
      if (digit < 0 || digit > 9) return undefined;
      value = 10 * value + digit;
    }
    return value;
  }

  /** Copies the string or number at a Lua stack index into bytes. */
  bytesAt(index: number): Uint8Array {
    return Buffer.from(this.wordAt(index), 'latin1');
  }

  /** The string or number at a Lua stack index, with one character for each byte. Hot path. */
  wordAt(index: number): string {
    const { lua } = this;
    // This converts a number in place.
    if (!this.isStringAt(index) && lua.lua_tolstring(this.state, index, 0) === 0) return '';
    const string = lua.words[this.#slotAt(index) >> 2];
    const length = lua.words[(string >> 2) + STRING_LENGTH];
    this.chargeCopiedOutBytes(length);
    if (length <= RECENT_WORD_BYTES_MAX) return recentWord(lua, string);
    return latin1Of(lua.bytes, string + 4 * STRING_BYTES, string + 4 * STRING_BYTES + length);
  }

  /** Pushes a string that has one character for each byte. Hot path. */
  pushWord(word: string): void {
    const { lua, state } = this;
    const { length } = word;
    const isShort = this.#chargeBudgetForCopy(length) <= SCRATCH_BYTES;
    const at = isShort ? this.#scratch : lua.lua_newuserdata(state, length);
    const { bytes } = lua;
    if (length > SHORT_BYTES) writeLatin1(bytes, at, word);
    else for (let offset = 0; offset < length; offset++) bytes[at + offset] = word.charCodeAt(offset);
    lua.lua_pushlstring(state, at, length);
    if (!isShort) lua.lua_remove(state, -2);
  }

  /** Reads the string at a Lua stack index as JavaScript text, decoded as Latin-1 by default. */
  textAt(index: number, encoding: 'latin1' | 'utf8' = 'latin1'): string {
    const at = this.lua.lua_tolstring(this.state, index, this.#scratch);
    const length = this.lua.words[this.#scratch / 4];
    this.chargeCopiedOutBytes(length);
    this.lua.spend(length * FUEL_COSTS.textByte);
    return this.lua.bytes.toString(encoding, at, at + length);
  }

  /**
   * Charges bytes copied out of Lua to the script's execution budget. Raises a Lua error if one call copies too many.
   */
  chargeCopiedOutBytes(bytes: number): void {
    this.#chargedBytes += this.#chargeBudgetForCopy(bytes);
    const bytesMax = Math.min(COPIED_OUT_BYTES_MAX, runningLimits.affordableBytes + 2 ** 20);
    if (this.#chargedBytes > bytesMax)
      this.raise(`ERR this value is too long: a script may pass or return ${bytesMax / 2 ** 20} MiB at once`);
  }

  /** Raises a Lua error in the form of a command's error: `{err = ...}`. */
  raise(err: string): never {
    this.push({ err });
    return this.lua.lua_error(this.state);
  }

  /** Raises a Lua error as a C library does: a text that begins with the position of the call. */
  fail(message: string): never {
    const { lua, state } = this;
    lua.luaL_where(state, 1);
    this.push(message);
    lua.lua_concat(state, 2);
    return lua.lua_error(state);
  }

  /** Raises Lua's error "bad argument #1 to 'name' (reason)". */
  failArgument(index: number, reason: string): never {
    const length = this.lua.bytes.write(reason, this.#scratch, SCRATCH_BYTES - 1, 'latin1');
    this.lua.bytes[this.#scratch + length] = 0;
    return this.lua.luaL_argerror(this.state, index, this.#scratch);
  }

  #pushText(text: string): void {
    const { lua } = this;
    const { bytes } = lua;
    let copied = 0;
    while (copied < text.length && copied < SHORT_BYTES && text.charCodeAt(copied) <= ASCII_MAX) {
      bytes[this.#scratch + copied] = text.charCodeAt(copied++);
    }
    if (copied === text.length) lua.lua_pushlstring(this.state, this.#scratch, copied);
    else this.#pushBytes(Buffer.from(text));
  }

  #pushBytes(bytes: Uint8Array): void {
    const { lua, state } = this;
    const isShort = this.#chargeBudgetForCopy(bytes.length) <= SCRATCH_BYTES;
    const at = isShort ? this.#scratch : lua.lua_newuserdata(state, bytes.length);
    lua.bytes.set(bytes, at);
    lua.lua_pushlstring(state, at, bytes.length);
    if (!isShort) lua.lua_remove(state, -2);
  }

  #chargeBudgetForCopy(bytes: number): number {
    if (bytes > SHORT_BYTES) this.lua.spend(FUEL_COSTS.crossing + bytes * FUEL_COSTS.copiedByte);
    return bytes;
  }
}
