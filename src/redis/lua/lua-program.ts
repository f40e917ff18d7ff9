import type { Meter } from '../../ports/lua.js';
import { FUEL_COSTS, FUEL_UNLIMITED } from './fuel.js';

/** An address in Lua's WebAssembly memory. */
export type Pointer = number;

/** A function that Lua can call. It takes its arguments from the stack of `state` and returns its number of results. */
export type LuaCallback = (state: Pointer) => number;

/** Types of values (lua.h). */
export const LuaType = { none: -1, nil: 0, boolean: 1, lightUserdata: 2, number: 3, string: 4, table: 5 } as const;
/** The stack index that stands for the table of global variables (lua.h). */
export const GLOBALS = -10002;
/** The stack index of the first upvalue of a C function (lua.h). */
export const FIRST_UPVALUE_INDEX: number = GLOBALS - 1;

/** The C interface of Lua 5.1 (lua.h, lauxlib.h), as far as it is used here. */
export interface LuaProgram extends Meter {
  /** Lua's memory, as bytes, words of 32 bits, and doubles. They are replaced when it grows. */
  readonly bytes: Buffer;
  readonly words: Int32Array;
  readonly doubles: Float64Array;
  /** Set by whatever changes something that a later script could see, such as a setting of `cjson`. */
  isSpoilt: boolean;
  /** Registers a JavaScript callback as a C function, and returns its pointer for `lua_pushcclosure`. */
  addCallback(callback: LuaCallback): Pointer;
  /** The function behind a pointer from `lua_tocfunction`. */
  callbackAt(pointer: Pointer): LuaCallback;
  /** The lowest address of the C stack, which grows downwards to it. */
  emscripten_stack_get_end(): Pointer;
  emscripten_stack_get_base(): Pointer;
  /** The end of the constant data in WebAssembly memory. Lua never writes below this address. */
  readonly constantsEnd: Pointer;
  /** The end of the memory that `malloc` manages. */
  heapEnd(): Pointer;
  stackSave(): Pointer;
  stackRestore(stack: Pointer): void;

  malloc(bytes: number): Pointer;
  free(pointer: Pointer): void;

  luaL_newstate(): Pointer;
  luaopen_base(state: Pointer): number;
  luaopen_string(state: Pointer): number;
  luaopen_table(state: Pointer): number;
  luaopen_math(state: Pointer): number;
  luaL_loadbuffer(state: Pointer, source: Pointer, bytes: number, name: Pointer): number;
  lua_pcall(state: Pointer, args: number, results: number, handler: number): number;
  lua_call(state: Pointer, args: number, results: number): void;
  lua_gc(state: Pointer, action: number, data: number): number;
  lua_error(state: Pointer): never;
  luaL_checkstack(state: Pointer, slots: number, message: Pointer): void;
  luaL_where(state: Pointer, level: number): void;
  luaL_argerror(state: Pointer, index: number, message: Pointer): never;
  luaL_checknumber(state: Pointer, index: number): number;
  luaL_checklstring(state: Pointer, index: number, bytes: Pointer): Pointer;
  lua_checkstack(state: Pointer, slots: number): number;
  lua_concat(state: Pointer, values: number): void;
  lua_settop(state: Pointer, index: number): void;
  lua_insert(state: Pointer, index: number): void;
  lua_remove(state: Pointer, index: number): void;
  lua_replace(state: Pointer, index: number): void;
  lua_isnumber(state: Pointer, index: number): number;
  lua_typename(state: Pointer, type: number): Pointer;
  lua_toboolean(state: Pointer, index: number): number;
  lua_tonumber(state: Pointer, index: number): number;
  lua_tolstring(state: Pointer, index: number, bytes: Pointer): Pointer;
  lua_tocfunction(state: Pointer, index: number): Pointer;
  lua_touserdata(state: Pointer, index: number): Pointer;
  lua_topointer(state: Pointer, index: number): Pointer;
  lua_setfenv(state: Pointer, index: number): number;
  lua_objlen(state: Pointer, index: number): number;
  lua_pushnil(state: Pointer): void;
  lua_pushvalue(state: Pointer, index: number): void;
  lua_pushboolean(state: Pointer, value: number): void;
  lua_pushlstring(state: Pointer, text: Pointer, bytes: number): void;
  lua_pushlightuserdata(state: Pointer, value: Pointer): void;
  lua_pushcclosure(state: Pointer, callback: Pointer, values: number): void;
  lua_newuserdata(state: Pointer, bytes: number): Pointer;
  lua_createtable(state: Pointer, items: number, fields: number): void;
  lua_next(state: Pointer, table: number): number;
  lua_rawget(state: Pointer, table: number): void;
  lua_rawgeti(state: Pointer, table: number, index: number): void;
  lua_setfield(state: Pointer, table: number, name: Pointer): void;
  lua_rawset(state: Pointer, table: number): void;
  lua_rawseti(state: Pointer, table: number, index: number): void;
}

