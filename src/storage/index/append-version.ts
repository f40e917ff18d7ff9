/** A function that appends a version of a key to the log and returns its LSN, as `Store.append` does. */
export type AppendVersion = (
  kind: number,
  counter: number,
  node: number,
  hash: number,
  bytes: Uint8Array,
  keyStart: number,
  keyLength: number,
  valueBytes: Uint8Array,
  valueStart: number,
  valueLength: number,
  expiresAtMs: number,
) => number;
