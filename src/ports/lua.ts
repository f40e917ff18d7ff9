import type { Thread, ThreadEvents } from './thread.js';

/** The Lua interpreter, and a thread to run it in. Both are loaded on demand. */
export interface LuaPort<Request, Reply, Query, Answer> {
  /** Lua 5.1 as a WebAssembly module that exports a `Meter`. */
  read(): Uint8Array;
  startThread(events: LuaThreadEvents<Reply, Query, Answer>): Thread<Request>;
}

export interface LuaThreadEvents<Reply, Query, Answer> extends ThreadEvents<Reply> {
  /** Answers a query that the thread makes during a request, and blocks on. If this throws, the thread fails. */
  readonly onQuery: (query: Query) => Answer;
}

/** Counts the steps of a WebAssembly module, which traps as soon as it has taken more than it was allowed. */
export interface Meter {
  /** Sets the number of steps that are left. At first it is 0. */
  allow(steps: number): void;
  /** Charges steps for work that was done outside the module. Fractions are dropped. */
  spend(steps: number): void;
  /** Negative after the trap. */
  stepsLeft(): number;
}