/** Exports of the WebAssembly module that are not part of Lua's interface. */
interface EmscriptenExports extends LuaProgram {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  readonly __indirect_function_table: {
    readonly length: number;
    get(index: number): (...args: number[]) => number;
    set(index: number, value: unknown): void;
    grow(by: number): number;
  };
  __wasm_call_ctors(): void;
  emscripten_stack_init(): void;
  setThrew(threw: number, value: number): void;
}

type Imports = Record<string, Record<string, (...args: number[]) => unknown>>;

/** The types of Node.js do not declare `WebAssembly`. */
interface WebAssemblyApi {
  readonly Module: (new (
    bytes: Uint8Array,
  ) => object) & {
    imports(module: object): readonly { readonly module: string; readonly name: string }[];
  };
  readonly Instance: new (module: object, imports: Imports) => { readonly exports: unknown };
}

const PAGE_BYTES: number = 64 * 1024;
/**
 * Upper bound for the size of Lua's initialized C globals. They lie between the constants and `sbrk`'s heap pointer, so
 * this locates the end of the constants.
 */
const INITIALIZED_BYTES_MAX = 1024;
const LONG_JUMP: unique symbol = Symbol('longjmp');

/**
 * A minimal WebAssembly module that re-exports one imported function (i32) -> i32. It wraps JavaScript callbacks, since
 * the function table accepts only WebAssembly functions.
 */
