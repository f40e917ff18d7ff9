import { SERIAL_OPERATIONS_MAX } from '@memdb/protocol';
import {
  FORMAT_COLLECTIONS,
  FORMAT_DATABASE_LIMITS,
  FORMAT_WHOLE_REDIS,
} from '../../../../src/model/cluster-format.js';
import { type PurgeTiming, WATCH_LIMITS, type WatchLimits } from '../../../../src/model/limits.js';
import { SERIAL_REMEMBERED_IDS } from '../../../../src/serial/limits.js';
import { CachedKeys } from '../actors/atomic/cached-keys.js';
import { ConsumerGroups } from '../actors/atomic/consumer-groups.js';
import { EvictedKeys } from '../actors/atomic/evicted-keys.js';
import { HeardEvents } from '../actors/atomic/heard-events.js';
import { LimitedDatabases } from '../actors/atomic/limited-databases.js';
import { ReadKeys } from '../actors/atomic/read-keys.js';
import { SharedConnections } from '../actors/atomic/shared-connections.js';
import { LibraryLocks } from '../actors/client/library-locks.js';
import { LibraryTransactions } from '../actors/client/library-transactions.js';
import type { CollectionMix } from '../actors/collections/collection-load.js';
import { EndlessScripts } from '../actors/collections/endless-scripts.js';
import { ExpiringFields } from '../actors/collections/expiring-fields.js';
import { Functions } from '../actors/collections/functions.js';
import type { FaultKind } from '../faults/fault-plan.js';
import type { SimRandom } from '../world/sim-random.js';
import type { Membership, Setup } from './topologies.js';
import type { ClientMix } from './workload.js';

/** The settings, clients and faults of one run, drawn from its seed. Its topology and formats are drawn apart. */
export interface Profile extends ClientMix {
  readonly nodes: number;
  /** The initial replication factor. */
  readonly replicationFactor: number;
  /** Number of operations that a serial key remembers at most. */
  readonly serialOperationsMax: number;
  readonly keys: number;
  /** Length of most keys; 0: as short as possible. */
  readonly keyBytes: number;
  readonly segmentBytes: number;
  /** Expected number of operations in the load phase. */
  readonly operations: number;
  /** Virtual duration of the load phase. */
  readonly loadMs: number;
  /** Fault kinds that every run has, and whether more are drawn. Undefined: all kinds are drawn. */
  readonly faults?: { readonly always: readonly FaultKind[]; readonly others: boolean };
  /** Mean time between two faults. */
  readonly faultMs: number;
  /** Longest duration of a sync. A slow disk leaves more for a power cut to lose. */
  readonly syncMsMax: number;
  /** Power cuts with durability `interval`: acknowledged writes may be lost, so some checks are skipped. */
  readonly forgets: boolean;
  readonly partitions: number;
  readonly compression: boolean;
  /** Bounds on what a node holds; 0: none. */
  readonly memoryBytesMax: number;
  readonly entriesMax: number;
  readonly eviction: 'reject' | 'lru' | 'allkeys-lru';
  /** The timing of purges; undefined: as in a real node. */
  readonly purgePace?: PurgeTiming | undefined;
  /** Mean time between two epochs that change only a setting; 0: there are none. */
  readonly epochMs: number;
  /** Number of counters, and the mean time between two requests to them. */
  readonly counters: number;
  readonly counterMs: number;
  /** The lowest cluster format in which the clients can do their work; undefined: any. */
  readonly formatMin?: number;
  /** For a load that is about one kind of membership; undefined: it is drawn. */
  readonly membership?: Membership;
  /** What replaces the usual choices in the topology `moves`. */
  readonly whileMoving?: Partial<Setup>;
  /** For a load of megabytes: the slow values of `transfer.rate`, at which a move must still end within the checks' time. */
  readonly slowRates?: readonly string[];
  /** The nodes have Sentinel on, and clients follow it. */
  readonly sentinel?: boolean;
  /** Number of programs that follow the change feed, and the nodes' limits for it; undefined: none. */
  readonly watch?: { readonly programs: number; readonly limits: WatchLimits };
}

type ProfileMaker = (random: SimRandom) => Profile;

/** Default duration of the load phase. */
const LOAD_MS = 6000;

