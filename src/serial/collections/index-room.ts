import type { ApplicationLimits } from '../../applications/application-limits.js';
import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import type { OpenCollections } from '../../collections/open-collections.js';
import { EVICTION_CEILING_START_FRACTION } from '../../model/limits.js';
import type { NameScopes, ScopeTree, TreeBudget } from '../../model/ordered-names/name-scopes.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Turn } from '../../ports/turn.js';
import type { ApplicationTally } from '../../storage/index/application-tally.js';
import type { Store } from '../../storage/store.js';

/** Above this share of its memory a node builds no tree, and if only live data takes that, it keeps none. */
const USABLE_SHARE = 0.92;
/** A cache is always full. Trees of this share of its memory may push keys out. */
const CACHE_SHARE = 1 / 256;
/** A tree that has not served for this long gives way to any other. */
const IDLE_MS = 600_000;
const AGING_MS = 1000;

export interface IndexRoomOptions {
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
}

interface Holder {
  readonly database: number;
  readonly application: ApplicationTally | undefined;
  readonly scopes: NameScopes;
  /** The share of its database's names that this node has. */
  readonly share: number;
}

/**
 * Keeps the trees of names within the limits of the node and of their applications (docs/design/ranges.md#room). No limit counts
 * them when it judges a write. Instead they are dropped here, within a sweep.
 */
export class IndexRoom {
  readonly #options: IndexRoomOptions;
  readonly #applications: ApplicationLimits;
  readonly #collections: OpenCollections;
  readonly #dropped: Counter;
  readonly #budgetsOfDatabases: TreeBudget[] = [];
  #holders: readonly Holder[] = [];
  #agedAtMs = 0;
  /** Until a tree has asked for room, there is none to look for. */
  #wasAsked = false;

  constructor(options: IndexRoomOptions, applications: ApplicationLimits, collections: OpenCollections) {
    const { store, telemetry } = options;
    this.#options = options;
    this.#applications = applications;
    this.#collections = collections;
    store.orderedNames.budgetOf = (application) => this.#budgetOf(() => application);
    applications.indexBytesOf = (application) => this.#bytesOf(application);
    telemetry.gauge('range_index_bytes', 'Memory of the indexes that keep names in order.', () => store.nameTreeBytes);
    this.#dropped = telemetry.counter(
      'range_indexes_dropped_total',
      'Indexes of names that were dropped for lack of room.',
    );
  }

  /** Hot path. */
  budgetOfDatabase(database: number): TreeBudget {
    this.#budgetsOfDatabases[database] ??= this.#budgetOf(() =>
      this.#options.store.applications.ownerOfDatabase(database),
    );
    return this.#budgetsOfDatabases[database];
  }

  #budgetOf(ownerOf: () => ApplicationTally | undefined): TreeBudget {
    return {
      nowMs: () => this.#options.turn.nowMs,
      roomBytes: () => {
        const application = ownerOf();
        this.#wasAsked = true;
        this.#count();
        if (application !== undefined) this.#dropWhile(() => this.#roomIn(application) < 0, application, true);
        this.#dropWhile(() => this.#roomToBuild < 0, undefined, true);
        return Math.min(
          this.#roomToBuild,
          application === undefined ? Number.POSITIVE_INFINITY : this.#roomIn(application),
        );
      },
      onRefused: ({ scope, bytes }) => {
        this.#dropped.value++;
        const application = ownerOf()?.application.name;
        this.#options.telemetry.log('warn', 'range-index-dropped', { scope, bytes, application });
      },
    };
  }

  tick(nowMs: number): void {
    const { store } = this.#options;
    if (this.#wasAsked) this.#count();
    if (this.#holders.length === 0) return;
    if (nowMs - this.#agedAtMs >= AGING_MS) {
      this.#agedAtMs = nowMs;
      store.orderedNames.age();
      for (const { scopes } of this.#collections.orderedDatabases) scopes.age();
    }
    for (const application of new Set(this.#holders.map((holder) => holder.application)))
      if (application !== undefined) this.#dropWhile(() => this.#roomIn(application) < 0, application, false);
    this.#dropWhile(() => this.#isNodeFull, undefined, false);
  }

  /** Finds all trees, and tells the store their memory. */
  #count(): void {
    const { store, sets } = this.#options;
    const { all } = store.orderedNames;
    let held = 0;
    for (let partition = 0; all.length !== 0 && partition < sets.partitions; partition++)
      held += Number(sets.ofPartition(partition).selfIndex !== -1);
    this.#holders = [
      ...all.map((owned) => ({ ...owned, share: (held || sets.partitions) / sets.partitions })),
      ...this.#collections.orderedDatabases.map(({ database, scopes }) => ({
        database,
        scopes,
        application: store.applications.ownerOfDatabase(database),
        share: 1,
      })),
    ];
    store.nameTreeBytes = this.#holders.reduce((sum, { scopes }) => sum + scopes.bytes, 0);
  }

  /** Extrapolates from this node's partitions to the cluster. */
  #bytesOf(application: ApplicationTally): number {
    let bytes = 0;
    for (const holder of this.#holders)
      if (holder.application === application) bytes += holder.scopes.bytes / holder.share;
    return Math.ceil(bytes);
  }

  #roomIn(application: ApplicationTally): number {
    return this.#applications.bytesLeftTo(application) - this.#bytesOf(application);
  }

  get #roomToBuild(): number {
    const { store } = this.#options;
    const max = store.bounds.memoryBytesMax || Number.POSITIVE_INFINITY;
    const room = USABLE_SHARE * max - store.accountedBytes;
    if (!store.evicts) return room;
    const belowEviction = EVICTION_CEILING_START_FRACTION * max - store.candidates.heldBytes;
    return Math.max(Math.min(room, belowEviction), CACHE_SHARE * max - store.nameTreeBytes);
  }

  get #isNodeFull(): boolean {
    const { store } = this.#options;
    const max = store.bounds.memoryBytesMax || Number.POSITIVE_INFINITY;
    if (!store.evicts) return store.accountedBytes > max;
    const share = store.nameTreeBytes > CACHE_SHARE * max ? EVICTION_CEILING_START_FRACTION : USABLE_SHARE;
    return store.candidates.heldBytes > share * max;
  }

  /** Drops trees of an application, or any: first the idle ones, then those that are being filled, then the largest. */
  #dropWhile(isOver: () => boolean, application: ApplicationTally | undefined, isOnlyIdle: boolean): void {
    while (isOver()) {
      const trees = this.#holders
        .filter((holder) => application === undefined || holder.application === application)
        .flatMap(({ scopes }) => scopes.trees.map((tree) => ({ scopes, tree })));
      const idle = trees.find(({ scopes, tree }) => scopes.idleMsOf(tree) >= IDLE_MS);
      if (idle === undefined && (isOnlyIdle || trees.length === 0)) return;
      const { scopes, tree } = idle ?? trees.reduce((one, other) => (goesBefore(other.tree, one.tree) ? other : one));
      if (idle === undefined) scopes.refuse(tree);
      else scopes.forget(tree);
      this.#count();
    }
  }
}

function goesBefore(one: ScopeTree, other: ScopeTree): boolean {
  return one.isComplete === other.isComplete ? one.bytes > other.bytes : other.isComplete;
}
