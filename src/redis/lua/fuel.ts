/**
 * The work of a script is counted in fuel, so that the same script is stopped at the same point on every machine. Lua
 * counts its own (src/platform/wasm-meter.ts). A unit takes about 5 ns.
 */

export const FUEL_PER_SECOND = 200_000_000;
export const FUEL_UNLIMITED: number = Number.MAX_SAFE_INTEGER;

/**
 * The fuel (about 5 ns each) charged to a Lua script for work that JavaScript does on its behalf.
 */
export const FUEL_COSTS = {
  /** Fuel charged for each call between Lua and JavaScript. */
  crossing: 15,
  /** Fuel charged per copied byte. Assumes the slow case, a copy into untouched memory. */
  copiedByte: (1 / 8) as number,
  /** Fuel charged per byte when Lua's memory is restored from a snapshot. */
  restoredByte: (1 / 64) as number,
  /**
   * Fuel charged per byte of a Lua string that JavaScript decodes and may search with a regular expression.
   */
  textByte: 4,
  /** Fuel charged for a 64-bit integer computation with `bigint`. */
  wideInteger: 300,
  otherBase: 3000,
  command: 200,
  commandWord: 60,
  failedCommand: 2500,
  /** Fuel charged for each Lua error that the script catches. */
  error: 500,
  /**
   * When a script catches an error, each unit of fuel since its `pcall` began is charged this much extra, since it
   * may have been a call, and unwinding calls is slow.
   */
  unwoundFuel: 25,
  replyItem: 40,
  typedReply: 1000,
  hash: 500,
  hashedByte: (1 / 2) as number,
  logLine: 10_000,
  /** Fuel charged for each argument of a function of `bit`. */
  bitOperand: 5,
  /** Fuel charged for each call that encodes or decodes with `cjson` or `cmsgpack`. */
  codecCall: 50,
  /** Fuel charged each time that `cjson` or `cmsgpack` visits a key or a value. */
  codecValue: 15,
  /** Fuel charged per byte of JSON text that is parsed, or of a string that is escaped. */
  jsonByte: 1,
  /** Fuel charged for each escape sequence that `cjson` reads or writes. */
  jsonEscape: 6,
  /** Fuel charged to convert between a number and its shortest decimal text. */
  decimal: 60,
  /** Fuel charged to round a number to fewer decimal digits than it has. */
  roundedDecimal: 600,
  /** Fuel charged for `cjson.new`. */
  newLibrary: 300,
} as const;