const mixed: ProfileMaker = (random) => {
  const valueBytesMax = random.pick([4096, 16_384, 65_536]);
  return {
    valueBytesMax,
    // Small segments fill up, and a full disk has no space for the next one.
    segmentBytes: random.pick([8, 16, 32]) * Math.max(16_384, valueBytesMax),
    nodes: random.chance(0.35) ? 5 : 3,
    replicationFactor: 3,
    bareClients: 1 + random.below(4),
    realClients: 1 + random.below(3),
    serialClients: 0,
    redisClients: 0,
    serialTtlShare: 0,
    serialKeys: 3,
    areShortLived: false,
    serialKeyOperations: 50,
    serialOperationsMax: SERIAL_OPERATIONS_MAX,
    serialStrayShare: 0,
    keys: random.pick([3, 12, 60, 200]),
    keyBytes: 0,
    largeShare: random.pick([0, 0.02, 0.05]),
    batchShare: 0.03,
    ttlShare: random.pick([0, 0, 0.1]),
    deleteShare: random.pick([0.1, 0.2, 0.4]),
    scanShare: 0.005,
    operations: 2600,
    loadMs: LOAD_MS,
    silenceMs: 0,
    faultMs: random.pick([200, 500, 1200]),
    syncMsMax: random.pick([3, 3, 15, 40]),
    forgets: false,
    partitions: 16,
    compression: false,
    memoryBytesMax: 0,
    entriesMax: 0,
    eviction: 'reject',
    backupMs: 0,
    epochMs: 0,
    counters: 2,
    counterMs: 60,
  };
};

/** Segments fill up quickly, and most of their records are soon overwritten. */
const churn: ProfileMaker = (random) => ({
  ...mixed(random),
  keys: random.pick([12, 60]),
  largeShare: 0.4,
  deleteShare: 0.5,
  valueBytesMax: 4096,
  segmentBytes: 131_072,
  compression: random.chance(0.5),
});

const serial: ProfileMaker = (random) => ({
  ...mixed(random),
  keys: 12,
  bareClients: 1,
  realClients: 0,
  serialClients: 2 + random.below(6),
  largeShare: 0,
  ttlShare: 0,
  scanShare: 0,
  operations: 2000,
  faultMs: random.pick([200, 500]),
});

/** `serial`, with links so slow that news arrives through other nodes first. */
const serialDetours: ProfileMaker = (random) => ({
  ...serial(random),
  faults: { always: ['detour'], others: random.chance(0.5) },
});

/** `serial`, with frequent new epochs. */
const serialEpochs: ProfileMaker = (random) => ({ ...serial(random), epochMs: random.pick([50, 200, 800]) });

/** Clients of the Redis endpoint, beside one bare client. */
const redis: ProfileMaker = (random) => ({
  ...serial(random),
  serialClients: 0,
  redisClients: 3 + random.below(4),
  operations: 1800,
  epochMs: random.pick([0, 0, 0, 800]),
  faultMs: random.pick([300, 800]),
});

/** Makes the serial keys of a profile come and go. Purges follow within moments, and overtake writes and rounds. */
function shortLived(profile: Profile, random: SimRandom): Profile {
  const [intervalMs, remembersMs] = [random.pick([10, 40, 150]), random.pick([0, 30, 300])];
  const ageMs = random.pick([0, 0, 20, 100]);
  return {
    ...profile,
    areShortLived: true,
    serialKeys: random.pick([3, 8, 20]),
    serialKeyOperations: 30,
    serialTtlShare: random.pick([0, 0.5, 0.8]),
    serialStrayShare: random.pick([0, 0, 0.1]),
    partitions: random.pick([1, 2, 4]),
    faultMs: random.pick([300, 800, 2000]),
    purgePace: {
      tickMs: 10,
      intervalMs,
      intervalShortMs: intervalMs,
      ageMs,
      remembersMs,
      remembersShortMs: remembersMs,
    },
  };
}

/**
 * Backups while partitions with few replicas move. In the silences the replicas purge and compact deleted keys, while
 * former replicas, which write little, keep the deleted values in their logs. Few clients write and disks are fast,
 * because an older version that arrives late keeps a tombstone in the log.
 */
