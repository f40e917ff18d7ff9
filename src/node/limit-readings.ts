import { type LimitReport, Role } from '@memdb/protocol';
import { MEMORY_BYTES_MAX } from '../config/processes.js';
import { showBytes } from '../model/byte-text.js';
import { SHORT_OF_MEMORY_SHARE } from '../model/limits.js';
import type { Disk } from '../ports/disk.js';
import type { HostProcess } from '../ports/host-process.js';
import type { RedisServer } from '../redis/endpoint/redis-server.js';
import type { Server } from '../server/server.js';
import type { Store } from '../storage/store.js';

/** The current usage of one resource limit (memory, keys, disk or connections), with the texts for warning about it. */
export interface ResourceLimitUsage extends Pick<LimitReport, 'name' | 'unit' | 'used' | 'max' | 'evicts'> {
  /** How messages name the limit, such as "storage.max_entries (1000)". */
  readonly subject: string;
  readonly remedy: string;
  /** Whether the limit is reached, so that an ordinary request would be refused now. */
  readonly isFull: boolean;
  /** The error code of refused writes, if this limit can be their cause now. */
  readonly refusal?: 'memory-full' | 'storage-full' | undefined;
  /** The limit counts as nearly reached when less than this amount remains, however large the limit is. */
  readonly leftMin?: number;
  /** The share from which it is near, if not the usual one. */
  readonly nearShare?: number;
}

/** The components of a node whose resource usage is checked against limits. */
export interface ComponentsWithLimits {
  readonly store: Store;
  readonly evicts: boolean;
  /** How many processes the server has. */
  readonly processes: number;
  readonly disk: Disk | undefined;
  readonly process: HostProcess | undefined;
  readonly server: Server;
  readonly redis: () => RedisServer | undefined;
  readonly connectionsMax: () => number;
}

/**
 * Free disk space below which the node warns. It is generous, since other programs may fill the disk quickly and
 * compaction needs space.
 */
const FREE_DISK_WARNING_BYTES = 1e9;
/** The share of `storage.max_memory` that a container or machine should have free beyond it. */
const FREE_SHARE_MIN: number = 1 / 32;
const EVICTION_INSUFFICIENT_MESSAGE =
  'eviction frees too little, since counters and deletions that a dead node has not confirmed stay, and serial keys unless storage.eviction = "allkeys-lru"';

/** Reads the current usage of every resource limit that applies to the node. */
export function readResourceLimitUsage(node: ComponentsWithLimits): ResourceLimitUsage[] {
  const readings = [
    memory(node),
    readEntriesLimit(node),
    readLogSizeLimit(node),
    disk(node),
    readContainerMemoryLimit(node),
    readMachineMemory(node),
    readConnectionLimit(node),
  ];
  return readings.filter((reading) => reading !== undefined);
}

/** Free disk space; undefined if the file system cannot report it. A write to that disk then fails with the reason. */
export function freeBytesOf(disk: Disk): number | undefined {
  try {
    return disk.freeBytes();
  } catch {
    return undefined;
  }
}

function memory({ store, evicts }: ComponentsWithLimits): ResourceLimitUsage | undefined {
  const max = store.bounds.memoryBytesMax;
  if (max === 0) return undefined;
  // Garbage is not counted as used, because compaction frees it when memory gets short.
  const { heldBytes: used, averageRecordBytes } = store.candidates;
  return {
    ...{ name: 'max_memory', unit: 'bytes', used, max, evicts },
    subject: `storage.max_memory (${showBytes(max)})`,
    nearShare: SHORT_OF_MEMORY_SHARE,
    remedy: adviceForFullStorage(evicts, 'reload'),
    isFull: store.unusedBytes !== 0 && store.wouldExceedMemoryLimit(averageRecordBytes),
    refusal: store.isShortOfMemory && !store.isFull ? 'memory-full' : undefined,
  };
}

function readEntriesLimit({ store, evicts }: ComponentsWithLimits): ResourceLimitUsage | undefined {
  const max = store.bounds.entriesMax;
  if (max === 0) return undefined;
  return {
    ...{ name: 'max_entries', unit: 'keys', used: store.keys, max, evicts },
    subject: `storage.max_entries (${max})`,
    remedy: adviceForFullStorage(evicts, 'restart'),
    isFull: store.isFull,
    refusal: store.isFull ? 'memory-full' : undefined,
  };
}

