/** The formula for the memory of a server (docs/reference/sizing.md#memory). The Helm chart repeats it. */

const MiB: number = 2 ** 20;
/** For what clients make a node keep, and for replicated writes that are ahead of compaction. */
const PERCENT = 110;
/** For the runtime, its garbage, and what admission lets in. */
const BYTES_PER_PROCESS: number = 384 * MiB;
/** What a machine, unlike a container, needs for its operating system. */
const SYSTEM_BYTES: number = 192 * MiB;

export function residentBytesFor(maxMemoryBytes: number, processes = 1): number {
  return Math.ceil((PERCENT * maxMemoryBytes) / 100 / MiB) * MiB + processes * BYTES_PER_PROCESS;
}

/** The highest `storage.max_memory` for a container, in whole MiB. */
export function maxMemoryWithin(residentBytes: number, processes: number): number {
  return Math.floor((100 * (residentBytes - processes * BYTES_PER_PROCESS)) / PERCENT / MiB) * MiB;
}

/** Likewise for a machine that runs nothing else. */
export function maxMemoryOfMachine(machineBytes: number, processes = 1): number {
  return maxMemoryWithin(machineBytes - SYSTEM_BYTES, processes);
}

export function machineBytesFor(maxMemoryBytes: number): number {
  return residentBytesFor(maxMemoryBytes) + SYSTEM_BYTES;
}
