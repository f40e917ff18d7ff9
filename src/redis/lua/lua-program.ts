/** An address in Lua's WebAssembly memory. */
export type Pointer = number;

/** A function that Lua can call. It takes its arguments from the stack of `state` and returns its number of results. */
export type LuaCallback = (state: Pointer) => number;

/** Types of values (lua.h). */
export const LuaType = { nil: 0, boolean: 1, number: 3, string: 4, table: 5 } as const;
/** The stack index that stands for the table of global variables (lua.h). */
export const GLOBALS = -10002;

/** The C interface of Lua 5.1 (lua.h, lauxlib.h), as far as it is used here. */
export interface LuaProgram {
  readonly memory: { readonly buffer: ArrayBuffer; grow(pages: number): number };
  /** Makes a function for Lua; it can be pushed by `lua_pushcclosure`. */
  addCallback(callback: LuaCallback): Pointer;
  /** The function behind a pointer from `lua_tocfunction`. */
  callbackAt(pointer: Pointer): LuaCallback;
  /** The lower and upper end of the C stack, whose content does not matter between two calls. */
  emscripten_stack_get_end(): Pointer;
  emscripten_stack_get_base(): Pointer;
  stackSave(): Pointer;
  stackRestore(stack: Pointer): void;

  luaL_newstate(): Pointer;
  luaopen_base(state: Pointer): number;
  luaopen_string(state: Pointer): number;
  luaopen_table(state: Pointer): number;
  luaopen_math(state: Pointer): number;
  luaL_loadbuffer(state: Pointer, source: Pointer, bytes: number, name: Pointer): number;
  lua_pcall(state: Pointer, given: number, results: number, handler: number): number;
  lua_error(state: Pointer): never;
  luaL_checkstack(state: Pointer, slots: number, message: Pointer): void;
  lua_gettop(state: Pointer): number;
  lua_settop(state: Pointer, index: number): void;
  lua_remove(state: Pointer, index: number): void;
  lua_replace(state: Pointer, index: number): void;
  lua_isnumber(state: Pointer, index: number): number;
  lua_type(state: Pointer, index: number): number;
  lua_toboolean(state: Pointer, index: number): number;
  lua_tonumber(state: Pointer, index: number): number;
  lua_tolstring(state: Pointer, index: number, bytes: Pointer): Pointer;
  lua_tocfunction(state: Pointer, index: number): Pointer;
  lua_pushnil(state: Pointer): void;
  lua_pushvalue(state: Pointer, index: number): void;
  lua_pushboolean(state: Pointer, value: number): void;
  lua_pushnumber(state: Pointer, value: number): void;
  lua_pushlstring(state: Pointer, text: Pointer, bytes: number): void;
  lua_pushcclosure(state: Pointer, callback: Pointer, values: number): void;
  lua_newuserdata(state: Pointer, bytes: number): Pointer;
  lua_createtable(state: Pointer, items: number, fields: number): void;
  lua_next(state: Pointer, table: number): number;
  lua_rawget(state: Pointer, table: number): void;
  lua_rawgeti(state: Pointer, table: number, index: number): void;
  lua_rawset(state: Pointer, table: number): void;
  lua_rawseti(state: Pointer, table: number, index: number): void;
}

/** Exports of the WebAssembly module that are not part of Lua's interface. */
interface Internals extends LuaProgram {
  readonly __indirect_function_table: {
    readonly length: number;
    get(index: number): (...given: number[]) => number;
    set(index: number, value: unknown): void;
    grow(by: number): number;
  };
  __wasm_call_ctors(): void;
  setThrew(threw: number, value: number): void;
}

type Imports = Record<string, Record<string, (...given: number[]) => unknown>>;

/** The types of Node.js do not declare `WebAssembly`. */
interface WebAssemblyNames {
  readonly Module: (new (
    bytes: Uint8Array,
  ) => object) & {
    imports(module: object): readonly { readonly module: string; readonly name: string }[];
  };
  readonly Instance: new (module: object, imports: Imports) => { readonly exports: unknown };
}
const { Module, Instance } = (globalThis as unknown as { readonly WebAssembly: WebAssemblyNames }).WebAssembly;

/** The size of a WebAssembly memory page. */
export const PAGE_BYTES: number = 64 * 1024;
/** Memory limit of a script: enough to read the longest possible value, and little more. */
const MEMORY_BYTES_MAX: number = 160 * 1024 * 1024;

/** Compiles Lua's WebAssembly binary, for `startLua`. */
export function compileLua(bytes: Uint8Array): object {
  return new Module(bytes);
}

/**
 * Instantiates Lua. WebAssembly can reach only its own memory and the functions imported here. None of them gives
 * access to files, clocks, processes or the network, so a script cannot either.
 */
export function startLua(module: object): LuaProgram {
  const imports: Imports = {};
  for (const { module: group, name } of Module.imports(module)) {
    imports[group] ??= {};
    imports[group][name] = () => {
      throw new Error(`Lua asked for ${name}, which it is not given`);
    };
  }
  let program: Internals;
  const memory = (): Uint8Array => new Uint8Array(program.memory.buffer);
  Object.assign(imports.env, {
    // Lua raises errors with longjmp. The first function emulates it by throwing, and the second catches.
    _emscripten_throw_longjmp: () => {
      throw LONG_JUMP;
    },
    invoke_vii: (index: number, first: number, second: number) => {
      const stack = program.stackSave();
      try {
        program.__indirect_function_table.get(index)(first, second);
      } catch (error) {
        if (error !== LONG_JUMP) throw error;
        program.stackRestore(stack);
        program.setThrew(1, 0);
      }
    },
    emscripten_memcpy_js: (to: Pointer, from: Pointer, bytes: number) => memory().copyWithin(to, from, from + bytes),
    emscripten_resize_heap: (bytes: number) => {
      // It comes as a signed number.
      const wanted = bytes >>> 0;
      if (wanted > MEMORY_BYTES_MAX) return 0;
      program.memory.grow(Math.ceil((wanted - program.memory.buffer.byteLength) / PAGE_BYTES));
      return 1;
    },
  });
  // There are no environment variables.
  imports.wasi_snapshot_preview1.environ_sizes_get = (count, bytes) => {
    memory()
      .fill(0, count, count + 4)
      .fill(0, bytes, bytes + 4);
    return 0;
  };
  imports.wasi_snapshot_preview1.environ_get = () => 0;
  program = new Instance(module, imports).exports as Internals;
  program.__wasm_call_ctors();
  const table = program.__indirect_function_table;
  const addCallback = (callback: LuaCallback): Pointer => {
    const index = table.grow(1);
    table.set(index, asCompiled(callback));
    return index;
  };
  return { ...program, addCallback, callbackAt: (pointer) => table.get(pointer) };
}

const LONG_JUMP: unique symbol = Symbol('longjmp');

/** A minimal WebAssembly module that imports one function (i32) -> i32 and exports it again. */
const FORWARDING: Uint8Array = Uint8Array.from([
  ...[0, 0x61, 0x73, 0x6d, 1, 0, 0, 0],
  ...[1, 6, 1, 0x60, 1, 0x7f, 1, 0x7f],
  ...[2, 7, 1, 1, 0x65, 1, 0x66, 0, 0],
  ...[7, 5, 1, 1, 0x66, 0, 0],
]);

/** Wraps a JavaScript function, since the function table accepts only WebAssembly functions. */
function asCompiled(callback: LuaCallback): unknown {
  const { exports } = new Instance(new Module(FORWARDING), { e: { f: callback } });
  return (exports as { readonly f: unknown }).f;
}
