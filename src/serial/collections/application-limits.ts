import type { ApplicationsReport } from '@memdb/protocol';
import {
  BodyReader,
  BodyWriter,
  type Message,
  NO_APPLICATIONS,
  Opcode,
  partitionOfHash,
  Removal,
  viewOf,
  type WireTopology,
} from '@memdb/protocol';
import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import { showBytes } from '../../model/byte-text.js';
import { Condition, Effect } from '../../model/change.js';
import { databaseAt } from '../../model/database-prefix.js';
import { APPLICATION_FULL_MESSAGE, type DatabaseLimit, NO_DATABASE_LIMIT } from '../../model/eviction-policy.js';
import { type Notices, USAGE_TOPIC } from '../../model/notices.js';
import type { Telemetry } from '../../ports/telemetry.js';
import { type ReplyError, refusal } from '../../requests/replies.js';
import type { ApplicationTally } from '../../storage/index/application-bytes.js';
import type { Store } from '../../storage/store.js';
import type { SerialOperation } from '../operation.js';
import { type RootKey, rootKeyOf } from '../spreading/root-keys.js';

export interface ApplicationLimitsOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly notices: Notices;
  readonly telemetry: Telemetry;
  readonly reachable: (member: number) => boolean;
}

interface Usage {
  readonly roots: readonly RootKey[];
  /** By partition: the last figure of this node if it is a replica, and otherwise of one that is. */
  readonly known: Float64Array;
  /** What the application uses beyond the tally of this node. */
  beyondTally: number;
}

const [REPORT_MS, RESTING_REPORT_MS] = [100, 5000];
const SLOTS_COUNTED_PER_TICK = 40_000;
/** A database that evicts takes this share of what the rest leaves. So several end up equally large, and plain writes find room. */
const EVICTING_SHARE = 0.9;
/** The limits fit a node if they leave the rest of its memory for checkpoints and compaction. */
const FITTING_SHARE = 0.5;

/** The share of its limit that the tombstones of a full application may take on one node. */
const TOMBSTONE_SHARE = 1 / 8;

const TOO_MANY_TOMBSTONES: ReplyError = refusal(
  'memory-full',
  'this node has no such key, and its application has no room for another tombstone; they are purged while all replicas are up',
);
const APPLICATION_FULL: ReplyError = refusal('memory-full', APPLICATION_FULL_MESSAGE);
const APPLICATION_STAYS_FULL = { ...APPLICATION_FULL, isLasting: true };
const APPLICATION_REMOVED: ReplyError = refusal(
  'not-permitted',
  'this name belongs to an application that is being removed',
);

/** Knows what each application stores in the whole cluster, and so how much more it may (docs/design/applications.md#the-limit). */
export class ApplicationLimits {
  readonly #options: ApplicationLimitsOptions;
  readonly #keyOverheadOf: (root: RootKey) => number;
  /** By atomic database: what its keys count beside their bytes. */
  readonly #overheads: number[] = [];
  readonly #namesWithGauges: Set<string> = new Set();
  #usages: Map<ApplicationTally, Usage> = new Map();
  #revision = 0;
  #reportedMs: number = Number.NEGATIVE_INFINITY;
  #reportedLsn = -1;
  #isReplicaOfAll = true;

  constructor(options: ApplicationLimitsOptions, keyOverheadOf: (root: RootKey) => number) {
    this.#options = options;
    this.#keyOverheadOf = keyOverheadOf;
  }

