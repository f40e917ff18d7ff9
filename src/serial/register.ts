import { countOperations, REGISTER_NUMBER_BYTES, SerialContent, type SerialState, viewOf } from '@memdb/protocol';

/**
 * The register of a counter is stored like a serial key (PROTOCOL.md, "Serial state"). Its value is an i64, followed by
 * the result of each remembered operation, so that a retried add gets its original answer.
 */
export const REGISTER_MIN: bigint = -(2n ** 63n);
export const REGISTER_MAX: bigint = 2n ** 63n - 1n;

/** What the register holds; 0 when nothing was added yet. */
export function registerValue({ content, value }: SerialState): bigint {
  return content === SerialContent.value ? viewOf(value).getBigInt64(0, true) : 0n;
}

/** The value bytes of a register, without results. */
export function registerBytes(value: bigint): Uint8Array {
  const bytes = new Uint8Array(REGISTER_NUMBER_BYTES);
  viewOf(bytes).setBigInt64(0, value, true);
  return bytes;
}

/** The results of the remembered operations, in their order. */
export function resultsOf({ content, operations, value }: SerialState): Uint8Array {
  if (content === SerialContent.value) return value.subarray(REGISTER_NUMBER_BYTES);
  return new Uint8Array(REGISTER_NUMBER_BYTES * countOperations(operations));
}

/** The value bytes of a register that holds `number`, followed by the results. */
export function packRegister(number: Uint8Array, results: Uint8Array): Uint8Array {
  const value = new Uint8Array(REGISTER_NUMBER_BYTES + results.length);
  value.set(number.subarray(0, REGISTER_NUMBER_BYTES));
  value.set(results, REGISTER_NUMBER_BYTES);
  return value;
}