const BACKUP_OF_MOVED: Partial<Setup> = {
  spares: 2,
  replicationFactor: 2,
  replicationFactors: [2],
  partitions: 2,
  moveMs: 2500,
  bareClients: 1,
  keys: 60,
  largeShare: 1,
  valueBytesMax: 8192,
  operations: 1500,
  loadMs: 25_000,
  silenceMs: 2000,
  faultMs: 3000,
  syncMsMax: 3,
  backupMs: 1500,
};

/** Adds clients of collections to a load of serial keys, in place of its serial clients. Segments fill up quickly. */
function withCollections(profile: Profile, random: SimRandom, hasRedis: boolean): Profile {
  return {
    ...profile,
    serialClients: 0,
    formatMin: FORMAT_COLLECTIONS,
    collections: { clients: 4 + random.below(4), hasRedis, endShare: random.pick([0.01, 0.04, 0.15]) },
    valueBytesMax: 16_384,
    segmentBytes: random.pick([262_144, 262_144, 1_048_576]),
    // No bit can be flipped in a compressed file.
    compression: random.chance(0.2) && profile.faults?.always.includes('bit-rot') !== true,
    operations: 1500,
    counterMs: 500,
  };
}

/** The circumstances in which collections are tried. */
const AROUND_COLLECTIONS: readonly ProfileMaker[] = [
  serial,
  serial,
  serialDetours,
  serialEpochs,
  serial,
  (random) => shortLived(serial(random), random),
  (random) => ({
    ...serial(random),
    syncMsMax: 40,
    faults: { always: ['power-loss', 'all-lose-power'], others: true },
  }),
  (random) => ({ ...serial(random), loadMs: 15_000, faults: { always: ['cut-off'], others: random.chance(0.5) } }),
  (random) => ({ ...serial(random), faults: { always: ['disk-full'], others: random.chance(0.5) } }),
  (random) => ({
    ...serial(random),
    loadMs: 10_000,
    faults: { always: ['bit-rot', 'reset', 'slow-disk'], others: false },
  }),
];

function withIncidents(only: NonNullable<CollectionMix['only']>, random: SimRandom): Profile {
  return {
    ...withCollections(random.pick(AROUND_COLLECTIONS)(random), random, true),
    collections: { clients: 1, hasRedis: true, only, endShare: 0.04 },
    formatMin: FORMAT_WHOLE_REDIS,
    operations: 800,
  };
}

function serialWithWrongClocks(random: SimRandom): Profile {
  return {
    ...serial(random),
    faults: { always: ['clock-jump', 'clock-drift', 'cut-off'], others: random.chance(0.5) },
  };
}

/** Adds programs that follow the change feed to a profile. */
function watched(profile: Profile, random: SimRandom): Profile {
  const limits = {
    walkRecords: random.pick([4, 40, WATCH_LIMITS.walkRecords]),
    stepKeys: random.pick([4, 40, WATCH_LIMITS.stepKeys]),
    deletionsKeptMs: random.pick([0, 0, 3000, WATCH_LIMITS.deletionsKeptMs]),
  };
  return { ...profile, backupMs: 0, watch: { programs: 2 + random.below(4), limits } };
}

/** The loads that `watch` draws from. */
const WATCHED: readonly string[] = [
  ...['default', 'hot', 'wide', 'large', 'churn', 'expiry', 'clocks', 'scans', 'full', 'slow', 'losses', 'forgetful'],
  ...['purge', 'sediment', 'lru', 'rot', 'counters', 'upgrades', 'epochs'],
  ...['serial', 'serial-detours', 'serial-expiry', 'short-lived', 'quick-purges'],
];

