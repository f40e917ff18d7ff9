import { createHash } from 'node:crypto';
import { KeyView } from '../commands/key-view.js';
import { type LuaProgram, PAGE_BYTES, type Pointer, startLua } from './lua-program.js';
import { LENGTH_BYTES, LuaStack } from './lua-stack.js';
import { PRELUDE } from './prelude.js';
import { redisCall } from './redis-call.js';
import { type ScriptLog, type ScriptRequest, type ScriptResult, type ScriptValue, toScript } from './script.js';

/** LUA_ERRRUN (lua.h): a runtime error, which has passed through the error handler. */
const ERROR_RUN = 2;
const LOG_LINES_MAX = 100;
const LOG_BYTES_MAX = 1024;

/** Runs scripts one at a time. Each starts from the same snapshot of Lua's memory, so no script can affect another. */
export class ScriptMachine {
  readonly #lua: LuaProgram;
  readonly #state: Pointer;
  /** For `LuaStack`. */
  readonly #length: Pointer;
  readonly #stack: Pointer;
  readonly #start: readonly MemoryPart[];
  #request: ScriptRequest | undefined;
  #view: KeyView = new KeyView(undefined);
  #reply: ScriptValue = null;
  #logs: ScriptLog[] = [];

  /** `module` comes from `compileLua`. */
  constructor(module: object) {
    const lua = startLua(module);
    const state = lua.luaL_newstate();
    this.#lua = lua;
    this.#state = state;
    lua.luaopen_base(state);
    lua.luaopen_string(state);
    lua.luaopen_table(state);
    lua.luaopen_math(state);
    lua.lua_settop(state, 0);
    this.#length = lua.lua_newuserdata(state, LENGTH_BYTES + 1);
    new Uint8Array(lua.memory.buffer).fill(0, this.#length, this.#length + LENGTH_BYTES + 1);
    this.#openPrelude();
    this.#stack = lua.stackSave();
    this.#start = memoryParts(lua);
  }

  /** The size of Lua's memory, which scripts can grow and which never shrinks. */
  get memoryBytes(): number {
    return this.#lua.memory.buffer.byteLength;
  }

  run(request: ScriptRequest): ScriptResult {
    const lua = this.#lua;
    const memory = new Uint8Array(lua.memory.buffer);
    for (const { start, bytes } of this.#start) memory.set(bytes, start);
    lua.stackRestore(this.#stack);
    this.#request = request;
    this.#view = new KeyView(request.content);
    this.#reply = null;
    this.#logs = [];
    // The prelude has left its error handler at stack index 2, and the function that runs a script on top.
    const status = lua.lua_pcall(this.#state, 0, 0, 2);
    // Other errors, such as lack of memory, bypass the handler and so lack the prefix.
    const reply = status === 0 ? this.#reply : { err: `${status === ERROR_RUN ? '' : 'ERR '}${this.#problem()}` };
    return { reply, next: this.#view.next, logs: this.#logs };
  }

  #problem(): string {
    return Buffer.from(new LuaStack(this.#lua, this.#state, this.#length).bytesAt(-1)).toString();
  }

  #openPrelude(): void {
    const lua = this.#lua;
    const source = Buffer.from(`${PRELUDE}\0`);
    const at = lua.lua_newuserdata(this.#state, source.length);
    new Uint8Array(lua.memory.buffer).set(source, at);
    const problem = lua.luaL_loadbuffer(this.#state, at, source.length - 1, at);
    lua.lua_remove(this.#state, -2);
    const callbacks = [this.#fetch, this.#command, this.#hash, this.#log, this.#answer];
    for (const callback of callbacks) {
      const run = (state: Pointer): number => callback(new LuaStack(lua, state, this.#length), state);
      lua.lua_pushcclosure(this.#state, lua.addCallback(run), 0);
    }
    if (problem !== 0 || lua.lua_pcall(this.#state, callbacks.length, 2, 0) !== 0) throw new Error(this.#problem());
  }

  /** Pushes the script's source and SHA-1, and then KEYS and ARGV unless it is only to be compiled. */
  readonly #fetch = (stack: LuaStack): number => {
    const { script, call } = this.#request ?? {};
    if (script === undefined) return 0;
    stack.push(script.source);
    stack.push(Buffer.from(script.sha));
    if (call === undefined) return 2;
    stack.push(call.key === undefined ? [] : [call.key]);
    stack.push(call.arguments);
    return 4;
  };

  readonly #command = (stack: LuaStack, state: Pointer): number => {
    const given = Array.from({ length: this.#lua.lua_gettop(state) }, (_, index) => stack.bytesAt(index + 1));
    const call = this.#request?.call;
    stack.push(call === undefined ? null : toScript(redisCall(given, call, this.#view)));
    return 1;
  };

  readonly #hash = (stack: LuaStack): number => {
    stack.push(Buffer.from(createHash('sha1').update(stack.bytesAt(1)).digest('hex')));
    return 1;
  };

  readonly #log = (stack: LuaStack, state: Pointer): number => {
    const level = this.#lua.lua_tonumber(state, 1);
    const message = Buffer.from(stack.bytesAt(2).subarray(0, LOG_BYTES_MAX)).toString();
    if (this.#logs.length < LOG_LINES_MAX) this.#logs.push({ level, message });
    return 0;
  };

  readonly #answer = (stack: LuaStack): number => {
    this.#reply = stack.top();
    return 0;
  };
}

interface MemoryPart {
  readonly start: number;
  readonly bytes: Uint8Array;
}

/** A snapshot of the memory in use, without the C stack and the zeroed pages at the end. */
function memoryParts(lua: LuaProgram): MemoryPart[] {
  const memory = new Uint8Array(lua.memory.buffer);
  const above = lua.emscripten_stack_get_base();
  const zeros = new Uint8Array(PAGE_BYTES);
  let end = memory.length;
  while (Buffer.compare(memory.subarray(end - PAGE_BYTES, end), zeros) === 0) end -= PAGE_BYTES;
  return [
    { start: 0, bytes: memory.slice(0, lua.emscripten_stack_get_end()) },
    { start: above, bytes: memory.slice(above, end) },
  ];
}
