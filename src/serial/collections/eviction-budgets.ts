import type { WireTopology } from '@memdb/protocol';
import { BodyReader, BodyWriter, type Message, viewOf } from '@memdb/protocol';
import type { ApplicationLimits, ApplicationLimitsOptions } from '../../applications/application-limits.js';
import { KeyEvictor } from '../../collections/key-evictor.js';
import { storedDatabaseSize } from '../../collections/stored-database.js';
import { databaseAt } from '../../model/database-prefix.js';
import { type DatabaseLimit, equalShare, NO_DATABASE_LIMIT } from '../../model/eviction-policy.js';
import { BUDGETS_TOPIC } from '../../model/notices.js';
import { cacheBytesWithin } from '../../model/planned-shares.js';
import { type RootKey, rootKeyOf } from '../../model/root-keys.js';
import type { Span } from '../../model/span.js';
import type { Turn } from '../../ports/turn.js';

export interface EvictionBudgetsOptions extends ApplicationLimitsOptions {
  readonly applications: ApplicationLimits;
  readonly turn: Turn;
}

interface EvictingDatabase extends RootKey {
  readonly evictor: KeyEvictor;
  /** By member: the live bytes for which it has room. */
  readonly budgets: Map<number, number>;
  /** The lowest of them. */
  roomBytes: number;
  /** The budget that this node has reported last. */
  reportedBytes: number;
}

/** About the memory for each byte of the elements of a collection. */
const PAGED_BYTES_PER_BYTE = 1.25;
const [REPORT_MS, WHOLE_REPORT_MS] = [250, 2000];
/** Between whole reports, a budget is reported when it has changed by this share. */
const REPORTED_CHANGE = 1 / 256;
/** For so long after memory was last free, checkpoints and compaction are expected to free some again. */
const PATIENCE_MS = 1000;
const NO_LIMIT: number = Number.MAX_SAFE_INTEGER;

/**
 * Knows the limit of each atomic database, and gives one that evicts the budget of its fullest replica, if that is lower
 * (docs/design/atomic-databases.md#limits-and-eviction).
 */
export class EvictionBudgets {
  /** Whether the writes of a database that evicts wait for memory, instead of being refused. */
  expectsRoom = true;
  #hadRoomMs = 0;
  #settings: ReadonlyMap<number, DatabaseLimit> = new Map();
  readonly #options: EvictionBudgetsOptions;
  readonly #databases: Map<number, EvictingDatabase> = new Map();
  #limits: ReadonlyMap<number, DatabaseLimit> = new Map();
  #reportedMs: number = Number.NEGATIVE_INFINITY;
  #reportedAllAtMs: number = Number.NEGATIVE_INFINITY;

  constructor(options: EvictionBudgetsOptions) {
    this.#options = options;
  }

  /** Like `limitOf`, without regard to an application. */
  settingOf(database: number): DatabaseLimit {
    return this.#settings.get(database) ?? NO_DATABASE_LIMIT;
  }