/** Loads by name: `npm run sim -- --workload NAME`. A suffix chooses topology or formats (`run-names.ts`). */
export const PROFILES: Readonly<Record<string, ProfileMaker>> = {
  /** A bit of everything. */
  default: mixed,
  /** All clients write the same few keys. */
  hot: (random) => ({ ...mixed(random), keys: 1 + random.below(3) }),
  /** Many keys with few writes each, so that the next write does not hide a lost one. */
  wide: (random) => ({ ...mixed(random), keys: 600 }),
  /** Values of all sizes up to the limit. */
  large: (random) => ({ ...mixed(random), largeShare: 0.5, operations: 1000 }),
  churn,
  /** Only the client library, with many batches. */
  client: (random) => ({ ...mixed(random), bareClients: 0, realClients: 2 + random.below(4), batchShare: 0.2 }),
  /** Values that expire, and scans. */
  expiry: (random) => ({
    ...mixed(random),
    keys: random.pick([12, 60, 200]),
    realClients: 3 + random.below(3),
    ttlShare: 0.5,
    scanShare: 0.02,
  }),
  /** One clock at a time is wrong by minutes, hours or a day, while values expire and are purged. */
  clocks: (random) => ({
    ...mixed(random),
    keys: random.pick([12, 60]),
    partitions: random.pick([1, 2]),
    realClients: 3,
    ttlShare: 0.7,
    scanShare: 0.02,
    operations: 1500,
    loadMs: 30_000,
    silenceMs: 2000,
    faults: { always: ['clock-jump'], others: random.chance(0.5) },
    faultMs: 1200,
  }),
  /** Scans of more keys, and of more counters, than fit into a page. */
  scans: (random) => ({
    ...mixed(random),
    keys: 300,
    keyBytes: 300,
    counters: 80,
    counterMs: 10,
    partitions: random.pick([1, 2]),
    realClients: 3,
    scanShare: 0.05,
    operations: 1600,
  }),
  /** Only bare protocol clients. */
  bare: (random) => ({ ...mixed(random), bareClients: 2 + random.below(5), realClients: 0 }),
  /** Nodes die and restart under bare clients. No fault excuses a late answer. */
  deaths: (random) => ({
    ...mixed(random),
    bareClients: 4,
    realClients: 0,
    faults: { always: ['kill', 'power-loss'], others: false },
    faultMs: 500,
  }),
  /** Disks are full for long periods while clients write a lot. */
  full: (random) => ({
    ...churn(random),
    keys: random.pick([12, 60]),
    largeShare: 0.9,
    deleteShare: 0.1,
    bareClients: 3,
    operations: 3500,
    faults: { always: ['disk-full'], others: random.chance(0.5) },
    faultMs: 500,
  }),
  /** Few keys on slow disks, so that many writes are not durable yet. */
  slow: (random) => ({
    ...mixed(random),
    keys: 1 + random.below(3),
    bareClients: 4,
    deleteShare: 0.1,
    syncMsMax: 40,
    faults: { always: ['power-loss', 'slow-disk'], others: random.chance(0.5) },
  }),
  /** Coordinators die with writes that they have sent but not synced. Only anti-entropy spreads those. */
  losses: (random) => ({
    ...mixed(random),
    keys: 400,
    bareClients: 4,
    ttlShare: 0,
    syncMsMax: 40,
    faults: { always: ['power-loss', 'sync-error'], others: random.chance(0.3) },
    faultMs: 250,
  }),
  /** Power cuts with durability `interval`. Still no stamp is issued twice, and replicas end up equal. */
  forgetful: (random) => ({
    ...mixed(random),
    forgets: true,
    syncMsMax: 40,
    faults: { always: ['power-loss', 'all-lose-power'], others: random.chance(0.5) },
    faultMs: 500,
  }),
  /** Bursts on few keys, and silences in which deletions are purged while nodes come and go. */
  purge: (random) => ({
    ...mixed(random),
    keys: random.pick([4, 6, 12]),
    partitions: random.pick([1, 2]),
    ttlShare: random.pick([0, 0.1]),
    deleteShare: 0.5,
    operations: 1000,
    loadMs: 30_000,
    silenceMs: 4000,
    faults: { always: ['kill', 'power-loss'], others: random.chance(0.5) },
    faultMs: 1200,
  }),
  /** Purged values stay in the log for long, hidden by tombstones that compaction must keep. */
  sediment: (random) => ({
    ...churn(random),
    keys: 200,
    largeShare: 0.6,
    deleteShare: 0.2,
    partitions: random.pick([1, 2, 4]),
    operations: 1400,
    loadMs: 25_000,
    silenceMs: 2500,
    faults: { always: ['kill', 'power-loss'], others: random.chance(0.5) },
    faultMs: 1200,
  }),
  /** The least recently used keys are evicted. */
  lru: (random) => {
    const byEntries = random.chance(0.5);
    return {
      ...churn(random),
      keys: 400,
      largeShare: byEntries ? 0.1 : 0.8,
      ttlShare: 0,
      deleteShare: 0.1,
      scanShare: 0.01,
      memoryBytesMax: byEntries ? 0 : 700_000,
      entriesMax: byEntries ? 60 : 0,
      eviction: 'lru',
      operations: 3500,
      loadMs: 10_000,
    };
  },
  /** Writes are refused when memory is full. */
  reject: (random) => ({
    ...churn(random),
    keys: 200,
    deleteShare: 0.3,
    memoryBytesMax: random.chance(0.5) ? 0 : 900_000,
    entriesMax: 80,
    operations: 3500,
  }),
  /** Bits of one replica flip, in its memory or in its files. */
  rot: (random) => ({
    ...churn(random),
    serialClients: 2 + random.below(3),
    compression: false,
    largeShare: 0.1,
    keys: random.pick([12, 60, 200]),
    operations: 2000,
    loadMs: 15_000,
    faults: { always: ['bit-rot', 'reset', 'slow-disk'], others: false },
    faultMs: 700,
  }),
  /** Backups are taken over and over. */
  backup: (random) => {
    const busy: Profile = { ...churn(random), keys: random.pick([12, 60, 200]), realClients: 2 };
    return {
      ...busy,
      loadMs: 8000,
      backupMs: 500,
      // With slow syncs a backup sees more records that a power cut may lose before the next one.
      syncMsMax: random.pick([3, 40]),
      faults: { always: ['power-loss'], others: true },
      whileMoving: BACKUP_OF_MOVED,
    };
  },
  /** Clients add to counters at all nodes. Disks are slow, so many adds are not durable when a fault occurs. */
  counters: (random) => {
    const forgets = random.chance(0.2);
    // Bits flip only in runs without crashes; one replica then loses entries.
    const rots = !forgets && random.chance(0.3);
    const always: FaultKind[] = rots
      ? ['bit-rot', 'reset', 'slow-disk']
      : forgets
        ? ['power-loss', 'all-lose-power']
        : random.pick([['power-loss'], ['power-loss', 'sync-error'], []]);
    return {
      ...mixed(random),
      counters: 1 + random.below(5),
      counterMs: random.pick([2, 4, 10]),
      partitions: random.pick([1, 4, 16]),
      operations: 600,
      segmentBytes: 131_072,
      valueBytesMax: 4096,
      syncMsMax: random.pick([3, 15, 40]),
      epochMs: forgets ? 0 : random.pick([0, 0, 200]),
      faultMs: random.pick([200, 500]),
      loadMs: rots ? 10_000 : LOAD_MS,
      faults: { always, others: !rots },
      forgets,
    };
  },
  /** Some nodes run an older release until they are upgraded, while clients use all features. */
  upgrades: (random) => ({
    ...mixed(random),
    keys: random.pick([12, 60]),
    realClients: 2,
    serialClients: random.below(3),
    ttlShare: random.pick([0, 0.1, 0.5]),
    faults: { always: ['mixed-versions'], others: true },
  }),
  /** Serial and plain operations on the same keys. Serial ones are retried at other nodes until answered. */
  serial,
  'serial-detours': serialDetours,
  'serial-epochs': serialEpochs,
  /** Any serial load, with values that expire. */
  'serial-expiry': (random) => ({
    ...random.pick([serial, serial, serialDetours, serialEpochs])(random),
    serialTtlShare: random.pick([0.2, 0.5]),
  }),
  /** So many writes per key that it forgets the first ones (`serialOperationsMax`) while retries are in flight. */
  'serial-forgetting': (random) => ({
    ...random.pick([serial, serial, serialDetours])(random),
    serialClients: 2 + random.below(3),
    serialKeyOperations: 200,
    serialOperationsMax: SERIAL_REMEMBERED_IDS,
    serialStrayShare: 0.1,
    operations: 2500,
  }),
  /** Serial keys that are deleted or expire, are purged, and are written again. */
  'short-lived': (random) => shortLived(random.pick([serial, serial, serialDetours, serialEpochs])(random), random),
  'short-lived-redis': (random) => shortLived(PROFILES[random.pick(['redis', 'redis', 'redis-cuts'])](random), random),
  /** Any load of plain keys, with purges that overtake its writes. */
  'quick-purges': (random) => {
    const profile = PROFILES[random.pick(['default', 'hot', 'churn', 'expiry', 'losses', 'slow', 'lru'])](random);
    const { purgePace, partitions } = shortLived(profile, random);
    return { ...profile, purgePace, partitions, deleteShare: 0.5 };
  },
  /** Pipelines, transactions, scripts and locks that expire, through the Redis endpoint. */
  redis,
  /** Serial keys of Redis clients in a cache that is full. */
  'allkeys-lru': (random) => ({
    ...redis(random),
    serialKeys: 12,
    entriesMax: 15,
    eviction: 'allkeys-lru',
  }),
  /** `redis` while single nodes are cut off, or their messages are delayed. */
  'redis-cuts': (random) => ({
    ...redis(random),
    loadMs: 15_000,
    faults: { always: random.pick([['cut-off'], ['cut-off', 'detour']]), others: random.chance(0.5) },
  }),
  /** Any of these in a database above 0, whose keys have a prefix. */
  'redis-databases': (random) => ({
    ...PROFILES[random.pick(['redis', 'redis', 'redis-cuts'])](random),
    redisDatabase: 1 + random.below(15),
  }),
  /** Any load of Redis clients, on nodes that send them away when they stop, leave or lose their majority. */
  sentinel: (random) => ({
    ...PROFILES[random.pick(['redis', 'redis', 'redis-cuts', 'redis-collections'])](random),
    sentinel: true,
  }),
  /** Lists, hashes and sorted sets of several levels of pages, through MemDB's own protocol. */
  collections: (random) => withCollections(random.pick(AROUND_COLLECTIONS)(random), random, false),
  /** Backups are taken of them. */
  'backup-collections': (random) => ({
    ...withCollections(serial(random), random, false),
    backupMs: 500,
    silenceMs: random.pick([0, 300]),
    faultMs: random.pick([800, 2000]),
    faults: { always: ['power-loss'], others: true },
  }),
  /** Collections through the Redis endpoint too, with blocking pops, renames and messages. */
  'redis-collections': (random) => withCollections(random.pick(AROUND_COLLECTIONS)(random), random, true),
  /** Fields of hashes that expire, in both kinds of database. */
  'expiring-fields': (random) => ({
    ...withCollections(random.pick([...AROUND_COLLECTIONS, serialWithWrongClocks])(random), random, true),
    collections: { clients: 1, hasRedis: true, only: ExpiringFields, endShare: 0.04 },
    formatMin: FORMAT_WHOLE_REDIS,
    operations: 800,
  }),
  /** Consumer groups in both kinds of database. */
  groups: (random) => ({
    ...PROFILES.atomic(random),
    collections: { clients: 1, hasRedis: true, only: ConsumerGroups, endShare: 0.04 },
    formatMin: FORMAT_WHOLE_REDIS,
  }),
  /** Transfers, moved jobs, streams and expiring keys in atomic databases. */
  atomic: (random) => ({
    ...withCollections(random.pick([...AROUND_COLLECTIONS, serialWithWrongClocks])(random), random, true),
    collections: { clients: 2, hasRedis: true, isAtomic: true, endShare: 0.04 },
    // A paged string has two pieces.
    valueBytesMax: 32_768,
    operations: 800,
  }),
  /** Transactions of the client library, whose programs are paused and cut off. */
  transactions: (random) => ({ ...withIncidents(LibraryTransactions, random), formatMin: FORMAT_COLLECTIONS }),
  /** Locks and elections of the client library, whose programs are paused, cut off and killed, and have wrong clocks. */
  locks: (random) => ({ ...withIncidents(LibraryLocks, random), formatMin: FORMAT_COLLECTIONS }),
  /** Reads and scans of an atomic database whose keys come and go. */
  'atomic-reads': (random) => withIncidents(ReadKeys, random),
  /** Connections to an atomic database that send while they wait. */
  'shared-connections': (random) => withIncidents(SharedConnections, random),
  /** Subscribers of the keyspace notifications of atomic databases. */
  notifications: (random) => withIncidents(HeardEvents, random),
  /** Clients with CLIENT TRACKING, in both kinds of database. */
  tracking: (random) => withIncidents(CachedKeys, random),
  /** Atomic databases that evict. */
  'atomic-eviction': (random) => ({
    ...withIncidents(EvictedKeys, random),
    memoryBytesMax: 6_000_000,
    segmentBytes: 262_144,
    slowRates: ['512KiB', '2MiB'],
  }),
  /** Atomic databases with limits of their own. */
  'atomic-limits': (random) => ({ ...withIncidents(LimitedDatabases, random), formatMin: FORMAT_DATABASE_LIMITS }),
  /** Libraries of functions that change while they are called. */
  functions: (random) => withIncidents(Functions, random),
  /** Scripts that never end, and are killed from any node. */
  'endless-scripts': (random) => withIncidents(EndlessScripts, random),
  /** Several nodes at once propose new epochs that change a setting. */
  epochs: (random) => ({ ...mixed(random), epochMs: random.pick([50, 200, 800]) }),
  /** Plain keys, on disks so slow that partitions move while many writes are not durable. */
  moves: (random) => ({
    ...mixed(random),
    membership: 'moves',
    keys: random.pick([12, 60, 200]),
    ttlShare: random.pick([0, 0, 0, 0.1]),
    syncMsMax: random.pick([3, 15, 40, 100]),
  }),
  /** Plain or serial keys that move between processes. */
  'process-moves': (random) => ({ ...PROFILES[random.pick(['moves', 'serial'])](random), membership: 'processes' }),
  /** Any load, while programs watch, stop, and resume from their tokens. */
  watch: (random) => watched(PROFILES[random.pick(WATCHED)](random), random),
  /** Cut links and few writes per key. Otherwise the other replicas' logs would hide a change that one log omits. */
  'watch-cuts': (random) => {
    const always: FaultKind[] = ['cut', 'one-way-cut', 'power-loss', 'slow-disk'];
    const faults = { always, others: random.chance(0.3) };
    return watched({ ...mixed(random), keys: 200, syncMsMax: 40, faults, faultMs: 200 }, random);
  },
  /** Deletions are purged, and compacted away, while programs are away or slow. */
  'watch-purge': (random) => {
    const profile = watched({ ...PROFILES.sediment(random), keys: 60, deleteShare: 0.5 }, random);
    return { ...profile, watch: { programs: 5, limits: { walkRecords: 40, stepKeys: 4, deletionsKeptMs: 0 } } };
  },
};