  get usedBytes(): Record<string, number> {
    return Object.fromEntries([...this.#usages.keys()].map((tally) => [tally.application.name, this.#usedBy(tally)]));
  }

  /** What an application may know of itself. */
  roomOf(name: string | undefined): Pick<ApplicationsReport, 'all' | 'usedBytes'> | undefined {
    const tally = [...this.#usages.keys()].find(({ application }) => application.name === name);
    return (
      tally && {
        all: [{ ...tally.application, salts: [] }],
        usedBytes: { [tally.application.name]: this.#usedBy(tally) },
      }
    );
  }

  /** An atomic database is not divided, so a node that holds one may have to hold all of its application. */
  get warning(): string | undefined {
    const { sets, store } = this.#options;
    if (this.#usages.size === 0) return undefined;
    const held = Array.from({ length: sets.partitions }, (_, at) => sets.ofPartition(at)).filter(
      ({ selfIndex }) => selfIndex !== -1,
    );
    let bytes = 0;
    for (const [{ application }, { roots }] of this.#usages) {
      const share = roots.some(({ hash }) => sets.ofHash(hash).selfIndex !== -1) ? 1 : held.length / sets.partitions;
      if (application.removal === Removal.none) bytes += share * application.limitBytes;
    }
    const { memoryBytesMax } = store.bounds;
    if (memoryBytesMax === 0 || bytes <= FITTING_SHARE * memoryBytesMax) return undefined;
    return `the limits of the applications add up to ${showBytes(bytes)} on this node, over half of its storage.max_memory of ${showBytes(memoryBytesMax)}, so one can fill it for all: lower them, or add memory`;
  }

  /** Returns the limits of the atomic databases: those of `settings`, lowered to what their applications have left at each moment. */
  onEpoch(
    { applications = NO_APPLICATIONS, hashSeed, partitions }: WireTopology,
    settings: ReadonlyMap<number, DatabaseLimit>,
  ): Map<number, DatabaseLimit> {
    const { store, sets, notices } = this.#options;
    const [earlier, limits] = [this.#usages, new Map(settings)];
    store.applications.configure(applications.all);
    this.#revision = applications.revision;
    this.#reportedLsn = -1;
    this.#usages = new Map();
    for (const tally of store.applications.tallies) {
      const { name, first, count } = tally.application;
      const roots = Array.from({ length: count }, (_, at) => rootKeyOf(first + at, hashSeed));
      this.#usages.set(tally, earlier.get(tally) ?? { roots, known: new Float64Array(partitions), beyondTally: 0 });
      for (const { database } of roots) limits.set(database, this.#limitOf(tally, database, settings.get(database)));
      this.#registerGauges(name);
    }
    this.#isReplicaOfAll = sets.sets.every(({ coordinates }) => coordinates);
    if (this.#usages.size === 0 || this.#isReplicaOfAll) notices.unlisten(USAGE_TOPIC, this);
    else notices.listen(USAGE_TOPIC, this);
    return limits;
  }

  /** Why a key or counter must not grow. Without `isLimited`, only a removal is a reason. Hot path. */
  refusalOf(
    isCounter: boolean,
    view: DataView,
    start: number,
    length: number,
    isLimited: boolean,
  ): ReplyError | undefined {
    const { store } = this.#options;
    const tally = store.applications.ownerOf(isCounter, view, start, length);
    if (tally === undefined) return undefined;
    const { removal, limitBytes, eviction } = tally.application;
    if (removal !== Removal.none) return APPLICATION_REMOVED;
    if (!isLimited || this.#usedBy(tally) < limitBytes) return undefined;
    return eviction === 'noeviction' && this.#isReplicaOfAll && store.tombstones === 0
      ? APPLICATION_STAYS_FULL
      : APPLICATION_FULL;
  }

  /** Like `refusalOf`. Commands are judged by their proposer, and an operation that may have been applied must get there. Hot path. */
  refusalOfOperation(operation: SerialOperation, opcode: number, isLimited: boolean): ReplyError | undefined {
    if (this.#usages.size === 0 || !operation.isWrite || operation.mayBeApplied || opcode === Opcode.counterDelete)
      return undefined;
    const { task, hash, change } = operation;
    const { view, start, length } = operation.key;
    const replaces =
      change.effect === Effect.put &&
      change.condition === Condition.value &&
      change.value.length <= change.compared.length;
    return task === 'add' || (task === 'change' && change.effect >= Effect.put && !replaces)
      ? this.refusalOf(task === 'add', view, start, length, isLimited)
      : this.refusalOfTombstone(hash, view, start, length);
  }

  /** Why a write that stores no value must not leave a tombstone for a key that has no record. Only a replica knows. Hot path. */
  refusalOfTombstone(hash: number, view: DataView, start: number, length: number): ReplyError | undefined {
    const { store, sets } = this.#options;
    const tally = store.applications.ownerOf(false, view, start, length);
    if (tally === undefined || databaseAt(view, start, length) !== 0) return undefined;
    const { limitBytes } = tally.application;
    if (tally.deleted < TOMBSTONE_SHARE * limitBytes || this.#usedBy(tally) < limitBytes) return undefined;
    return sets.ofHash(hash).coordinates && !store.lookup(hash, view, start, length) ? TOO_MANY_TOMBSTONES : undefined;
  }

  tick(nowMs: number): void {
    const { self, sets, store, notices, reachable } = this.#options;
    if (!store.applications.isCounted) this.#reportedLsn = -1;
    store.applications.countSome(SLOTS_COUNTED_PER_TICK);
    const pauseMs = store.lastLsn === this.#reportedLsn ? RESTING_REPORT_MS : REPORT_MS;
    if (this.#usages.size === 0 || nowMs - this.#reportedMs < pauseMs) return;
    this.#reportedMs = nowMs;
    this.#reportedLsn = store.lastLsn;
    for (const [tally, usage] of this.#usages) this.#refresh(tally, usage);
    if (!store.applications.isCounted || !notices.hasListeners(USAGE_TOPIC)) return;
    const report = new BodyWriter().u32(this.#revision);
    for (let partition = 0; partition < sets.partitions; partition++) {
      if (sets.preference(partition).find((member) => member === self || reachable(member)) !== self) continue;
      report.u32(partition);
      for (const { known } of this.#usages.values()) report.u64(known[partition]);
    }
    notices.notify(USAGE_TOPIC, report.finish());
  }

  onMessage(_topic: string, { payload }: Message): void {
    const body = new BodyReader('usage', payload, viewOf(payload), 0, payload.length);
    if (body.u32('revision') !== this.#revision) return;
    while (body.at < payload.length) {
      const partition = body.u32('partition');
      for (const usage of this.#usages.values()) {
        const bytes = body.u64('bytes');
        if (this.#options.sets.ofPartition(partition).coordinates) continue;
        usage.beyondTally += bytes - usage.known[partition];
        usage.known[partition] = bytes;
      }
    }
  }

  /** The next report follows soon. */
  onGap(): void {}

  #refresh(tally: ApplicationTally, usage: Usage): void {
    const { sets, store } = this.#options;
    const { known, roots } = usage;
    for (let partition = 0; partition < known.length; partition++)
      if (sets.ofPartition(partition).coordinates) known[partition] = tally.byPartition[partition];
    for (const root of roots) {
      const isHeld = sets.ofHash(root.hash).coordinates && store.applications.byDatabase[root.database] !== 0;
      this.#overheads[root.database] = isHeld ? this.#keyOverheadOf(root) : 0;
      known[partitionOfHash(root.hash, known.length)] += this.#overheads[root.database];
    }
    usage.beyondTally = known.reduce((sum, bytes) => sum + bytes, -tally.total);
  }

  #usedBy(tally: ApplicationTally): number {
    return Math.max(0, tally.total + (this.#usages.get(tally)?.beyondTally ?? 0));
  }

  #limitOf(tally: ApplicationTally, database: number, setting: DatabaseLimit = NO_DATABASE_LIMIT): DatabaseLimit {
    const { removal, limitBytes, eviction } = tally.application;
    if (removal !== Removal.none) return { policy: 'noeviction', bytesMax: 0 };
    const { byDatabase } = this.#options.store.applications;
    const policy = setting.policy === 'noeviction' ? eviction : setting.policy;
    const share = policy === 'noeviction' ? 1 : EVICTING_SHARE;
    const left = (): number =>
      limitBytes - this.#usedBy(tally) + byDatabase[database] + (this.#overheads[database] ?? 0);
    return {
      policy,
      get bytesMax(): number {
        return Math.min(setting.bytesMax, Math.max(0, Math.floor(share * left())));
      },
    };
  }

  #registerGauges(application: string): void {
    if (this.#namesWithGauges.has(application)) return;
    this.#namesWithGauges.add(application);
    const { telemetry, store } = this.#options;
    const gauge = (name: string, help: string, read: (tally: ApplicationTally) => number): void =>
      telemetry.gauge(
        name,
        help,
        () => store.applications.tallies.filter((one) => one.application.name === application).map(read)[0],
        { application },
      );
    gauge('application_used_bytes', 'What an application stores in the whole cluster.', (tally) => this.#usedBy(tally));
    gauge('application_limit_bytes', 'The limit of an application.', (tally) => tally.application.limitBytes);
  }
}
