import { GLOBALS, type LuaProgram, LuaType, type Pointer } from './lua-program.js';
import type { CallValue } from './script.js';

/** Limit for all data copied out of Lua in one call: a table may refer to the same string a million times. */
const TAKEN_BYTES_MAX: number = 64 * 1024 * 1024;
export const LENGTH_BYTES = 4;

/** Moves values between JavaScript and the stack of a running Lua function. Failures are raised as Lua errors. */
export class LuaStack {
  readonly lua: LuaProgram;
  readonly state: Pointer;
  readonly #length: Pointer;
  #takenBytes = 0;

  /** `length` points to `LENGTH_BYTES` where Lua writes the length of a string, followed by a zero byte. */
  constructor(lua: LuaProgram, state: Pointer, length: Pointer) {
    this.lua = lua;
    this.state = state;
    this.#length = length;
  }

  /** The number of values. At the start of a function these are its arguments. */
  get size(): number {
    return this.lua.lua_gettop(this.state);
  }

  push(value: CallValue): void {
    const { lua, state } = this;
    this.makeRoom();
    if (value === null) lua.lua_pushnil(state);
    else if (typeof value === 'boolean') lua.lua_pushboolean(state, Number(value));
    else if (typeof value === 'number' || typeof value === 'bigint') lua.lua_pushnumber(state, Number(value));
    else if (typeof value === 'string') this.#pushBytes(Buffer.from(value));
    else if (value instanceof Uint8Array) this.#pushBytes(value);
    else if (Array.isArray(value)) {
      lua.lua_createtable(state, value.length, 0);
      for (const [index, item] of value.entries()) {
        this.push(item);
        lua.lua_rawseti(state, -2, index + 1);
      }
    } else {
      lua.lua_createtable(state, 0, 1);
      for (const [name, item] of Object.entries(value)) {
        this.push(name);
        this.push(item);
        lua.lua_rawset(state, -3);
      }
    }
  }

  /** Pushes a function for Lua. `run` finds the arguments on its stack, pushes the results, and returns their number. */
  pushFunction(run: (stack: LuaStack) => number): void {
    const { lua } = this;
    const callback = lua.addCallback((state) => run(new LuaStack(lua, state, this.#length)));
    lua.lua_pushcclosure(this.state, callback, 0);
  }

  /** Pushes a field of the table at the top, and returns its type. */
  pushField(name: string): number {
    this.push(name);
    this.lua.lua_rawget(this.state, -2);
    return this.typeAt(-1);
  }

  /** Puts `run` in the place of a C function of a global table. `original` calls that function on the same stack. */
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
    this.lua.lua_settop(this.state, -2);
  }

  /** Makes sure that a few more values fit. */
  makeRoom(): void {
    this.lua.luaL_checkstack(this.state, 4, this.#length + LENGTH_BYTES);
  }

  typeAt(index: number): number {
    return this.lua.lua_type(this.state, index);
  }

  isStringAt(index: number): boolean {
    return this.typeAt(index) === LuaType.string;
  }

  /** Whether the value is a number, or a string that Lua takes for one. */
  isNumberAt(index: number): boolean {
    return this.lua.lua_isnumber(this.state, index) !== 0;
  }

  /** 0 unless `isNumberAt`. */
  numberAt(index: number): number {
    return this.lua.lua_tonumber(this.state, index);
  }

  /** A copy of the string at a stack index. A number there is converted to a string. */
  bytesAt(index: number): Uint8Array {
    const { lua } = this;
    const at = lua.lua_tolstring(this.state, index, this.#length);
    const { buffer } = lua.memory;
    const length = at === 0 ? 0 : new DataView(buffer).getUint32(this.#length, true);
    this.take(length);
    return new Uint8Array(buffer, at, length).slice();
  }

  /** Like `bytesAt`, with a character for each byte unless another encoding is named. */
  textAt(index: number, encoding: 'latin1' | 'utf8' = 'latin1'): string {
    return Buffer.from(this.bytesAt(index).buffer).toString(encoding);
  }

  /** Counts memory against the limit of this call. */
  take(bytes: number): void {
    this.#takenBytes += bytes;
    if (this.#takenBytes > TAKEN_BYTES_MAX) this.raise('ERR this value is too long');
  }

  /** Fails as a command does. */
  raise(err: string): never {
    this.push({ err });
    return this.lua.lua_error(this.state);
  }

  #pushBytes(bytes: Uint8Array): void {
    const { lua, state } = this;
    const at = lua.lua_newuserdata(state, bytes.length);
    new Uint8Array(lua.memory.buffer).set(bytes, at);
    lua.lua_pushlstring(state, at, bytes.length);
    lua.lua_remove(state, -2);
  }
}
