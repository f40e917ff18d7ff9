import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import { AtomicDatabase } from '../../collections/atomic-database.js';
import { storedDatabaseRoot } from '../../collections/stored-database.js';
import { type RootKey, rootKeyOf } from '../../model/root-keys.js';
import { Span } from '../../model/span.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { StorageError } from '../../storage/log/storage-error.js';
import type { Store } from '../../storage/store.js';
import type { ProposalCommandRunner } from './commands.js';

/** About two milliseconds of work, and the pause after it. */
const [SLICE_FUEL, PAUSE_MS] = [400_000, 1];

export interface StandbyOrdersOptions {
  readonly hashSeed: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  readonly commands: ProposalCommandRunner;
  /** Whether this node has operations on the key, whose rounds alone may open it. */
  readonly isDriving: (key: Uint8Array, hash: number) => boolean;
}

/**
 * Keeps the atomic databases that ranges read open at this replica, with their trees of names. So it can answer ranges as soon as it is
 * the proposer (docs/design/ranges.md#atomic-databases).
 */
export class StandbyOrders {
  readonly #options: StandbyOrdersOptions;
  /** The databases that have work left. They take turns. */
  readonly #due: Set<number> = new Set();
  #timer: Timer | undefined;

  constructor(options: StandbyOrdersOptions) {
    this.#options = options;
  }

  tick(): void {
    const { orderedDatabases, wantedScopes } = this.#options.commands.collections;
    for (const { database } of orderedDatabases) this.#due.add(database);
    for (const database of wantedScopes.keys()) this.#due.add(database);
    if (this.#timer === undefined) this.#runSlice();
  }

  stop(): void {
    if (this.#timer !== undefined) this.#options.timers.stop(this.#timer);
  }

  readonly #runSlice = (): void => {
    const { hashSeed, commands, timers, telemetry } = this.#options;
    const { work } = commands.pages;
    const end = work.spent + SLICE_FUEL;
    for (const database of [...this.#due]) {
      if (work.spent >= end) break;
      const rootKey = rootKeyOf(database, hashSeed);
      this.#due.delete(database);
      try {
        if (this.#follow(rootKey)) this.#due.add(database);
      } catch (error) {
        if (error instanceof StorageError) throw error;
        // The database's own commands fail likewise. The node serves the others.
        this.#close(rootKey);
        telemetry.log('error', 'range-index-failed', { database, message: (error as Error).message });
      }
    }
    this.#timer = this.#due.size === 0 ? undefined : timers.start(PAUSE_MS, this.#runSlice);
  };

  /** Returns whether work is left. */
  #follow(rootKey: RootKey): boolean {
    const { store, sets, commands, isDriving } = this.#options;
    const { collections, indexRoom } = commands;
    const { database, key, hash } = rootKey;
    const isInUse = isDriving(key, hash);
    const root = sets.ofHash(hash).selfIndex === -1 ? undefined : storedDatabaseRoot(store, key, hash);
    if (root === undefined && !isInUse) this.#close(rootKey);
    if (typeof root !== 'object') return false;
    const { collection } = root;
    if (collection.top !== undefined || collection.facts.seed === '' || collection.facts.isConverting) return false;
    const request = { key: new Span().pointToWholeArray(key), hash, isWrite: false };
    const open = isInUse ? collections.peek(hash, collection) : collections.open(request, collection, SLICE_FUEL);
    const keys = open?.isLagging === false ? open.keys : undefined;
    if (!(keys instanceof AtomicDatabase)) return !isInUse;
    keys.treeBudget = indexRoom.budgetOfDatabase(database);
    for (const [scope, idleMs] of collections.wantedScopes.get(database) ?? []) keys.order.scopes.use(scope, idleMs);
    collections.wantedScopes.delete(database);
    return keys.keys.order?.goOn(keys.pages.work, SLICE_FUEL) === false;
  }

  #close({ database, hash }: RootKey): void {
    const { collections } = this.#options.commands;
    collections.wantedScopes.delete(database);
    collections.closeOrdered(hash);
  }
}
