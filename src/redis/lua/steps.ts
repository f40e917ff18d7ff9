/**
 * The work of a script is counted in steps, so that the same script is stopped at the same point on every machine. Lua
 * counts its own (src/platform/wasm-meter.ts). A step takes about 5 ns.
 */

/** What one script may take in the main thread, its compilation included. */
export const STEPS_AT_ONCE = 400_000;
export const STEPS_UNLIMITED: number = Number.MAX_SAFE_INTEGER;

/** The steps for what JavaScript does on behalf of a script. `bench/micro/script-stalls.ts` shows whether they suffice. */
export const STEPS = {
  /** A call between Lua and JavaScript. */
  crossing: 15,
  /** Copying is faster than that, but not into memory that was never used. */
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
  /** Such an error takes long for each call that it ends, and almost any step since the `pcall` may have begun one. */
  unwoundStep: 25,
  replyItem: 40,
  typedReply: 1000,
  hash: 500,
  hashedByte: (1 / 2) as number,
  logLine: 10_000,
} as const;