function adviceForFullStorage(evicts: boolean, applying: 'reload' | 'restart'): string {
  const raise = `delete keys, or raise it and ${applying} the node`;
  return evicts
    ? `${EVICTION_INSUFFICIENT_MESSAGE}; ${raise}`
    : `${raise}; for a cache, set storage.eviction = "lru" or "allkeys-lru"`;
}

/** Reads the usage of the log's maximum size, which follows from the fixed number of segments that it can address. */
function readLogSizeLimit({ store }: ComponentsWithLimits): ResourceLimitUsage {
  const { accountedBytes: used, unusedBytes } = store;
  return {
    ...{ name: 'log', unit: 'bytes', used, max: used + unusedBytes, evicts: false },
    subject: `the most that one node can hold (${showBytes(MEMORY_BYTES_MAX)} of log)`,
    remedy: 'delete keys, raise node.processes, or run more nodes than the replication factor',
    isFull: unusedBytes === 0,
  };
}

function disk({ store, disk }: ComponentsWithLimits): ResourceLimitUsage | undefined {
  const free = disk && freeBytesOf(disk);
  if (free === undefined || free === Number.POSITIVE_INFINITY) return undefined;
  const used = store.stats().logBytesOnDisk;
  return {
    ...{ name: 'disk', unit: 'bytes', used, max: used + free, evicts: false },
    subject: 'the capacity of the disk',
    remedy: 'free space on the file system of node.data_dir, or enlarge it',
    isFull: store.isDiskFull,
    refusal: 'storage-full',
    leftMin: FREE_DISK_WARNING_BYTES,
  };
}

/**
 * The dead records of a node that rests near `storage.max_memory` are no reason to warn of the memory around it, as long as that has
 * `freeBytes` enough for the node to reach its limit.
 */
function harmlessBytes({ bounds, accountedBytes, liveBytes }: Store, freeBytes: number): number {
  const max = bounds.memoryBytesMax;
  const isSafe = max !== 0 && freeBytes > Math.max(0, max - accountedBytes) + FREE_SHARE_MIN * max;
  return isSafe ? Math.max(0, accountedBytes - liveBytes) : 0;
}

function readContainerMemoryLimit({ store, process, processes }: ComponentsWithLimits): ResourceLimitUsage | undefined {
  const memory = process?.containerMemory();
  if (memory === undefined) return undefined;
  // The other processes are taken to be like this one.
  const harmless = processes * harmlessBytes(store, (memory.limitBytes - memory.usedBytes) / processes);
  return {
    ...{
      name: 'container',
      unit: 'bytes',
      used: Math.max(0, memory.usedBytes - harmless),
      max: memory.limitBytes,
      evicts: false,
    },
    subject: `the memory limit of the container (${showBytes(memory.limitBytes)})`,
    remedy: 'the kernel ends the node there; raise it, or lower storage.max_memory',
    isFull: false,
  };
}

/** As with the disk, what other programs use is no part of the limit. */
function readMachineMemory({ store, process, processes }: ComponentsWithLimits): ResourceLimitUsage | undefined {
  const available = process?.availableBytes();
  if (process === undefined || available === undefined) return undefined;
  const resident = process.residentBytes();
  const used = Math.max(0, resident - harmlessBytes(store, available / processes));
  return {
    ...{ name: 'machine', unit: 'bytes', used, max: resident + available, evicts: false },
    subject: 'the memory of the machine',
    remedy: 'the node is swapped out or ended there; add memory, or set a lower storage.max_memory',
    isFull: false,
  };
}

/**
 * Reads the usage of the connection limit. It applies to the native and the Redis port separately, so the busier
 * counts.
 */
function readConnectionLimit({ server, redis, connectionsMax }: ComponentsWithLimits): ResourceLimitUsage {
  const clients = server.clientSessions.filter(({ role }) => role === Role.client).length;
  const used = Math.max(clients, redis()?.connections ?? 0);
  const max = connectionsMax();
  return {
    ...{ name: 'max_connections', unit: 'connections', used, max, evicts: false },
    subject: `limits.max_connections (${max})`,
    remedy: 'let programs share their connections, or raise it: memdb setting limits.max_connections N',
    isFull: used >= max,
  };
}
