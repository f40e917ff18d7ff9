/**
 * The work of a script is counted in steps, so that the same script is stopped at the same point on every machine. Lua
 * counts its own (src/platform/wasm-meter.ts). A step takes about 5 ns.
 */

export const STEPS_PER_SECOND = 200_000_000;
export const STEPS_UNLIMITED: number = Number.MAX_SAFE_INTEGER;

/**
 * The execution steps (about 5 ns each) charged to a Lua script for work that JavaScript does on its behalf.
 * `bench/micro/script-stalls.ts` checks that they are high enough.
 */
export const STEP_COSTS = {
  /** Execution steps charged for each call between Lua and JavaScript. */
  crossing: 15,
  /** Execution steps charged per copied byte. Assumes the slow case, a copy into untouched memory. */
  copiedByte: (1 / 8) as number,
  /** Execution steps charged per byte when Lua's memory is restored from a snapshot. */
  restoredByte: (1 / 64) as number,
  /**
   * Execution steps charged per byte of a Lua string that JavaScript decodes and may search with a regular expression.
   */
  textByte: 4,
  /** Execution steps charged for a 64-bit integer computation with `bigint`. */
  wideInteger: 300,
  otherBase: 3000,
  command: 200,
  commandWord: 60,
  failedCommand: 2500,
  /** Execution steps charged for each Lua error that the script catches. */
  error: 500,
  /**
   * When a script catches an error, each execution step since its `pcall` began is charged this much extra, since it
   * may have been a call, and unwinding calls is slow.
   */
  unwoundStep: 25,
  replyItem: 40,
  typedReply: 1000,
  hash: 500,
  hashedByte: (1 / 2) as number,
  logLine: 10_000,
  /** Execution steps charged for each argument of a function of `bit`. */
  bitOperand: 5,
  /** Execution steps charged for each call that encodes or decodes with `cjson` or `cmsgpack`. */
  codecCall: 50,
  /** Execution steps charged each time that `cjson` or `cmsgpack` visits a key or a value. */
  codecValue: 15,
  /** Execution steps charged per byte of JSON text that is parsed, or of a string that is escaped. */
  jsonByte: 1,
  /** Execution steps charged for each escape sequence that `cjson` reads or writes. */
  jsonEscape: 6,
  /** Execution steps charged to convert between a number and its shortest decimal text. */
  decimal: 60,
  /** Execution steps charged to round a number to fewer decimal digits than it has. */
  roundedDecimal: 600,
  /** Execution steps charged for `cjson.new`. */
  newLibrary: 300,
} as const;
