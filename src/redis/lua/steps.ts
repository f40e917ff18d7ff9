/**
 * The work of a script is counted in steps, so that the same script is stopped at the same point on every machine. Lua
 * counts its own (src/platform/wasm-meter.ts). A step takes about 5 ns.
 */

/** The step budget of one script in the main thread, including its compilation. */
export const MAIN_THREAD_STEPS_MAX = 400_000;
export const STEPS_UNLIMITED: number = Number.MAX_SAFE_INTEGER;

/** The cost in steps of JavaScript's work for a script. `bench/micro/script-stalls.ts` shows whether it suffices. */
export const STEP_COSTS = {
  /** A call between Lua and JavaScript. */
  crossing: 15,
  /** Priced for a copy into untouched memory, which is the slow case. */
  copiedByte: (1 / 8) as number,
  /** Restoring a snapshot. */
  restoredByte: (1 / 64) as number,
  /** Decoding, and searching with regular expressions. */
  textByte: 4,
  /** Computing with `bigint`. */
  wideInteger: 300,
  otherBase: 3000,
  command: 200,
  commandWord: 60,
  failedCommand: 2500,
  /** An error that the script catches. */
  error: 500,
  /** Per step since the `pcall` that catches an error: unwinding a call is slow, and almost any step may begin one. */
  unwoundStep: 25,
  replyItem: 40,
  typedReply: 1000,
  hash: 500,
  hashedByte: (1 / 2) as number,
  logLine: 10_000,
} as const;
