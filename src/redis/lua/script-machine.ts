import { createHash } from 'node:crypto';
import { KeyView } from '../commands/key-view.js';
import { RedisError } from '../commands/reply.js';
import type { ScriptCall } from '../commands/scripts.js';
import { type LuaProgram, PAGE_BYTES, type Pointer, startLua } from './lua-program.js';
import { LENGTH_BYTES, LuaStack } from './lua-stack.js';
import { PRELUDE } from './prelude.js';
import { Rand48 } from './rand48.js';
import { redisCall } from './redis-call.js';
import { ReplyReader } from './reply-reader.js';
import { type ScriptLog, type ScriptRequest, type ScriptResult, type ScriptValue, toScript } from './script.js';
import { splitShebang } from './shebang.js';
import { openLibraries } from './standard-library.js';

/** LUA_ERRRUN (lua.h): a runtime error, which has passed through the error handler. */
const ERROR_RUN = 2;
const WRITES_IN_READ_ONLY = 'ERR Can not execute a script with write flag using *_ro command.';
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
  readonly #random: Rand48 = new Rand48();
  #code: Uint8Array = new Uint8Array(0);
  #sha = '';
  /** Undefined if the script is only to be compiled. */
  #call: ScriptCall | undefined;
  #isValid = false;
  #view: KeyView = new KeyView(undefined);
  #reply: ScriptValue = null;
  #logs: ScriptLog[] = [];

  /** `module` comes from `compileLua`. */
  constructor(module: object) {
    const lua = startLua(module);
    const state = lua.luaL_newstate();
    this.#lua = lua;
    this.#state = state;
    this.#length = lua.lua_newuserdata(state, LENGTH_BYTES + 1);
    new Uint8Array(lua.memory.buffer).fill(0, this.#length, this.#length + LENGTH_BYTES + 1);
    openLibraries(lua, this.#mainStack(), this.#random);
    lua.lua_settop(state, 1);
    this.#openPrelude();
    this.#stack = lua.stackSave();
    this.#start = memoryParts(lua);
  }

  /** The size of Lua's memory, which scripts can grow and which never shrinks. */
  get memoryBytes(): number {
    return this.#lua.memory.buffer.byteLength;
  }

  run({ script, call, content, seed }: ScriptRequest): ScriptResult {
    const parts = splitShebang(script.source);
    if (parts instanceof RedisError)
      return { reply: { err: parts.message }, next: undefined, logs: [], isValid: false };
    const isRefused = parts.writes === true && call?.isReadOnly === true;
    this.#code = parts.code;
    this.#sha = script.sha;
    this.#call =
      call === undefined || isRefused ? undefined : { ...call, isReadOnly: call.isReadOnly || parts.writes === false };
    this.#view = new KeyView(content);
    this.#random.start(seed);
    const reply = this.#runLua();
    const isValid = this.#isValid;
    return {
      reply: isRefused && isValid ? { err: WRITES_IN_READ_ONLY } : reply,
      next: this.#view.next,
      logs: this.#logs,
      isValid,
    };
  }

  #runLua(): ScriptValue {
    const lua = this.#lua;
    const memory = new Uint8Array(lua.memory.buffer);
    for (const { start, bytes } of this.#start) memory.set(bytes, start);
    lua.stackRestore(this.#stack);
    this.#isValid = false;
    this.#reply = null;
    this.#logs = [];
    // The prelude has left its error handler at stack index 2, and the function that runs a script on top.
    const status = lua.lua_pcall(this.#state, 0, 0, 2);
    // Other errors, such as lack of memory, bypass the handler and so lack the prefix.
    return status === 0 ? this.#reply : { err: `${status === ERROR_RUN ? '' : 'ERR '}${this.#problem()}` };
  }

  #mainStack(): LuaStack {
    return new LuaStack(this.#lua, this.#state, this.#length);
  }

  #problem(): string {
    return this.#mainStack().textAt(-1, 'utf8');
  }

  #openPrelude(): void {
    const lua = this.#lua;
    const source = Buffer.from(`${PRELUDE}\0`);
    const at = lua.lua_newuserdata(this.#state, source.length);
    new Uint8Array(lua.memory.buffer).set(source, at);
    const problem = lua.luaL_loadbuffer(this.#state, at, source.length - 1, at);
    lua.lua_remove(this.#state, -2);
    const callbacks = [this.#fetch, this.#compiled, this.#command, this.#hash, this.#log, this.#answer];
    for (const callback of callbacks) this.#mainStack().pushFunction(callback);
    if (problem !== 0 || lua.lua_pcall(this.#state, callbacks.length, 2, 0) !== 0) throw new Error(this.#problem());
  }

  /** Pushes the script's code and SHA-1. */
  readonly #fetch = (stack: LuaStack): number => {
    stack.push(this.#code);
    stack.push(this.#sha);
    return 2;
  };

  /** Notes that the script has compiled. Pushes KEYS and ARGV if it is to run. */
  readonly #compiled = (stack: LuaStack): number => {
    const call = this.#call;
    this.#isValid = true;
    if (call === undefined) return 0;
    stack.push(call.key === undefined ? [] : [call.key]);
    stack.push(call.arguments);
    return 2;
  };

  /** Takes the version of RESP, and the words of a command. */
  readonly #command = (stack: LuaStack): number => {
    const given = Array.from({ length: stack.size - 1 }, (_, index) => stack.bytesAt(index + 2));
    const call = this.#call;
    stack.push(call === undefined ? null : toScript(redisCall(given, call, this.#view), stack.numberAt(1)));
    return 1;
  };

  readonly #hash = (stack: LuaStack): number => {
    stack.push(createHash('sha1').update(stack.bytesAt(1)).digest('hex'));
    return 1;
  };

  readonly #log = (stack: LuaStack): number => {
    const message = Buffer.from(stack.bytesAt(2).subarray(0, LOG_BYTES_MAX)).toString();
    if (this.#logs.length < LOG_LINES_MAX) this.#logs.push({ level: stack.numberAt(1), message });
    return 0;
  };

  /** Takes the version of RESP, and what the script has returned. */
  readonly #answer = (stack: LuaStack): number => {
    this.#reply = new ReplyReader(stack, stack.numberAt(1)).pop();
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