  /** Hot path. */
  limitOf(database: number): DatabaseLimit {
    return (this.#limits.size === 0 ? undefined : this.#limits.get(database)) ?? NO_DATABASE_LIMIT;
  }

  /** The live bytes at which a database evicts or refuses writes now; undefined if there are none. */
  budgetOf(database: number): number | undefined {
    const bytes = this.evictorOf(database)?.budgetBytes ?? this.limitOf(database).bytesMax;
    return Number.isFinite(bytes) ? bytes : undefined;
  }

  /** The keys that this node has evicted from each database that evicts. */
  get evictions(): Record<number, number> {
    return Object.fromEntries([...this.#databases].map(([database, { evictor }]) => [database, evictor.evictions]));
  }

  get hasEvictors(): boolean {
    return this.#databases.size !== 0;
  }

  /** Undefined if the database evicts nothing. Hot path. */
  evictorOf(database: number): KeyEvictor | undefined {
    return this.#databases.size === 0 ? undefined : this.#databases.get(database)?.evictor;
  }

  /** Call before each operation, since the limit of an application's database changes with the rest of its data. Hot path. */
  refresh(database: number): void {
    const evicting = this.#databases.size === 0 ? undefined : this.#databases.get(database);
    if (evicting !== undefined)
      evicting.evictor.budgetBytes = Math.min(evicting.roomBytes, this.limitOf(database).bytesMax);
  }

  /** Whether a write of this key must wait for the memory of evicted keys. The caller asks again later. Hot path. */
  mustWait({ view, start, length }: Span): boolean {
    if (this.#databases.size === 0 || !this.#databases.has(databaseAt(view, start, length))) return false;
    const isFull = this.#options.store.wouldExceedMemoryLimit(0);
    if (!isFull) this.#hadRoomMs = this.#options.turn.nowMs;
    return isFull && this.expectsRoom;
  }

  onEpoch(settings: ReadonlyMap<number, DatabaseLimit>, topology: WireTopology): void {
    const limits = this.#options.applications.onEpoch(topology, settings);
    this.#settings = settings;
    const { notices } = this.#options;
    this.#limits = limits;
    for (const [database, { evictor }] of this.#databases)
      if (this.limitOf(database).policy !== evictor.policy) this.#databases.delete(database);
    for (const [database, { policy }] of limits) {
      if (policy === 'noeviction' || this.#databases.has(database)) continue;
      const root = rootKeyOf(database, topology.hashSeed);
      this.#databases.set(database, {
        ...root,
        evictor: new KeyEvictor(policy),
        budgets: new Map(),
        roomBytes: Number.POSITIVE_INFINITY,
        reportedBytes: NO_LIMIT,
      });
      this.#reportedMs = Number.NEGATIVE_INFINITY;
    }
    this.#reportedAllAtMs = Number.NEGATIVE_INFINITY;
    for (const database of this.#databases.values()) this.#updateBudget(database);
    if (this.#databases.size === 0) notices.unlisten(BUDGETS_TOPIC, this);
    else notices.listen(BUDGETS_TOPIC, this);
  }

  tick(nowMs: number): void {
    this.#options.applications.tick(nowMs);
    if (this.#databases.size === 0) return;
    const { self, sets, store, notices } = this.#options;
    if (!store.wouldExceedMemoryLimit(0)) this.#hadRoomMs = nowMs;
    this.expectsRoom = nowMs - this.#hadRoomMs < PATIENCE_MS;
    if (nowMs - this.#reportedMs < REPORT_MS) return;
    this.#reportedMs = nowMs;
    for (const database of this.#databases.keys()) this.refresh(database);
    const held = [...this.#databases].filter(([, { hash }]) => sets.ofHash(hash).selfIndex !== -1);
    const sizes = held.map(([, one]) => storedDatabaseSize(store, this.#options.pages, one));
    if (held.length === 0 || !sizes.every((size) => size !== undefined)) return;
    const { memoryBytesMax } = store.bounds;
    const otherElements = sizes.reduce((left, { bytes }) => left - bytes, store.census.collectionBytes);
    const pageBytes = store.pages.recordBytes + store.pages.indexBytes;
    const otherBytes =
      store.candidates.heldBytes -
      store.nameTreeBytes -
      pageBytes +
      Math.min(pageBytes, PAGED_BYTES_PER_BYTE * otherElements);
    const shared = cacheBytesWithin(memoryBytesMax, otherBytes, store.evicts);
    const unused = sizes.reduce((left, { liveBytes }) => left - liveBytes, shared);
    const share = equalShare(
      shared,
      held.map(([database]) => this.limitOf(database).bytesMax),
    );
    const isWhole = nowMs - this.#reportedAllAtMs >= WHOLE_REPORT_MS;
    if (isWhole) this.#reportedAllAtMs = nowMs;
    const changed = held.filter(([, evicting], at) => {
      // A database may use what the others leave, and takes its equal share back from them.
      const room = Math.floor(Math.max(Math.min(share, shared), sizes[at].liveBytes + unused));
      const budget = memoryBytesMax === 0 ? NO_LIMIT : room;
      if (!isWhole && Math.abs(budget - evicting.reportedBytes) <= REPORTED_CHANGE * budget) return false;
      evicting.reportedBytes = budget;
      return true;
    });
    if (changed.length === 0) return;
    const report = new BodyWriter().u16(self);
    for (const [database, { reportedBytes }] of changed) report.u8(database).u64(reportedBytes);
    notices.notify(BUDGETS_TOPIC, report.finish());
  }

  /** Takes the report of a replica, which may be this node. */
  onMessage(_topic: string, { payload }: Message): void {
    const body = new BodyReader('budgets', payload, viewOf(payload), 0, payload.length);
    for (const member = body.u16('member'); body.at < payload.length;) {
      const [database, bytes] = [this.#databases.get(body.u8('database')), body.u64('bytes')];
      if (database === undefined) continue;
      database.budgets.set(member, bytes);
      this.#updateBudget(database);
    }
  }

  #updateBudget(evicting: EvictingDatabase): void {
    const { database, hash, budgets } = evicting;
    const lowest = Math.min(...this.#options.sets.ofHash(hash).members.map((one) => budgets.get(one) ?? NO_LIMIT));
    evicting.roomBytes = lowest === NO_LIMIT ? Number.POSITIVE_INFINITY : lowest;
    this.refresh(database);
  }

  /** The reports of this node have probably been lost too. */
  onGap(): void {
    this.#reportedAllAtMs = Number.NEGATIVE_INFINITY;
  }
}
