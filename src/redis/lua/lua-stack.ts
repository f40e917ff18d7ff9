import { INTEGER_MIN } from '../commands/arguments.js';
import type { LuaProgram, Pointer } from './lua-program.js';
import type { ScriptValue } from './script.js';

/** Types of values (lua.h). */
const [NIL, BOOLEAN, NUMBER, STRING, TABLE] = [0, 1, 3, 4, 5];
/** Limit for all data copied out of Lua in one call: a table may refer to the same string a million times. */
const TAKEN_BYTES_MAX: number = 64 * 1024 * 1024;
/** Approximate memory overhead of one value. */
const VALUE_BYTES = 64;
export const LENGTH_BYTES = 4;

/** Moves values between JavaScript and the stack of a running Lua function. Failures are raised as Lua errors. */
export class LuaStack {
  readonly #lua: LuaProgram;
  readonly #state: Pointer;
  readonly #length: Pointer;
  #takenBytes = 0;

  /** `length` points to `LENGTH_BYTES` where Lua writes the length of a string, followed by a zero byte. */
  constructor(lua: LuaProgram, state: Pointer, length: Pointer) {
    this.#lua = lua;
    this.#state = state;
    this.#length = length;
  }

  push(value: ScriptValue): void {
    const lua = this.#lua;
    lua.luaL_checkstack(this.#state, 3, this.#length + LENGTH_BYTES);
    // Nil would end a table.
    if (value === null) lua.lua_pushboolean(this.#state, 0);
    else if (typeof value === 'number' || typeof value === 'bigint') lua.lua_pushnumber(this.#state, Number(value));
    else if (value instanceof Uint8Array) this.#pushBytes(value);
    else if ('ok' in value) this.#pushField('ok', value.ok);
    else if ('err' in value) this.#pushField('err', value.err);
    else {
      lua.lua_createtable(this.#state, value.length, 0);
      for (const [index, item] of value.entries()) {
        this.push(item);
        lua.lua_rawseti(this.#state, -2, index + 1);
      }
    }
  }

  #pushBytes(bytes: Uint8Array): void {
    const lua = this.#lua;
    const at = lua.lua_newuserdata(this.#state, bytes.length);
    new Uint8Array(lua.memory.buffer).set(bytes, at);
    lua.lua_pushlstring(this.#state, at, bytes.length);
    lua.lua_remove(this.#state, -2);
  }

  /** A copy of the string at a stack index. A number there is converted to a string. */
  bytesAt(index: number): Uint8Array {
    const lua = this.#lua;
    const at = lua.lua_tolstring(this.#state, index, this.#length);
    const { buffer } = lua.memory;
    const length = at === 0 ? 0 : new DataView(buffer).getUint32(this.#length, true);
    this.#take(length);
    return new Uint8Array(buffer, at, length).slice();
  }

  /** The value at the top, converted as Redis does: numbers lose their fraction, and nil ends a table. */
  top(): ScriptValue {
    const lua = this.#lua;
    this.#take(VALUE_BYTES);
    switch (lua.lua_type(this.#state, -1)) {
      case BOOLEAN:
        return lua.lua_toboolean(this.#state, -1) === 1 ? 1 : null;
      case NUMBER:
        return wholeNumber(lua.lua_tonumber(this.#state, -1));
      case STRING:
        return this.bytesAt(-1);
      case TABLE:
        return this.#table();
      default:
        return null;
    }
  }

  #table(): ScriptValue {
    const lua = this.#lua;
    lua.luaL_checkstack(this.#state, 3, this.#length + LENGTH_BYTES);
    const err = this.#field('err');
    if (err !== undefined) return { err };
    const ok = this.#field('ok');
    if (ok !== undefined) return { ok };
    const items: ScriptValue[] = [];
    for (;;) {
      lua.lua_rawgeti(this.#state, -1, items.length + 1);
      const isOver = lua.lua_type(this.#state, -1) === NIL;
      if (!isOver) items.push(this.top());
      lua.lua_settop(this.#state, -2);
      if (isOver) return items;
    }
  }

  /** A string field of the table at the top of the stack. */
  #field(name: string): string | undefined {
    const lua = this.#lua;
    this.#pushBytes(Buffer.from(name));
    lua.lua_rawget(this.#state, -2);
    const text = lua.lua_type(this.#state, -1) === STRING ? Buffer.from(this.bytesAt(-1)).toString() : undefined;
    lua.lua_settop(this.#state, -2);
    return text;
  }

  #pushField(name: string, text: string): void {
    this.#lua.lua_createtable(this.#state, 0, 1);
    this.#pushBytes(Buffer.from(name));
    this.#pushBytes(Buffer.from(text));
    this.#lua.lua_rawset(this.#state, -3);
  }

  #take(bytes: number): void {
    this.#takenBytes += bytes;
    if (this.#takenBytes <= TAKEN_BYTES_MAX) return;
    this.#pushField('err', 'ERR this value is too long');
    this.#lua.lua_error(this.#state);
  }
}

/** Truncates to 64 bits as x86 does: a number that does not fit becomes the smallest integer. */
function wholeNumber(value: number): number | bigint {
  const whole = Math.trunc(value);
  if (Number.isSafeInteger(whole)) return whole + 0;
  return Math.abs(value) < 2 ** 63 ? BigInt(whole) : INTEGER_MIN;
}
