import {
  type ApplicationsReport,
  CounterEntryList,
  evictingRoomOf,
  hasUnevenApplications,
  isRestoring,
  type LimitReport,
  Removal,
  type WireTopology,
} from '@memdb/protocol';
import { TIMES_PER_LIFETIME_MAX } from '../counters/lifetime.js';
import { partsOfEntries } from '../counters/sum.js';
import { showBytes } from '../model/byte-text.js';
import { databaseAt } from '../model/database-prefix.js';
import {
  APPLICATION_FULL_MESSAGE,
  type DatabaseLimit,
  equalShare,
  NO_DATABASE_LIMIT,
  TOO_MANY_TOMBSTONES_MESSAGE,
} from '../model/eviction-policy.js';
import { isNearLimit, LIMIT_STATES } from '../model/limit-states.js';
import { applicationBytesWithin, DATA_PER_LIMIT_BYTE, dataBytesWithin } from '../model/planned-shares.js';
import type { Span } from '../model/span.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Turn } from '../ports/turn.js';
import { oomErrorsOf, refusedRangesOf, refusedWritesOf } from '../requests/refusal-counters.js';
import { type ReplyError, refusal } from '../requests/replies.js';
import type { ApplicationTally } from '../storage/index/application-tally.js';
import { ApplicationUsage, type ApplicationUsageOptions } from './application-usage.js';
import { CLOSED_AFTER_ATTEMPT, ClosedDatabases } from './closed-databases.js';
import { LockAllowance } from './lock-allowance.js';
import { RepeatedRefusals } from './repeated-refusals.js';

export interface ApplicationLimitsOptions extends ApplicationUsageOptions {
  readonly telemetry: Telemetry;
  readonly turn: Turn;
}

/**
 * What a write may do to its application. `value` may grow a key. `no-value` may at most leave a tombstone. `evaluated` leaves
 * nothing on an absent key unless it stores a value, and that its proposer judges. `repeat` may have been applied already, and must reach the key to find out. A plain
 * `subtraction` may give a part of a quota back.
 */
export type WriteKind = 'value' | 'no-value' | 'evaluated' | 'repeat' | 'add' | 'subtraction' | 'serial-add';

/** Hashing may give a node this much more than its share, which is no reason to warn. */
const HASHING_SLACK = 1 / 16;

/** Less than this share of its limit is not worth hurrying for. */
const CROWDING_SHARE_MIN = 1 / 64;
/** The share of its limit that the tombstones of a full application may take on one node. */
const TOMBSTONE_SHARE = 1 / 8;
/** For so long after the scan has found one of its values expired, an application is taken to have more. */
const EXPIRING_FOR_MS = 3000;

const SCRATCH_ENTRIES = new CounterEntryList();

const TOO_MANY_TOMBSTONES: ReplyError = refusal('memory-full', TOO_MANY_TOMBSTONES_MESSAGE);
const APPLICATION_FULL: ReplyError = refusal('memory-full', APPLICATION_FULL_MESSAGE);
const APPLICATION_STAYS_FULL = { ...APPLICATION_FULL, isLasting: true };
const APPLICATION_REMOVED: ReplyError = refusal(
  'not-permitted',
  'this name belongs to an application that is being removed',
);

/** Says how much more each application may store, and what must make room for it (docs/design/applications.md#the-limit). */
export class ApplicationLimits {
  readonly #closed: ClosedDatabases = new ClosedDatabases();
  readonly #repeated: RepeatedRefusals = new RepeatedRefusals();
  readonly #options: ApplicationLimitsOptions;
  readonly #usage: ApplicationUsage;
  readonly #namesWithGauges: Set<string> = new Set();
  readonly #warned: WeakSet<ApplicationTally> = new WeakSet();
  #byName: ReadonlyMap<string, ApplicationTally> = new Map();
  /** By application: those of its databases that evict, by its own numbers. */
  readonly #evicting: Map<ApplicationTally, readonly number[]> = new Map();
  readonly #lockAllowances: Map<ApplicationTally, LockAllowance> = new Map();
  #isUneven = false;

  constructor(options: ApplicationLimitsOptions) {
    this.#options = options;
    this.#usage = new ApplicationUsage(options);
  }

