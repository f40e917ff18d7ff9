import { FUEL_COSTS, FUEL_UNLIMITED } from './fuel.js';
import type { LuaProgram, Pointer } from './lua-program.js';
import type { Snapshot } from './script.js';

/**
 * Saves and restores Lua's state. Its memory has four parts: constants, variables, the C stack, and the heap. The stack
 * is empty between two calls, so a snapshot holds the variables and the used part of the heap.
 */
export class LuaSnapshots {
  readonly #lua: LuaProgram;
  readonly #constants: Uint8Array;
  readonly #variablesEnd: Pointer;
  readonly #heapStart: Pointer;
  readonly #stack: Pointer;

  constructor(lua: LuaProgram) {
    this.#lua = lua;
    this.#constants = new Uint8Array(lua.bytes.subarray(0, lua.constantsEnd));
    this.#variablesEnd = lua.emscripten_stack_get_end();
    this.#heapStart = lua.emscripten_stack_get_base();
    this.#stack = lua.stackSave();
  }

  get heapBytes(): number {
    return this.#lua.heapEnd() - this.#heapStart;
  }

  takeSnapshot(): Snapshot {
    const { bytes, constantsEnd, spend } = this.#lua;
    spend((this.#variablesEnd - constantsEnd + this.heapBytes) * FUEL_COSTS.copiedByte);
    return {
      variables: new Uint8Array(bytes.subarray(constantsEnd, this.#variablesEnd)),
      heap: new Uint8Array(bytes.subarray(this.#heapStart, this.#heapStart + this.heapBytes)),
    };
  }

  /** Restores Lua's memory from a snapshot, which may come from another instance that was set up identically. */
  restore({ variables, heap }: Snapshot): void {
    const lua = this.#lua;
    lua.spend((variables.length + heap.length) * FUEL_COSTS.restoredByte);
    lua.bytes.set(variables, lua.constantsEnd);
    lua.bytes.set(heap, this.#heapStart);
  }

  /**
   * Makes Lua usable after a WebAssembly trap: resets the C stack, and restores constants that its overflow overwrote.
   */
  repairAfterTrap(): void {
    // Resetting the stack takes fuel too, and would trap again if the script has used up its fuel.
    this.#lua.allow(FUEL_UNLIMITED);
    this.#lua.bytes.set(this.#constants);
    this.#lua.stackRestore(this.#stack);
  }
}
