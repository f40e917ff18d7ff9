import { type Address, isLoopback } from './address.js';
import type { MemDbConfig } from './config.js';
import { MEMORY_BYTES_MAX, minMemoryPerProcess } from './processes.js';
import { maxMemoryOfMachine, maxMemoryWithin } from './resident-memory.js';

interface Memory {
  readonly memoryLimitBytes?: number | undefined;
  readonly isMemoryLimitOwn?: boolean;
  readonly memoryBytes?: number;
}

interface Server {
  readonly advertise: Address;
  readonly seeds: readonly Address[];
  readonly processes: number;
  readonly storage: Pick<MemDbConfig['storage'], 'eviction' | 'segmentBytes'>;
}

/**
 * Resolves `storage.max_memory = "auto"`; 0 if the memory is not known. The seeds on the server's own host share the machine equally,
 * and so they do a container's limit, unless that is the server's own.
 */
export function derivedMaxMemory(memory: Memory, server: Server): number {
  const { memoryLimitBytes, isMemoryLimitOwn, memoryBytes = Number.POSITIVE_INFINITY } = memory;
  const { advertise, seeds, processes, storage } = server;
  const bytes = memoryLimitBytes ?? memoryBytes;
  if (bytes === Number.POSITIVE_INFINITY) return 0;
  const isHere = ({ host }: Address): boolean =>
    host === advertise.host || (isLoopback(host) && isLoopback(advertise.host));
  const isOwn = ({ port }: Address): boolean => port >= advertise.port && port < advertise.port + processes;
  const servers = 1 + seeds.filter((seed) => isHere(seed) && !isOwn(seed)).length;
  const share = isMemoryLimitOwn ? Math.min(bytes, memoryBytes / servers) : bytes / servers;
  const fits =
    memoryLimitBytes === undefined && servers === 1
      ? maxMemoryOfMachine(bytes, processes)
      : maxMemoryWithin(share, processes);
  return Math.min(Math.max(fits, processes * minMemoryPerProcess(storage)), processes * MEMORY_BYTES_MAX);
}
