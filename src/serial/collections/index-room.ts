import type { LimitReport } from '@memdb/protocol';
import type { ApplicationLimits } from '../../applications/application-limits.js';
import type { OpenCollections } from '../../collections/open-collections.js';
import { showBytes } from '../../model/byte-text.js';
import { isNearLimit, LIMIT_STATES, NEAR_LIMIT_WARNING_FRACTION } from '../../model/limit-states.js';
import { EVICTION_CEILING_START_FRACTION, SHORT_OF_MEMORY_SHARE } from '../../model/limits.js';
import type { NameScopes, ScopeTree, TreeBudget } from '../../model/ordered-names/name-scopes.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Turn } from '../../ports/turn.js';
import type { ApplicationTally } from '../../storage/index/application-tally.js';
import type { Store } from '../../storage/store.js';

/** Trees give way once the live data and they take this share of a node's memory. */
const USABLE_SHARE = 0.92;
/** A full node keeps trees of this share of its memory. In a cache, they push keys out. */
const SMALL_SHARE = 1 / 256;
/** From this share of its limit on, an application shows how large its index will be when it is full. */
const TELLING_SHARE = 1 / 10;
/** A tree that has not served for this long gives way to any other. */
const IDLE_MS = 600_000;
const AGING_MS = 1000;

export interface IndexRoomOptions {
  readonly store: Store;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
}

interface Holder {
  readonly application: ApplicationTally | undefined;
  readonly scopes: NameScopes;
}

/**
 * Keeps the trees of names within the memory of the node (docs/design/ranges.md#room). No limit counts them when it judges a write.
 * Instead they are dropped here, within a sweep.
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
  #wasNear = false;

  constructor(options: IndexRoomOptions, applications: ApplicationLimits, collections: OpenCollections) {
    const { store, telemetry } = options;
    this.#options = options;
    this.#applications = applications;
    this.#collections = collections;
    store.orderedNames.budgetOf = (application) => this.#budgetOf(() => application);
    telemetry.gauge('range_index_bytes', 'Memory of the indexes that keep names in order.', () => store.nameTreeBytes);
    telemetry.gauge(
      'range_index_state',
      '1: an index that ranges use will have no room if the data grows; 2: it has none, and its ranges fail.',
      () => LIMIT_STATES.indexOf(this.#state),
    );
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
        this.#wasAsked = true;
        this.#count();
        this.#makeRoom(true);
        return this.#roomBytes;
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
      this.#wasNear = this.#isNear;
      store.orderedNames.age();
      for (const { scopes } of this.#collections.orderedDatabases) scopes.age();
    }
    this.#makeRoom(false);
  }

  /** What the status says about indexes that are in use, and have no room or will have none. */
  get warning(): string | undefined {
    const state = this.#state;
    if (state === 'ok') return undefined;
    const { bounds, nameTreeBytes, candidates } = this.#options.store;
    const limit = `storage.max_memory (${showBytes(bounds.memoryBytesMax)})`;
    const remedy = 'raise that limit, or delete keys';
    if (state === 'reached') return `ranges fail, since their index has no room in ${limit}: ${remedy}`;
    const indexes = `the indexes of ranges (${showBytes(nameTreeBytes)})`;
    return this.#isNear
      ? `${indexes} give way after ${showBytes(Math.max(0, this.#ceilingBytes - candidates.heldBytes))} more in ${limit}, and ranges then fail: ${remedy}`
      : `${indexes} will have no room in ${limit} before their applications are full, and ranges then fail: raise that limit, or lower those of the applications`;
  }

  get #state(): LimitReport['state'] {
    if (this.#holders.some(({ scopes }) => scopes.lacksTreeUsedWithin(IDLE_MS))) return 'reached';
    return this.#isNear || this.#lacksRoomWhenFull ? 'near' : 'ok';
  }

  get #isNear(): boolean {
    const { candidates, evicts } = this.#options.store;
    // A node that is filled as planned gets no warning.
    const nearBytes = (SHORT_OF_MEMORY_SHARE * this.#maxBytes) / NEAR_LIMIT_WARNING_FRACTION;
    const share = Math.min(
      candidates.heldBytes / (evicts ? this.#ceilingBytes : nearBytes),
      this.#bytesInUse() / this.#smallBytes,
    );
    return isNearLimit(share, this.#wasNear);
  }

  /** By how much the trees in use will grow until their applications are full. */
  get expectedGrowthBytes(): number {
    return Math.ceil(this.#whenFull.treeBytes - this.#bytesInUse());
  }

  get #lacksRoomWhenFull(): boolean {
    const { heldBytes, treeBytes } = this.#whenFull;
    return heldBytes > this.#ceilingBytes && treeBytes > this.#smallBytes;
  }

  /** The live data with the trees, and those alone, if the applications that use them grew to their limits, with names like those they have. */
  get #whenFull(): { readonly heldBytes: number; readonly treeBytes: number } {
    let [heldBytes, treeBytes] = [this.#options.store.candidates.heldBytes, this.#bytesInUse()];
    for (const tally of new Set(this.#holders.flatMap(({ application }) => application ?? []))) {
      const [left, bytes] = [this.#applications.bytesLeftTo(tally), this.#bytesInUse(tally)];
      const used = tally.application.limitBytes - left;
      if (bytes === 0 || left <= 0 || used < TELLING_SHARE * tally.application.limitBytes) continue;
      heldBytes += ((tally.total + bytes) * left) / used;
      treeBytes += (bytes * left) / used;
    }
    return { heldBytes, treeBytes };
  }

  /** The memory of the trees that have served lately: all, or those of an application. */
  #bytesInUse(owner?: ApplicationTally): number {
    let bytes = 0;
    for (const { application, scopes } of this.#holders)
      if (owner === undefined || application === owner)
        for (const tree of scopes.trees) if (scopes.idleMsOf(tree) < IDLE_MS) bytes += tree.bytes;
    return bytes;
  }

  /** Finds all trees, and tells the store their memory. */
  #count(): void {
    const { store } = this.#options;
    this.#holders = [
      ...store.orderedNames.all,
      ...this.#collections.orderedDatabases.map(({ database, scopes }) => ({
        scopes,
        application: store.applications.ownerOfDatabase(database),
      })),
    ];
    store.nameTreeBytes = this.#holders.reduce((sum, { scopes }) => sum + scopes.bytes, 0);
  }

  get #maxBytes(): number {
    return this.#options.store.bounds.memoryBytesMax || Number.POSITIVE_INFINITY;
  }

  /** How much live data and trees may take together, unless the trees are small. */
  get #ceilingBytes(): number {
    return (this.#options.store.evicts ? EVICTION_CEILING_START_FRACTION : USABLE_SHARE) * this.#maxBytes;
  }

  get #smallBytes(): number {
    return SMALL_SHARE * this.#maxBytes;
  }

  /** Dead records do not count, since compaction frees them. */
  get #roomBytes(): number {
    const { candidates, nameTreeBytes, evicts } = this.#options.store;
    // A cache that cannot evict enough would refuse writes for the sake of even a small tree.
    const most = evicts ? USABLE_SHARE * this.#maxBytes - candidates.heldBytes : Number.POSITIVE_INFINITY;
    return Math.max(this.#ceilingBytes - candidates.heldBytes, Math.min(most, this.#smallBytes - nameTreeBytes));
  }

  /** Drops trees while they take too much: first the idle ones, then those that are being filled, then the largest. */
  #makeRoom(isOnlyIdle: boolean): void {
    while (this.#roomBytes < 0) {
      const trees = this.#holders.flatMap(({ scopes }) => scopes.trees.map((tree) => ({ scopes, tree })));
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