const CALLBACK_WRAPPER_MODULE: readonly number[] = [
  ...[0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
  ...[1, 6, 1, 0x60, 1, 0x7f, 1, 0x7f],
  ...[2, 7, 1, 1, 0x65, 1, 0x66, 0, 0],
  ...[7, 5, 1, 1, 0x66, 0, 0],
];

function webAssembly(): WebAssemblyApi {
  return (globalThis as unknown as { readonly WebAssembly: WebAssemblyApi }).WebAssembly;
}

/** Compiles Lua's WebAssembly binary, for `startLua`. */
export function compileLua(bytes: Uint8Array): object {
  return new (webAssembly().Module)(bytes);
}

/**
 * Instantiates Lua. WebAssembly can reach only its own memory and the functions imported here. None of them gives
 * access to files, clocks, processes or the network, so a script cannot either. `mayGrowTo` decides about more memory.
 */
export function startLua(module: object, mayGrowTo: (bytes: number) => boolean): LuaProgram {
  const { Module, Instance } = webAssembly();
  const imports: Imports = {};
  for (const { module: group, name } of Module.imports(module)) {
    imports[group] ??= {};
    imports[group][name] = () => {
      throw new Error(`Lua asked for ${name}, which it is not given`);
    };
  }
  /** Caches the function table, since reading it takes longer than most calls. */
  const functions: ((...args: number[]) => number)[] = [];
  let nesting = 0;
  /**
   * Fuel already charged for failed `pcall`s, so that an error in an enclosing one does not charge them
   * again.
   */
  let unwound = 0;
  Object.assign(imports.env, {
    // Lua raises errors with longjmp. The first function emulates it by throwing, and the second catches.
    _emscripten_throw_longjmp: () => {
      throw LONG_JUMP;
    },
    invoke_vii: (index: number, first: number, second: number) => {
      lua.spend(FUEL_COSTS.crossing);
      const stack = lua.stackSave();
      // An error in the outermost call ends the script, so it need not be charged.
      const before = nesting++ === 0 ? undefined : lua.fuelLeft() + unwound;
      if (before === undefined) unwound = 0;
      try {
        functions[index] ??= table.get(index);
        functions[index](first, second);
      } catch (error) {
        // Any other exception bypasses `pcall` and coroutines, and ends the script.
        if (error !== LONG_JUMP) throw error;
        lua.stackRestore(stack);
        lua.setThrew(1, 0);
        if (before === undefined) return;
        const fuel = before - (lua.fuelLeft() + unwound);
        const cost = FUEL_COSTS.error + fuel * FUEL_COSTS.unwoundFuel;
        unwound += fuel + cost;
        lua.spend(cost);
      } finally {
        nesting--;
      }
    },
    emscripten_memcpy_js: (to: Pointer, from: Pointer, bytes: number) => {
      lua.spend(FUEL_COSTS.crossing + (bytes >>> 0) * FUEL_COSTS.copiedByte);
      lua.bytes.copyWithin(to, from, from + bytes);
    },
    emscripten_resize_heap: (bytes: number) => {
      // WebAssembly passes the size as a signed number.
      const wanted = bytes >>> 0;
      if (!mayGrowTo(wanted)) return 0;
      lua.memory.grow(Math.ceil((wanted - lua.bytes.length) / PAGE_BYTES));
      Object.assign(lua, views());
      return 1;
    },
  });
  // There are no environment variables.
  imports.wasi_snapshot_preview1.environ_sizes_get = (count, bytes) => {
    lua.bytes.fill(0, count, count + 4).fill(0, bytes, bytes + 4);
    return 0;
  };
  imports.wasi_snapshot_preview1.environ_get = () => 0;

  const exported = new Instance(module, imports).exports as EmscriptenExports;
  exported.allow(FUEL_UNLIMITED);
  const table = exported.__indirect_function_table;
  const views = (): Pick<LuaProgram, 'bytes' | 'words' | 'doubles'> => {
    const { buffer } = exported.memory;
    return { bytes: Buffer.from(buffer), words: new Int32Array(buffer), doubles: new Float64Array(buffer) };
  };
  // The function table accepts only WebAssembly functions.
  const forwarding = new Module(Uint8Array.from(CALLBACK_WRAPPER_MODULE));
  const addCallback = (callback: LuaCallback): Pointer => {
    const index = table.grow(1);
    table.set(index, (new Instance(forwarding, { e: { f: callback } }).exports as { readonly f: unknown }).f);
    return index;
  };
  const heapEndWord = findHeapEnd(exported);
  const own = {
    ...views(),
    isSpoilt: false,
    addCallback,
    callbackAt: (pointer: Pointer) => table.get(pointer),
    constantsEnd: 4 * heapEndWord - INITIALIZED_BYTES_MAX,
    heapEnd: () => lua.words[heapEndWord],
  };
  // V8 puts an object with this many properties into slow dictionary mode, unless it is a prototype.
  const lua: EmscriptenExports = Object.setPrototypeOf(own, { ...exported });
  lua.__wasm_call_ctors();
  return lua;
}

/**
 * Finds the index of the 32-bit word in which C's `sbrk` keeps the end of the heap. It is not exported, but before any
 * code has run it is the only word that points to the start of the heap, just above the C stack.
 */
function findHeapEnd(lua: EmscriptenExports): number {
  lua.emscripten_stack_init();
  const statics = new Uint32Array(lua.memory.buffer, 0, lua.emscripten_stack_get_end() / 4);
  const heapStart = lua.emscripten_stack_get_base();
  const word = statics.indexOf(heapStart);
  if (word === -1 || word !== statics.lastIndexOf(heapStart)) throw new Error("the end of Lua's heap cannot be found");
  return word;
}
