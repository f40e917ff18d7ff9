/** The formula for the memory of a server (docs/reference/sizing.md#memory). The Helm chart repeats it. */

/** For buffers that wait to be freed. */
const FACTOR = 1.5;
/** For the runtime, its garbage, and what admission lets in. */
const BYTES_PER_PROCESS: number = 384 * 2 ** 20;

export function residentBytesFor(maxMemoryBytes: number, processes = 1): number {
  return FACTOR * maxMemoryBytes + processes * BYTES_PER_PROCESS;
}

export function maxMemoryWithin(residentBytes: number, processes: number): number {
  return (residentBytes - processes * BYTES_PER_PROCESS) / FACTOR;
}