  get usedBytes(): Record<string, number> {
    return Object.fromEntries([...this.#byName].map(([name, tally]) => [name, this.#usage.usedBy(tally)]));
  }

  /** What its data leaves of its limit. */
  bytesLeftTo(tally: ApplicationTally): number {
    const { removal, limitBytes } = tally.application;
    return removal === Removal.none ? limitBytes - this.#usage.usedBy(tally) : 0;
  }

  /** For each application that takes writes: what no eviction frees of its use. */
  get fills(): { readonly name: string; readonly used: number; readonly max: number }[] {
    return [...this.#byName.values()].flatMap((tally) => {
      const { name, limitBytes, removal } = tally.application;
      return removal === Removal.none ? [{ name, used: this.#unevictableBytes(tally), max: limitBytes }] : [];
    });
  }

  get nearLimit(): Record<string, number> {
    const near = [...this.#byName].filter(([, tally]) => this.#stateOf(tally) !== 'ok');
    return Object.fromEntries(near.map(([name, tally]) => [name, this.#shareUsedBy(tally)]));
  }

  /** What an application may know of itself. */
  roomOf(name: string | undefined): Pick<ApplicationsReport, 'all' | 'usedBytes'> | undefined {
    const tally = name === undefined ? undefined : this.#byName.get(name);
    return (
      tally && {
        all: [{ ...tally.application, salts: [] }],
        usedBytes: { [tally.application.name]: this.#usage.usedBy(tally) },
      }
    );
  }

  /** The bytes of an application's database, wherever it lies; undefined for any other. */
  sizeOfDatabase(database: number): number | undefined {
    const tally = this.#options.store.applications.ownerOfDatabase(database);
    return tally && this.#usage.sizeOf(tally, database - tally.application.first);
  }

  get warning(): string | undefined {
    const { memoryBytesMax } = this.#options.store.bounds;
    if (this.#byName.size === 0 || memoryBytesMax === 0) return undefined;
    const bytes = this.#bytesWhenFull;
    const fitting = applicationBytesWithin(memoryBytesMax);
    if (bytes <= fitting) return undefined;
    const remedy = this.#isUneven ? 'spread them with memdb rebalance' : 'lower them, or add memory or nodes';
    return `the limits of the applications add up to ${showBytes(bytes)} on this node, and only ${showBytes(fitting)} fits its storage.max_memory of ${showBytes(memoryBytesMax)}, so one can fill it for all: ${remedy}`;
  }

  /**
   * The live data for which this node would still have room with all applications at their limits, whose indexes of ranges are then
   * so much larger. Undefined if it sets no bound.
   */
  spareBytesBeside(indexGrowthBytes: number): number | undefined {
    const { bounds, evicts, liveBytes, nameTreeBytes } = this.#options.store;
    if (bounds.memoryBytesMax === 0 || evicts) return undefined;
    const used = [...this.#byName.values()].reduce((sum, { total }) => sum + total, 0);
    const otherBytes = Math.max(0, liveBytes - nameTreeBytes - DATA_PER_LIMIT_BYTE * used);
    const planned =
      DATA_PER_LIMIT_BYTE * Math.max(used, this.#bytesWhenFull) + nameTreeBytes + indexGrowthBytes + otherBytes;
    return Math.max(0, Math.floor(dataBytesWithin(bounds.memoryBytesMax) - planned));
  }

  /** What this node would hold if all applications grew to their limits: in database 0 of their Redis stores, or in their main stores. */
  get #bytesWhenFull(): number {
    const { sets } = this.#options;
    const held = Array.from({ length: sets.partitions }, (_, at) => sets.ofPartition(at)).filter(
      ({ selfIndex }) => selfIndex !== -1,
    );
    let [placed, byRedis, byMain] = [0, 0, 0];
    for (const tally of this.#byName.values()) {
      const { removal, limitBytes } = tally.application;
      if (removal !== Removal.none) continue;
      const isHere = sets.ofHash(this.#usage.rootsOf(tally)[0].hash).selfIndex !== -1;
      const left = this.bytesLeftTo(tally);
      placed += isHere ? limitBytes : 0;
      byRedis += tally.total + (isHere ? left : 0);
      byMain += tally.total + (left * held.length) / sets.partitions;
    }
    const expected = Math.round(Math.max(byRedis, byMain));
    return expected > (1 + HASHING_SLACK) * placed ? expected : placed;
  }

  /** Returns the limits of the atomic databases: those of `settings`, lowered to what their applications have left at each moment. */
  onEpoch(topology: WireTopology, settings: ReadonlyMap<number, DatabaseLimit>): Map<number, DatabaseLimit> {
    const { applications } = this.#options.store;
    const limits = new Map(settings);
    this.#usage.onEpoch(topology);
    this.#closed.onEpoch(topology);
    this.#isUneven = hasUnevenApplications(topology);
    this.#byName = new Map(applications.tallies.map((tally) => [tally.application.name, tally]));
    this.#evicting.clear();
    for (const [name, tally] of this.#byName) {
      const evicting: number[] = [];
      for (const [number, { database }] of this.#usage.rootsOf(tally).entries()) {
        const limit = this.#limitOf(tally, number, settings.get(database));
        limits.set(database, limit);
        oomErrorsOf(this.#options.telemetry, database);
        if (limit.policy !== 'noeviction') evicting.push(number);
      }
      this.#evicting.set(tally, evicting);
      this.#registerGauges(name);
      refusedRangesOf(this.#options.telemetry, name);
      refusedWritesOf(this.#options.telemetry, name);
    }
    this.#chooseRelief();
    return limits;
  }

  /**
   * The one rule by which a node refuses a write for the sake of an application, before the write begins. `sentInEpoch` is
   * that of the node which has forwarded it, or 0. The limit binds only a caller that `isLimited`. Hot path.
   */
  refusalOfWrite(
    kind: WriteKind,
    hash: number,
    view: DataView,
    start: number,
    length: number,
    sentInEpoch: number,
    isLimited: boolean,
  ): ReplyError | undefined {
    const isCounter = kind === 'add' || kind === 'subtraction' || kind === 'serial-add';
    const closed = isCounter ? undefined : this.#closed.refusalOf(view, start, length, sentInEpoch);
    if (kind === 'repeat') return closed && CLOSED_AFTER_ATTEMPT;
    if (closed !== undefined) return closed;
    const tally = this.#options.store.applications.ownerOf(isCounter, view, start, length);
    if (tally === undefined) return undefined;
    if (kind === 'evaluated') return undefined;
    if (kind === 'no-value') return this.#refusalOfTombstone(tally, hash, view, start, length);
    const refusal = this.#refusalOfGrowth(tally, isLimited);
    if (refusal !== APPLICATION_FULL) return refusal;
    const goesOn = isCounter && kind !== 'add' && this.#goesOn(kind, hash, view, start, length);
    return goesOn ? undefined : this.#refusalAtLimit(tally, hash);
  }

  /** Whether a proposer may let a command grow this key. Hot path. */
  mayGrow({ view, start, length }: Span): boolean {
    const tally = this.#options.store.applications.ownerOf(false, view, start, length);
    return tally === undefined || this.#refusalOfGrowth(tally, true) === undefined;
  }

  /** Whether a new lock whose line has so many bytes may pass the limit of its application. */
  grantsLock(key: Span, hash: number, bytes: number): boolean {
    const tally = this.#options.store.applications.ownerOf(false, key.view, key.start, key.length);
    if (tally === undefined || tally.application.removal !== Removal.none) return false;
    const allowance = this.#lockAllowances.get(tally) ?? new LockAllowance();
    this.#lockAllowances.set(tally, allowance);
    return allowance.take(key, hash, bytes);
  }

  /** What to tell the caller of a command that may not. */
  refusalOfGrowth({ view, start, length }: Span, hash: number): ReplyError | undefined {
    const tally = this.#options.store.applications.ownerOf(false, view, start, length);
    if (tally === undefined) return undefined;
    const refusal = this.#refusalOfGrowth(tally, true) ?? APPLICATION_FULL;
    return refusal === APPLICATION_FULL ? this.#refusalAtLimit(tally, hash) : refusal;
  }

  #refusalOfGrowth(tally: ApplicationTally, isLimited: boolean): ReplyError | undefined {
    const { removal, limitBytes } = tally.application;
    if (removal !== Removal.none) return APPLICATION_REMOVED;
    if (!isLimited || this.#usage.usedBy(tally) < limitBytes) return undefined;
    // A restore brings back all that the application had, which may have been a little more.
    return isRestoring(tally.application) ? undefined : APPLICATION_FULL;
  }

  /** A client repeats the write unless the refusal is lasting: what the nodes free within seconds would leave the application full. */
  #refusalAtLimit(tally: ApplicationTally, hash: number): ReplyError {
    const { store, turn } = this.#options;
    this.#countRefusal(tally);
    const purged = store.applications.isPurgeBlocked ? 0 : tally.deleted.total;
    const forgotten = tally.needsForgetting ? tally.forgettable.total : 0;
    // A running limiter expires again and again, so counters promise no more room than they take.
    const ending = turn.nowMs - tally.expiredCounterFoundMs < EXPIRING_FOR_MS ? tally.expiringCounters.total : 0;
    // Extrapolates from this node's partitions to the cluster.
    const freed = ((purged + forgotten + ending) * this.#usage.usedBy(tally)) / Math.max(1, tally.total);
    const isExpiring = turn.nowMs - tally.expiredFoundMs < EXPIRING_FOR_MS;
    if (isExpiring || this.#unevictableBytes(tally) - freed < tally.application.limitBytes) return APPLICATION_FULL;
    const isSure = this.#usage.isReplicaOfAll || this.#repeated.confirms(hash, turn.nowMs);
    return isSure ? APPLICATION_STAYS_FULL : APPLICATION_FULL;
  }

  /**
   * A counter goes on in a full application, while its register is no larger than one time to live makes it. One that has only entries
   * may get a register.
   */
  #goesOn(kind: WriteKind, hash: number, view: DataView, start: number, length: number): boolean {
    const { entries } = this.#options.store;
    SCRATCH_ENTRIES.clear();
    entries.collectEntries(hash, view, start, length, SCRATCH_ENTRIES);
    if (entries.hasRegister) return (entries.register?.parts.size ?? 0) <= TIMES_PER_LIFETIME_MAX;
    return kind === 'serial-add' && partsOfEntries(SCRATCH_ENTRIES, this.#options.turn.wallMs).size !== 0;
  }

  /** Why a write that stores no value must not leave a tombstone for a key that has no record. Only a replica knows. */
  #refusalOfTombstone(
    tally: ApplicationTally,
    hash: number,
    view: DataView,
    start: number,
    length: number,
  ): ReplyError | undefined {
    const { store, sets } = this.#options;
    if (databaseAt(view, start, length) !== 0) return undefined;
    const { limitBytes } = tally.application;
    if (tally.deleted.total < TOMBSTONE_SHARE * limitBytes || this.#usage.usedBy(tally) < limitBytes) return undefined;
    if (!sets.ofHash(hash).coordinates || store.lookup(hash, view, start, length)) return undefined;
    this.#countRefusal(tally);
    return TOO_MANY_TOMBSTONES;
  }

  /** A write was refused at the limit of this database, which may be that of an application. */
  onDatabaseFull(database: number): void {
    const tally = this.#options.store.applications.ownerOfDatabase(database);
    if (tally !== undefined) this.#countRefusal(tally);
  }

  #countRefusal({ application }: ApplicationTally): void {
    refusedWritesOf(this.#options.telemetry, application.name).value++;
  }

  tick(nowMs: number): void {
    if (!this.#usage.tick(nowMs)) return;
    this.#chooseRelief();
    for (const tally of this.#byName.values()) this.#logNearness(tally);
    for (const [tally, allowance] of this.#lockAllowances) {
      if (this.#byName.get(tally.application.name) === tally && this.bytesLeftTo(tally) <= 0)
        allowance.review(this.#options.store);
      else this.#lockAllowances.delete(tally);
    }
  }

  /** A quick purge shortens what the neighbours' watches and retries can rely on. So it needs more than a full application. */
  #chooseRelief(): void {
    const { applications } = this.#options.store;
    applications.isAnyHalfFull = applications.needsForgetting = applications.needsPurges = false;
    for (const tally of applications.tallies) {
      const { limitBytes, removal } = tally.application;
      const used = removal === Removal.none ? this.#usage.usedBy(tally) : 0;
      const room = Math.max(limitBytes - used, CROWDING_SHARE_MIN * limitBytes);
      // Extrapolates from this node's partitions to the cluster.
      const isCrowdedBy = (bytes: number): boolean => bytes !== 0 && (used * bytes) / tally.total >= room;
      tally.isHalfFull = 2 * used >= limitBytes;
      tally.needsForgetting = isCrowdedBy(tally.forgettable.total);
      applications.isAnyHalfFull ||= tally.isHalfFull;
      applications.needsForgetting ||= tally.needsForgetting;
      applications.needsPurges ||= isCrowdedBy(tally.deleted.total + tally.expiringCounters.total);
    }
  }

  #shareUsedBy(tally: ApplicationTally): number {
    const { removal, limitBytes } = tally.application;
    return removal === Removal.none ? this.#unevictableBytes(tally) / Math.max(1, limitBytes) : 0;
  }

  #stateOf(tally: ApplicationTally): LimitReport['state'] {
    const share = this.#shareUsedBy(tally);
    return share >= 1 ? 'reached' : isNearLimit(share, this.#warned.has(tally)) ? 'near' : 'ok';
  }

  /** A full application crosses its limit all the time, so only its way there and back is logged. */
  #logNearness(tally: ApplicationTally): void {
    const isNear = this.#stateOf(tally) !== 'ok';
    if (isNear === this.#warned.has(tally)) return;
    if (isNear) this.#warned.add(tally);
    else this.#warned.delete(tally);
    const { name, limitBytes: max } = tally.application;
    const fields = { limit: 'application', application: name, used: this.#unevictableBytes(tally), max };
    this.#options.telemetry.log(isNear ? 'warn' : 'info', isNear ? 'limit-near' : 'limit-ok', fields);
  }

  #unevictableBytes(tally: ApplicationTally): number {
    let bytes = this.#usage.usedBy(tally);
    for (const number of this.#evicting.get(tally) ?? []) bytes -= this.#usage.sizeOf(tally, number);
    return Math.max(0, bytes);
  }

  #limitOf(tally: ApplicationTally, number: number, setting: DatabaseLimit = NO_DATABASE_LIMIT): DatabaseLimit {
    const { removal, limitBytes, eviction } = tally.application;
    if (removal !== Removal.none) return { policy: 'noeviction', bytesMax: 0 };
    const usage = this.#usage;
    const policy = setting.policy === 'noeviction' ? eviction : setting.policy;
    const share = { usedBytes: -1, bytes: 0 };
    const bytesMax = (): number => {
      const [used, size] = [usage.usedBy(tally), usage.sizeOf(tally, number)];
      const left = limitBytes - used + size;
      if (policy === 'noeviction') return left;
      if (used !== share.usedBytes) Object.assign(share, { usedBytes: used, bytes: this.#shareOf(tally, number) });
      // Another database may be slow to give up its excess, or unable to. This one then only stops growing.
      return Math.min(share.bytes, Math.max(size, evictingRoomOf(left)));
    };
    return {
      policy,
      get bytesMax(): number {
        return Math.min(setting.bytesMax, Math.max(0, Math.floor(bytesMax())));
      },
    };
  }

  /** The size at which a database fills the room of those that evict, once every larger one has come down to it. */
  #shareOf(tally: ApplicationTally, number: number): number {
    const sizes = (this.#evicting.get(tally) ?? []).map((other) =>
      other === number ? Number.POSITIVE_INFINITY : this.#usage.sizeOf(tally, other),
    );
    return equalShare(evictingRoomOf(tally.application.limitBytes - this.#unevictableBytes(tally)), sizes);
  }

  #registerGauges(application: string): void {
    if (this.#namesWithGauges.has(application)) return;
    this.#namesWithGauges.add(application);
    const gauge = (name: string, help: string, read: (tally: ApplicationTally) => number): void =>
      this.#options.telemetry.gauge(
        name,
        help,
        () => {
          const tally = this.#byName.get(application);
          return tally && read(tally);
        },
        { application },
      );
    gauge('application_used_bytes', 'What an application stores in the whole cluster.', (tally) =>
      this.#usage.usedBy(tally),
    );
    gauge('application_limit_state', '1: an application will soon refuse writes at its limit; 2: it does.', (tally) =>
      LIMIT_STATES.indexOf(this.#stateOf(tally)),
    );
    gauge('application_limit_bytes', 'The limit of an application.', (tally) => tally.application.limitBytes);
  }
}
