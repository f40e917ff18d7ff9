import { textBytes } from '@memdb/protocol';

/**
 * As the first command of a `query` or `execute`, it lifts `limits.max_value` from the request and its arguments. Scripts
 * of release 0.3.0 could store longer elements, and a restore or import must bring them back. It has no reply.
 */
export const LONG_COMMANDS: Uint8Array = textBytes('memdb.long');

/** The longest key, value and element that a node stores, as in its `status`. */
export interface SizeLimits {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** With `LONG_COMMANDS`. */
  readonly elementBytes: number;
}

/** Whether encoded commands (PROTOCOL.md, "Commands") begin with `LONG_COMMANDS`. */
export function beginsWithLongCommands(encoded: Uint8Array): boolean {
  const head = Uint8Array.of(1, 0, 0, 0, LONG_COMMANDS.length, 0, 0, 0, ...LONG_COMMANDS);
  return Buffer.compare(head, encoded.subarray(1, 1 + head.length)) === 0;
}
