import type { Address } from './address.js';
import type { MemDbConfig } from './config.js';

/** The UUID of a node has a byte for it. */
export const PROCESSES_MAX = 128;
/** The default ports of `node.listen` and `node.http` are 100 apart, and every process has a connection to every other. */
const AUTO_MAX = 64;
/** With fewer, one partition more or less is much of the work of a process. */
export const PARTITIONS_OF_A_PROCESS = 4;
export const MEMORY_BYTES_MIN: number = 64 * 2 ** 20;
/** The log of a node has 2^32 words of 4 bytes. */
export const MEMORY_BYTES_MAX: number = 16 * 2 ** 30;
/** One segment is written, one is copied into, one waits to be used again, and one holds data at the least. */
export const SEGMENTS_TO_EVICT_IN = 4;

/** The least part of `storage.max_memory` with which a process works. */
export function memoryOfAProcess({ eviction, segmentBytes }: MemDbConfig['storage']): number {
  return Math.max(MEMORY_BYTES_MIN, eviction === 'lru' ? segmentBytes * SEGMENTS_TO_EVICT_IN : 0);
}

/** What `node.processes = "auto"` stands for: one for each core, as far as partitions and memory go round. */
export function autoProcesses(cores: number, partitions: number, storage: MemDbConfig['storage']): number {
  const byMemory = storage.memoryBytesMax === 0 ? AUTO_MAX : storage.memoryBytesMax / memoryOfAProcess(storage);
  return Math.max(1, Math.floor(Math.min(cores, AUTO_MAX, partitions / PARTITIONS_OF_A_PROCESS, byMemory)));
}

/** Where a process of a server is, from 1: each has the port after that of the one before. */
export function addressOfProcess({ host, port }: Address, process: number): Address {
  return { host, port: port + process - 1 };
}
