import { databaseAt, SPACE_BYTES_MAX } from '@memdb/protocol';
import type { ApplicationLimits } from '../../applications/application-limits.js';
import { decodeRoot, NO_FACTS } from '../../collections/collection.js';
import type { LongOutcome, StoredContent, WriteRefusal, Writer } from '../../collections/executor.js';
import { isBeyond, liveBytesOf } from '../../model/eviction-policy.js';
import { RECORD_HEADER_BYTES } from '../../model/record.js';
import type { ReplyError } from '../../requests/replies.js';
import type { Store } from '../../storage/store.js';
import { changesLine } from '../lock-guard.js';
import type { SerialOperation } from '../operation.js';
import type { EvictionBudgets } from './eviction-budgets.js';

const FREED_BYTES_MAX = 4096;
/** One request may carry a renewal together with the tickets of many waiters. */
const LOCK_GROWTH_BYTES_MAX: number = 64 * 1024;
/** In a thread a small key takes up to so many times what counts against the limit of its database. */
const THREAD_BYTES_PER_LIVE_BYTE = 8;
/** By how much transactions that drain may exceed the limit of a database, and that of the node. */
const [EXCESS_SHARE, EXCESS_BYTES_MIN, NODE_EXCESS_BYTES] = [1 / 64, 64 * 1024, 1024 * 1024];

type Size = Parameters<typeof isBeyond>[1];

/** Judges writes by the memory limits of their database and of the node (docs/design/atomic-databases.md#limits-and-eviction). Hot path. */
export class GrowthLimits {
  /** Whether eviction will make room for a write of `bytes`. Undefined on a node that evicts nothing. */
  canEvictFor: ((bytes: number) => boolean) | undefined;
  readonly #store: Store;
  readonly #budgets: EvictionBudgets;
  readonly #applications: ApplicationLimits;
  /** By database: the live bytes up to which transactions that drain may grow it. */
  readonly #ceilings: number[] = [];
  /** By how many bytes this turn's commands have made their keys larger. The store counts them once they are logged. */
  #grownBytes = 0;
  /** What commands have removed, and others may use at once. The store gets it back only after a checkpoint. */
  #freedBytes = 0;
  /** What transactions that drain have added, and not removed again, since the node became full. */
  #excessBytes = 0;

  constructor(store: Store, budgets: EvictionBudgets, applications: ApplicationLimits) {
    this.#applications = applications;
    this.#store = store;
    this.#budgets = budgets;
  }

  evicts(database: number): boolean {
    return this.#budgets.evictorOf(database) !== undefined;
  }

  onTurnEnded(): void {
    this.#grownBytes = 0;
  }

