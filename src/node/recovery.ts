import { readCounter, viewOf, writeCounter } from '@memdb/protocol';
import { NO_ENCRYPTION_KEYS } from '../config/encryption-keys.js';
import { CLOCK_LEASE_META_NAME, LamportClock } from '../model/lamport-clock.js';
import type { Turn } from '../ports/turn.js';
import { FailureCounts } from '../requests/failure-counts.js';
import { HeldReplies } from '../requests/held-replies.js';
import { OperationLog } from '../requests/operation-log.js';
import { Replies } from '../requests/replies.js';
import { convertLog } from '../storage/encryption/convert-log.js';
import { requireUsableKeys } from '../storage/encryption/stored-files.js';
import { Store } from '../storage/store.js';
import { type Identity, loadIdentityForRun } from './identity.js';
import { freeBytesOf } from './limit-readings.js';
import type { NodeOptions } from './options.js';

/**
 * A log file has at least `storage.segment_size` divided by this, 2 MiB by default, however little data there is. Each
 * new file costs a sync: at 70 MB/s a file of 512 KiB is full after 7 ms, which costs a fifth of the throughput.
 */
export const MIN_LOG_FILE_SIZE_DIVISOR = 8;

/** The components that need only the data directory, and exist before the node knows a cluster. */
export interface NodeComponents {
  readonly identity: Identity;
  readonly store: Store;
  readonly lamport: LamportClock;
  readonly replies: Replies;
  readonly failures: FailureCounts;
  readonly held: HeldReplies;
  readonly operationLog: OperationLog;
}

/** Callbacks through which the store, the Lamport clock and the reply writer reach their node. */
export interface RecoveryCallbacks {
  /** Returns the current topology epoch, which every reply carries; 0 before the cluster is bootstrapped. */
  readonly epoch: () => number;
  readonly number: () => number;
  /** Returns the lowest LSN whose record replication still refers to, so that compaction does not move it. */
  readonly readLsn: () => number;
  readonly onDurable: (lsn: number) => void;
  /** Called when a lease (a reserved range of Lamport counters) was logged. The node calls `done` once it is synced. */
  readonly onLease: (done: () => void) => void;
}

/**
 * Locks the data directory, increments the restart count, and recovers log and clock. Throws when the directory is in
 * use, a key is missing, or data known to be durable is damaged; the error names the file.
 */
export function recoverComponents(options: NodeOptions, turn: Turn, wiring: RecoveryCallbacks): NodeComponents {
  const { disk, random, telemetry, timers, clock, onFatal, encryptionKeys = NO_ENCRYPTION_KEYS } = options;
  const { storage, cluster } = options.config;
  // Even the lock changes files, and a start without the right key must change none.
  if (disk !== undefined) requireUsableKeys(disk, encryptionKeys);
  const unsure = disk?.lock();
  if (unsure !== undefined) telemetry.log('warn', 'lock-unsure', { message: unsure });
  const identity = loadIdentityForRun(disk, random, options.part);
  const store = Store.open({
    disk: disk && convertLog(disk, encryptionKeys, random, telemetry),
    timers,
    clock,
    telemetry,
    ...storage,
    fileBytesMin: storage.segmentBytes / MIN_LOG_FILE_SIZE_DIVISOR,
    compression: storage.compression === 'on',
    partitions: cluster.partitions,
    hashSeed: 0,
    readLsn: wiring.readLsn,
    onDurable: wiring.onDurable,
    onCapacity: () => turn.wake(),
    onFatal,
  });
  registerCapacityGauges(options, store);
  const lamport = new LamportClock({
    start: Math.max(readClockLeaseBound(store), store.highestLamportCounter()),
    // The sync waits for the end of the turn. In mode `interval` a sync calls `onDurable` synchronously, and a stamp
    // may be needed in the middle of an earlier `onDurable` call.
    lease: (mark, done) => {
      saveClockLeaseBound(store, mark);
      wiring.onLease(done);
    },
    nowMs: () => turn.nowMs,
  });
  const failures = new FailureCounts(telemetry);
  const replies = new Replies(lamport, turn, failures, wiring.epoch, wiring.number);
  const operationLog = new OperationLog(clock, telemetry);
  return { identity, store, lamport, replies, failures, held: new HeldReplies(replies), operationLog };
}

/** Registers gauges for free disk space and the memory limit, which alerts compare with the node's usage. */
function registerCapacityGauges({ disk, telemetry }: NodeOptions, { bounds }: Store): void {
  if (disk !== undefined) {
    const help = 'Bytes that the file system of the data directory has left.';
    telemetry.gauge('disk_free_bytes', help, () => freeBytesOf(disk));
  }
  telemetry.gauge('memory_max_bytes', 'storage.max_memory.', () => bounds.memoryBytesMax || undefined);
}

/**
 * Reads the persisted upper bound of the Lamport counters that were used before this start; 0 in a new data directory.
 */
function readClockLeaseBound(store: Store): number {
  const value = store.meta(CLOCK_LEASE_META_NAME);
  return value === undefined ? 0 : readCounter(viewOf(value), 0);
}

/** Logs a new upper bound for the Lamport clock. Counters up to it may be used once the record is synced. */
function saveClockLeaseBound(store: Store, mark: number): void {
  const value = new Uint8Array(8);
  writeCounter(viewOf(value), 0, mark);
  store.putMeta(CLOCK_LEASE_META_NAME, value);
}