/** The loads that are drawn when none is named. A repeated name has more weight. */
const DRAWN: readonly string[] = [
  ...Array.from({ length: 8 }, () => 'default'),
  ...['hot', 'hot', 'wide', 'wide', 'large', 'client', 'client', 'bare', 'expiry', 'scans'],
  ...['churn', 'deaths', 'full', 'slow', 'losses', 'forgetful', 'purge', 'sediment', 'lru', 'reject', 'rot', 'backup'],
  ...['epochs', 'epochs', 'serial', 'serial-detours', 'serial-epochs', 'serial'],
  ...['counters', 'counters', 'moves', 'atomic'],
];

/** Variants of a drawn load. A separate generator picks one, so that adding variants changes no other seed. */
const VARIANTS: Readonly<Record<string, readonly string[]>> = {
  client: ['client', 'watch'],
  expiry: ['expiry', 'clocks'],
  serial: ['serial', 'serial-expiry', 'serial-forgetting'],
  'serial-epochs': ['serial-epochs', 'short-lived'],
  atomic: ['atomic', 'redis-collections', 'watch'],
  epochs: ['epochs', 'epochs', 'short-lived', 'short-lived'],
  wide: ['wide', 'short-lived-redis'],
  bare: ['bare', 'atomic', 'expiring-fields'],
  deaths: ['deaths', 'deaths', 'sentinel', 'locks'],
  hot: ['hot', 'quick-purges', 'groups'],
  scans: ['scans', 'scans', 'notifications', 'tracking'],
  reject: ['reject', 'atomic-reads', 'atomic-eviction', 'atomic-limits'],
  lru: ['lru', 'lru', 'allkeys-lru'],
  slow: ['slow', 'shared-connections'],
  'serial-detours': ['serial-detours', 'collections'],
  backup: ['backup', 'backup', 'backup-collections'],
  counters: ['collections', 'redis-collections', 'counters', 'counters'],
  large: ['large', 'large', 'large', 'redis-databases', 'functions', 'endless-scripts', 'transactions'],
  default: ['default', 'default', 'default', 'default', 'default', 'redis', 'redis', 'redis-cuts'],
};

