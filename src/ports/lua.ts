import type { Thread, ThreadEvents } from './thread.js';

/** The Lua interpreter, and a thread to run it in. Both are loaded on demand. */
export interface LuaPort<Request, Reply, Query, Answer> {
  /** Returns the Lua 5.1 interpreter as a WebAssembly binary that counts its fuel (see `Meter`). */
  read(): Uint8Array;
  startThread(events: LuaThreadEvents<Reply, Query, Answer>): Thread<Request>;
}

export interface LuaThreadEvents<Reply, Query, Answer> extends ThreadEvents<Reply> {
  /** Answers a query on which the thread is blocked. If this throws, the thread fails. */
  readonly onQuery: (query: Query) => Answer;
}

/**
 * An execution budget for a WebAssembly module. Each function call or loop iteration is one step, and the module traps
 * when the budget is exceeded.
 */
export interface Meter {
  /** Sets the remaining budget of fuel. Initially it is 0. */
  allow(fuel: number): void;
  /** Deducts fuel from the execution budget, for work done outside the WebAssembly module. Fractions are dropped. */
  spend(fuel: number): void;
  /** The remaining budget of fuel; negative once the module has exceeded it and trapped. */
  fuelLeft(): number;
}

/** Lua refuses to assign to a table that has this bit at this offset, among the marks of the garbage collector. */
export const READ_ONLY_TABLE = { offset: 5, bit: 0x80, error: 'Attempt to modify a readonly table' } as const;
