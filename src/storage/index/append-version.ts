/** The signature of `Store.append`. */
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