export function profileNameOf(name: string | undefined, random: SimRandom): string {
  if (name !== undefined) return name;
  const drawn = random.pick(DRAWN);
  const variants = VARIANTS[drawn];
  return variants === undefined ? drawn : random.fork('variant').pick(variants);
}

/** By load or suffix: metrics that must rise in some of its runs, as proof that it does its job. */
export const MUST_RISE: Readonly<Record<string, readonly string[]>> = {
  default: ['writes_restamped_total', 'reads_written_back_total', 'audit_repaired_total'],
  churn: ['compaction_groups_total', 'audit_purged_total'],
  scans: ['scan_pages_total'],
  full: ['streams_refused_total'],
  losses: ['audit_repaired_total'],
  clocks: ['audit_purged_total'],
  purge: ['audit_purged_total'],
  sediment: ['audit_purged_total', 'compaction_groups_total'],
  lru: ['evictions_total', 'compaction_groups_total'],
  'allkeys-lru': ['evictions_total', 'serial_operations_total'],
  reject: ['compaction_groups_total'],
  rot: ['scrub_corrupt_total where=file', 'audit_repaired_total'],
  backup: ['backups', 'transfer_partitions_dropped_total'],
  epochs: ['epochs_entered_total'],
  counters: ['counters_written_back_total', 'audit_repaired_total'],
  moves: [
    'transfer_partitions_total',
    'transfer_bytes_total',
    'transfer_partitions_dropped_total',
    'audit_purged_total',
  ],
  'process-moves': ['serial_operations_total', 'transfer_partitions_total', 'transfer_partitions_dropped_total'],
  serial: ['serial_operations_total'],
  'serial-expiry': ['serial_operations_total'],
  'serial-forgetting': ['serial_operations_total'],
  'serial-detours': ['serial_operations_total', 'audit_repaired_total'],
  'short-lived': ['serial_keys_purged', 'serial_openings_decided', 'serial_openings_repeated'],
  'short-lived-redis': ['serial_keys_purged', 'serial_openings_decided'],
  'quick-purges': ['audit_purged_total'],
  redis: ['serial_operations_total', 'redis_transactions', 'redis_locks_expired'],
  'redis-cuts': ['redis_locks_expired'],
  sentinel: ['sentinel_switches'],
  collections: [
    'collection_pages_pulled_total',
    'deep_trees',
    'compaction_groups_total',
    'transfer_partitions_total',
    'serial_keys_purged',
  ],
  groups: ['entries_delivered'],
  'backup-collections': ['collections_restored'],
  'expiring-fields': ['fields_seen_expiring'],
  'redis-collections': ['collection_pages_pulled_total', 'blocking_pops', 'renames', 'messages_heard'],
  atomic: [
    'deep_trees',
    'transfers',
    'transfers_aborted',
    'transfers_heard',
    'jobs_moved',
    'entries_followed',
    'keys_seen_expiring',
    'long_strings_patched',
    'database_hand_overs_total',
  ],
  watch: ['watch_reads_total', 'watch_gaps_total'],
  transactions: ['transactions_committed', 'transactions_repeated', 'transactions_resolved', 'transactions_refused'],
  locks: ['locks_granted', 'locks_lost', 'locks_tried', 'leaders_read'],
  functions: ['functions_called'],
  'endless-scripts': ['scripts_killed'],
  'watch-cuts': ['watch_reads_total'],
  notifications: ['expiries_heard', 'subscribers_kept'],
  tracking: ['invalidations_heard', 'cached_values_judged'],
  'atomic-eviction': ['atomic_keys_evicted'],
  'atomic-limits': ['writes_beyond_limits'],
  'shared-connections': ['shared_connections_judged'],
  'atomic-reads': ['atomic_reads_judged', 'atomic_scans_judged', 'serial_roundless_reads_total'],
  'watch-purge': ['watch_gaps_total', 'audit_purged_total', 'compaction_groups_total'],
  shrinking: ['members_lost', 'transfer_partitions_total'],
  processes: ['transfer_partitions_total', 'transfer_partitions_dropped_total'],
  zones: ['cross_zone_bytes_total from=a to=b'],
  upgrade1: ['upgraded_amid_load'],
  upgrade2: ['upgraded_amid_load'],
  upgrade3: ['upgraded_amid_load'],
};