  /** Call before each operation. A database that is above its limit for another reason gets its excess on top of its size. */
  observe(database: number, size: Size): void {
    this.#budgets.refresh(database);
    const limit = this.#budgets.budgetOf(database);
    if (limit === undefined) return;
    const excess = Math.max(EXCESS_BYTES_MIN, EXCESS_SHARE * limit);
    const liveBytes = liveBytesOf(size.bytes, size.count);
    const earlier = Math.max(limit + excess, this.#ceilings[database] ?? 0);
    const highest = Math.max(limit, liveBytes) + excess;
    this.#ceilings[database] = liveBytes > earlier ? highest : Math.min(earlier, highest);
  }

  /**
   * Judges a write that has grown its keys by `bytes`, and has left an atomic database at `size`. A write that does not grow is
   * exempt from the memory limit. So is a write for which eviction will make room: it was admitted while there was some, and later
   * ones wait.
   */
  refusalOf(
    bytes: number,
    isNew: boolean,
    writer: Writer,
    database: number,
    size: Size | undefined,
  ): WriteRefusal | undefined {
    const store = this.#store;
    const budgets = this.#budgets;
    if (isNew && store.isFull && (this.canEvictFor === undefined || store.candidates.keys === 0))
      return 'too-many-keys';
    if (bytes <= 0) {
      // Each removed byte makes room once, or a full node would grow without end.
      const freed = Math.min(-bytes, FREED_BYTES_MAX - this.#freedBytes);
      this.#freedBytes += freed;
      this.#excessBytes = Math.max(0, this.#excessBytes + bytes + freed);
      return undefined;
    }
    const evictor = budgets.evictorOf(database);
    const isOver =
      size !== undefined && !size.isRestoring && (evictor?.refuses(bytes) || isBeyond(budgets.limitOf(database), size));
    if (isOver && !(writer.isDraining && liveBytesOf(size.bytes, size.count) <= this.#ceilings[database]))
      return this.#refuseAtLimit(database);
    const getsRoom = bytes <= this.#freedBytes || (evictor !== undefined && budgets.expectsRoom);
    if (!store.wouldExceedMemoryLimit(RECORD_HEADER_BYTES + this.#grownBytes + bytes)) this.#excessBytes = 0;
    else if (!getsRoom && this.canEvictFor?.(bytes) !== true) {
      const excessBytes = this.#excessBytes + bytes - this.#freedBytes;
      if (!writer.isDraining || excessBytes > NODE_EXCESS_BYTES) return 'memory-full';
      this.#excessBytes = excessBytes;
    }
    this.#grownBytes += bytes;
    this.#freedBytes = Math.max(0, this.#freedBytes - bytes);
    return undefined;
  }

  /** Whether the application of a key in database 0 lets it grow by `bytes`. A held lock may, so that it can always be renewed. */
  isWithinApplication(operation: SerialOperation, bytes: number): boolean {
    const { key, hash } = operation;
    const { view, start, length } = key;
    if (bytes <= 0 || databaseAt(view, start, length) !== 0) return true;
    if (this.#applications.mayGrow(key)) return true;
    if (bytes > LOCK_GROWTH_BYTES_MAX || !changesLine(operation)) return false;
    return this.#store.holdsLock(hash, view, start, length) || this.#applications.grantsLock(key, hash, bytes);
  }

  /** Why a command on this key was refused as `database-full`, if its application is the reason. */
  applicationRefusalOf({ key, hash }: Pick<SerialOperation, 'key' | 'hash'>): ReplyError | undefined {
    return databaseAt(key.view, key.start, key.length) === 0
      ? this.#applications.refusalOfGrowth(key, hash)
      : undefined;
  }

  /** By how much a long command may grow its keys before it is stopped. Eviction could free everything else. */
  roomOfLongWrite(database: number): number {
    const { bounds, unyieldingBytes } = this.#store;
    const mayEvict = this.canEvictFor !== undefined || this.#budgets.evictorOf(database) !== undefined;
    const room = (bounds.memoryBytesMax || Number.POSITIVE_INFINITY) - (mayEvict ? 0 : unyieldingBytes);
    return Math.max(0, Math.min(room, this.#roomWithinLimit(database)));
  }

  #roomWithinLimit(database: number): number {
    return THREAD_BYTES_PER_LIVE_BYTE * this.#budgets.limitOf(database).bytesMax;
  }

  /** Why a long command was stopped that had this room. */
  refusalOfRoom(roomBytes: number, database: number): WriteRefusal {
    return roomBytes === this.#roomWithinLimit(database) ? this.#refuseAtLimit(database) : 'memory-full';
  }

  #refuseAtLimit(database: number): WriteRefusal {
    this.#applications.onDatabaseFull(database);
    return 'database-full';
  }

  refusalOfLongWrite(
    before: StoredContent,
    outcome: LongOutcome,
    database: number,
    operation: SerialOperation,
  ): WriteRefusal | undefined {
    if (outcome.kind !== 'done' || outcome.next?.value === undefined) return undefined;
    const size = sizeOf(outcome.next);
    const bytes = size.bytes - sizeOf(before).bytes;
    if (operation.isInSpace && isSpaceFull(bytes, size.bytes)) return 'space-full';
    if (!this.isWithinApplication(operation, bytes)) return 'database-full';
    return this.refusalOf(bytes, before.value === undefined, outcome, database, size);
  }
}

/** Whether a write is refused that has grown a space by `grownBytes`, and has left it with `bytes`. Hot path. */
export function isSpaceFull(grownBytes: number, bytes: number): boolean {
  return grownBytes > 0 && bytes > SPACE_BYTES_MAX;
}

function sizeOf({ value = '', isRoot }: StoredContent): Size {
  const collection = isRoot ? decodeRoot(value).collection : undefined;
  // The pages of a tree have not been stored yet, so its keys are not counted.
  const { keys: count, isRestoring } =
    collection !== undefined && collection.top === undefined ? collection.facts : NO_FACTS;
  const ofSpace = collection?.space && collection.space.bytes + (collection.jobs?.bytes ?? 0);
  return { bytes: ofSpace ?? collection?.bytes ?? value.length, count, isRestoring };
}
