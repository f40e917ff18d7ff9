/** The formula for the memory of a server (docs/reference/memory.md#sizing). The Helm chart repeats it. */

const MiB: number = 2 ** 20;

/** The factor is for what clients make a node keep, and for replicated writes that are ahead of compaction. */
const USUAL: Rule = { percent: 110, bytesPerProcess: 576 * MiB };
/** A small node has less garbage, and may go by this one. */
const SMALL: Rule = { percent: 150, bytesPerProcess: 384 * MiB };

interface Rule {
  readonly percent: number;
  /** For the runtime, its garbage, and what admission lets in. */
  readonly bytesPerProcess: number;
}

function neededBy({ percent, bytesPerProcess }: Rule, maxMemoryBytes: number, processes: number): number {
  return Math.ceil((percent * maxMemoryBytes) / 100 / MiB) * MiB + processes * bytesPerProcess;
}

function allowedBy({ percent, bytesPerProcess }: Rule, residentBytes: number, processes: number): number {
  return Math.floor((100 * (residentBytes - processes * bytesPerProcess)) / percent / MiB) * MiB;
}

export function residentBytesFor(maxMemoryBytes: number, processes = 1): number {
  return Math.min(neededBy(USUAL, maxMemoryBytes, processes), neededBy(SMALL, maxMemoryBytes, processes));
}

/** The highest `storage.max_memory` for a container, in whole MiB. */
export function maxMemoryWithin(residentBytes: number, processes: number): number {
  return Math.max(allowedBy(USUAL, residentBytes, processes), allowedBy(SMALL, residentBytes, processes));
}

/** Likewise for a machine with one server. The rule for small nodes would leave nothing to its operating system. */
export function maxMemoryOfMachine(machineBytes: number, processes = 1): number {
  return allowedBy(USUAL, machineBytes, processes);
}

export function machineBytesFor(maxMemoryBytes: number): number {
  return neededBy(USUAL, maxMemoryBytes, 1);
}
