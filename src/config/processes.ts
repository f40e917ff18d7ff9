import type { Address } from './address.js';
import type { MemDbConfig } from './config.js';

/** Maximum number of processes per server, limited because a node's UUID holds its process number in one byte. */
export const PROCESSES_MAX = 128;
/**
 * Most processes that `node.processes = "auto"` starts. Their consecutive ports must stay below the default HTTP port,
 * 100 higher, and connections grow quadratically since each process connects to every other.
 */
export const AUTO_PROCESSES_MAX = 64;
/** Minimum number of partitions per process. With fewer, a single partition is a large part of a process's load. */
export const PARTITIONS_PER_PROCESS_MIN = 4;
export const MEMORY_BYTES_MIN: number = 64 * 2 ** 20;
/** Maximum memory for the data of one node, whose log can address 2^32 words of 4 bytes. */
export const MEMORY_BYTES_MAX: number = 16 * 2 ** 30;
/** Eviction needs four segments: the active one, compaction's output, one awaiting reuse, and one with data. */
export const EVICTION_SEGMENTS_MIN = 4;

/** The smallest share of `storage.max_memory` that a process can work with. */
export function minMemoryPerProcess({
  eviction,
  segmentBytes,
}: Pick<MemDbConfig['storage'], 'eviction' | 'segmentBytes'>): number {
  return Math.max(MEMORY_BYTES_MIN, eviction !== 'reject' ? segmentBytes * EVICTION_SEGMENTS_MIN : 0);
}

/** Resolves `node.processes = "auto"`: one process per core, as far as there are enough partitions and memory. */
export function automaticProcessCount(cores: number, partitions: number, storage: MemDbConfig['storage']): number {
  const byMemory =
    storage.memoryBytesMax === 0 ? AUTO_PROCESSES_MAX : storage.memoryBytesMax / minMemoryPerProcess(storage);
  return Math.max(
    1,
    Math.floor(Math.min(cores, AUTO_PROCESSES_MAX, partitions / PARTITIONS_PER_PROCESS_MIN, byMemory)),
  );
}

/** The address of a server's process, counted from 1. The processes use consecutive ports. */
export function addressOfProcess({ host, port }: Address, process: number): Address {
  return { host, port: port + process - 1 };
}
