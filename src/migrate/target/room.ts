import type { ApplicationsReport, WireApplication } from '@memdb/protocol';
import {
  type DatabaseReport,
  type DatabaseSummary,
  isRestoring,
  keyPrefixOf,
  type LimitReport,
  ownerOfDatabase,
  siblingsOf,
  summarizeDatabases,
  type WireSetting,
  type WireTopology,
} from '@memdb/protocol';
import { databaseLimitsOf } from '../../config/cluster-settings.js';
import { showBytes } from '../../model/byte-text.js';
import { describeDatabase } from '../../model/database-names.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { type DatabaseLimit, NO_DATABASE_LIMIT } from '../../model/eviction-policy.js';
import { FILLED_SHARE_MAX, LIMIT_NAMES } from '../../model/limit-states.js';
import type { SizeLimits } from '../../model/long-commands.js';
import { cacheBytesWithin } from '../../model/planned-shares.js';
import { readStatuses } from '../../provisioning/node-statuses.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { describeKey, type StoreEntry } from '../entry.js';
import { idOf, placeOf } from '../key-address.js';
import { withRetries } from './attempt.js';
import { Demand, type LargeCollection, type StoreDemand } from './demand.js';
import { type PresenceOptions, type PresentData, readPresentData, removeLeftovers } from './present-data.js';
import type { ReadOptions } from './read-options.js';
import { findUnchanged } from './unchanged-collections.js';

export interface RoomOptions extends ReadOptions {
  readonly pause: (milliseconds: number) => Promise<void>;
}

export interface FitOptions extends Pick<PresenceOptions, 'keepsExisting' | 'stagingPrefix' | 'mergesSpaces'> {
  /** The settings that are about to be set. */
  readonly settings?: readonly WireSetting[];
  /** Reads the source once more, if that is possible. */
  readonly entries?: () => AsyncIterable<StoreEntry> | Iterable<StoreEntry>;
}

/** How a demand fits. */
export interface Fit {
  /** The ids of large collections that have no room to be built again, and that the cluster has as they are. */
  readonly unchanged: ReadonlySet<string>;
  /** Frees the room that an interrupted run has left taken. It must precede the writes. */
  readonly prepare: () => Promise<void>;
}

export const FITS_AS_IT_IS: Fit = { unchanged: new Set(), prepare: async () => {} };

/** By how much of its demand a store grows. The default is 1. */
type NewShares = ReadonlyMap<StoreDemand, number>;

/** The fields of a node's status that concern its room. */
interface NodeRoom {
  readonly number: number;
  readonly limits: readonly LimitReport[];
  readonly databases: readonly DatabaseReport[];
  readonly evictions?: Readonly<Record<number, number>>;
  readonly sizeLimits: SizeLimits;
  readonly applications?: ApplicationRoom;
  readonly ownApplication?: ApplicationRoom;
}

type ApplicationRoom = Pick<ApplicationsReport, 'all' | 'usedBytes'>;

/** A node that evicts begins with that earlier. */
const EVICTING_SHARE_MAX = 0.8;
/** A full application holds a little more than its limit, and a restore must be able to bring that back. */
const RESTORED_SHARE_MAX = 1.05;
/** In this time the nodes notice that they hold too much, and begin to evict. */
const EVICTION_DELAY_MS = 600;

export function readTopology({ client, timeoutMs }: ReadOptions): Promise<WireTopology> {
  return withRetries(() => client.admin.topology(undefined, { timeoutMs }));
}

/** What the nodes of a cluster had room for at one moment. Nodes that do not answer are left out. */
export class Room {
  readonly topology: WireTopology;
  readonly #nodes: readonly NodeRoom[];
  readonly #databases: ReadonlyMap<number, DatabaseSummary>;
  readonly #options: RoomOptions;

  private constructor(topology: WireTopology, nodes: readonly NodeRoom[], options: RoomOptions) {
    this.topology = topology;
    this.#nodes = nodes;
    this.#databases = new Map(
      summarizeDatabases(nodes.flatMap(({ databases }) => databases)).map((one) => [one.database, one]),
    );
    this.#options = options;
  }

  static async read(options: RoomOptions): Promise<Room> {
    const { client, timeoutMs } = options;
    const topology = await readTopology(options);
    const numbers = topology.nodes.map(({ number }) => number);
    const { statuses, errors } = await readStatuses<NodeRoom>(client, numbers, timeoutMs);
    if (statuses.length === 0) throw errors[0];
    return new Room(topology, statuses, options);
  }

  /** The room of an empty cluster once its partitions lie as in `topology`. */
  placedAs(topology: WireTopology): Room {
    return new Room(topology, this.#nodes, this.#options);
  }

  /** Whether an operator has limited the memory or the keys of a node, or of a database. */
  get isLimited(): boolean {
    const names = this.#nodes.flatMap(({ limits }) => limits.map(({ name }) => name));
    return (
      names.some((name) => /^(max_memory|max_entries|container)$/.test(name)) ||
      databaseLimitsOf(this.topology.settings).size + this.#applications.all.length > 0
    );
  }

  /** An empty demand. With an application's own access key, all that is not for an atomic database is for its main store. */
  newDemand(): Demand {
    const { all } = this.#applications;
    const prefixes = all.map(({ name }) => Buffer.from(keyPrefixOf(name)));
    const ownerOf = (name: Uint8Array): string | undefined =>
      all.find(
        (_, at) => this.#isOwnKey || prefixes[at].compare(name, 0, Math.min(name.length, prefixes[at].length)) === 0,
      )?.name;
    return new Demand(this.topology, { ownerOf, prefixBytes: this.#isOwnKey ? prefixes[0].length : 0 });
  }

  /** Whether the demand fits even if the cluster has none of its keys yet. */
  fits(demand: Demand): boolean {
    return this.#problem(demand, new Map(), []) === undefined;
  }

  /** Throws `CliError`, whose message begins with `outcome`, unless the demand fits. It changes nothing. */
  async require(demand: Demand, outcome: string, options: FitOptions): Promise<Fit> {
    const { settings = [], entries } = options;
    if (this.#problem(demand, new Map(), settings) === undefined) return FITS_AS_IT_IS;
    const reading = { ...this.#options, ...options, keyBytesMax: this.#keyBytesMax };
    const present = new Map<StoreDemand, PresentData>();
    for (const store of demand.stores)
      present.set(
        store,
        demand.replaced.has(store.database)
          ? { bytes: this.liveBytesOf(store.database), doubled: [], leftovers: [] }
          : await readPresentData(store, reading),
      );
    const problemWith = (doubling?: StoreDemand, doubledBytes = 0): string | undefined => {
      const shares = [...present].map(([store, { bytes }]) => {
        const freed = bytes - (store === doubling ? doubledBytes : 0);
        return [store, 1 - freed / Math.max(1, store.liveBytes)] as const;
      });
      return this.#problem(demand, new Map(shares), settings);
    };
    const refuse = (problem: string, remedy: string): never => {
      const message = `${outcome}, because the data does not fit: ${problem}. Raise that limit, or ${remedy}. --skip-size-check writes the data anyway; the cluster may then evict keys, or refuse the writes of its clients`;
      throw new CliError('does-not-fit', ExitCode.failed, message);
    };
    const problem = problemWith();
    if (problem !== undefined) refuse(problem, 'make room');
    // Large collections are built one at a time.
    const tooLarge = new Map<LargeCollection, string>();
    for (const [store, { doubled }] of present)
      for (const large of [...doubled].sort((one, other) => other.liveBytes - one.liveBytes)) {
        const atPeak = problemWith(store, large.liveBytes);
        if (atPeak === undefined) break;
        tooLarge.set(large, atPeak);
      }
    const unchanged =
      tooLarge.size > 0 && entries ? await findUnchanged([...tooLarge.keys()], entries(), reading) : new Set<string>();
    for (const [large, atPeak] of tooLarge)
      if (!unchanged.has(idOf(large)))
        refuse(
          `${atPeak}, while the collection at the ${describeKey(placeOf(large).name)} is built beside the one that it replaces`,
          'delete that key first',
        );
    const leftovers = [...present.values()].flatMap((data) => data.leftovers);
    const prepare = async (): Promise<void> => {
      await removeLeftovers(leftovers, reading);
      if (leftovers.length > 0) await this.#options.pause(EVICTION_DELAY_MS);
    };
    return { unchanged, prepare };
  }

  /**
   * Says which of these databases have evicted keys since this room was read. `replaced` has the live bytes of the
   * atomic databases that were written behind a marker, where nothing is evicted until they open.
   */
  async losses(databases: readonly number[], replaced: ReadonlyMap<number, number> = new Map()): Promise<string[]> {
    const limits = [...databaseLimitsOf((await readTopology(this.#options)).settings).values()];
    const hasCache = limits.some(evicts) || this.#applications.all.some(({ eviction }) => eviction !== 'noeviction');
    if (!hasCache && !this.#nodes.some((node) => node.limits.some((limit) => limit.evicts))) return [];
    await this.#options.pause(EVICTION_DELAY_MS);
    const later = await Room.read(this.#options);
    const losses: string[] = [];
    for (const database of new Set(databases.map((one) => (isAtomicDatabase(one) ? one : 0)))) {
      let evicted = 0;
      for (const { number, evictions } of later.#nodes) {
        const [before, now] = [
          this.#nodes.find((node) => node.number === number)?.evictions?.[database] ?? 0,
          evictions?.[database] ?? 0,
        ];
        // A node that has restarted counts from 0.
        evicted += now < before ? now : now - before;
      }
      const place = database === 0 ? 'databases 0 to 15' : describeDatabase(this.#applications.all, database);
      if (evicted > 0) losses.push(`the nodes have evicted ${evicted} keys of ${place} meanwhile, for lack of room`);
    }
    for (const [database, liveBytes] of replaced) {
      const { eviction = 'noeviction', budgetBytes = null } = later.#databases.get(database) ?? {};
      if (eviction !== 'noeviction' && budgetBytes !== null && liveBytes > budgetBytes)
        losses.push(
          `${describeDatabase(this.#applications.all, database)} has got ${showBytes(liveBytes)}, and evicts what exceeds ${showBytes(budgetBytes)}`,
        );
    }
    return losses;
  }

  /** Names the applications that have reached their limit since this room was read, and refuse writes. */
  async filledApplications(): Promise<string[]> {
    const { all, usedBytes } = this.#applications;
    if (all.length === 0) return [];
    await this.#options.pause(EVICTION_DELAY_MS);
    const later = (await Room.read(this.#options)).#applications.usedBytes;
    return all
      .filter(({ name, limitBytes }) => usedBytes[name] < limitBytes && later[name] >= limitBytes)
      .map(
        ({ name, limitBytes }) =>
          `the application ${name} now holds ${showBytes(later[name])}, and its limit is ${showBytes(limitBytes)}. So that it takes writes, raise that: memdb app set ${name} --memory SIZE`,
      );
  }

  liveBytesOf(database: number): number {
    return this.#databases.get(database)?.memoryBytes ?? 0;
  }

  get #isOwnKey(): boolean {
    return this.#nodes.some(({ ownApplication }) => ownApplication !== undefined);
  }

  get #applications(): ApplicationRoom {
    return (
      this.#nodes.map((node) => node.applications ?? node.ownApplication).find(Boolean) ?? { all: [], usedBytes: {} }
    );
  }

  #problemOfApplication(application: WireApplication, demand: Demand, newShares: NewShares): string | undefined {
    const { name, eviction, limitBytes } = application;
    const own = demand.stores.filter((one) => one.application === name || ownerOfDatabase([application], one.database));
    const growth = own.reduce((sum, store) => sum + store.liveBytes * (newShares.get(store) ?? 1), 0);
    const needed = Math.round(this.#applications.usedBytes[name] + growth);
    // The nodes hold only an application's own key to its limit, and not behind a marker.
    const isHeld = this.#isOwnKey && own.some(({ database }) => !demand.replaced.has(database));
    const shareMax = isHeld || eviction !== 'noeviction' ? 1 : RESTORED_SHARE_MAX;
    if (growth <= 0 || needed <= shareMax * limitBytes || (!this.#isOwnKey && isRestoring(application)))
      return undefined;
    return `the application ${name} would hold about ${showBytes(needed)}, and its limit is ${showBytes(limitBytes)}`;
  }

  get #keyBytesMax(): number {
    return Math.min(...this.#nodes.map(({ sizeLimits }) => sizeLimits.keyBytes));
  }

  /** Names the first limit that the demand exceeds. */
  #problem(demand: Demand, newShares: NewShares, settings: readonly WireSetting[]): string | undefined {
    const staying = this.topology.settings.filter(({ name }) => !settings.some((one) => one.name === name));
    const limits = databaseLimitsOf([...staying, ...settings]);
    for (const store of demand.stores) {
      const { database, liveBytes } = store;
      const limit = limits.get(database) ?? NO_DATABASE_LIMIT;
      const growth = liveBytes * (newShares.get(store) ?? 1);
      const needed = this.liveBytesOf(database) + growth;
      // Behind its marker, a database that evicts nothing may outgrow its limit, and loses nothing.
      const isBound = demand.replaced.has(database) ? evicts(limit) : growth > 0;
      if (isBound && needed > limit.bytesMax)
        return `database ${database} would hold about ${showBytes(Math.round(needed))}, and database.${database}.max_memory is ${showBytes(limit.bytesMax)}`;
    }
    return (
      this.#applications.all.map((one) => this.#problemOfApplication(one, demand, newShares)).find(Boolean) ??
      this.#nodes.map((node) => this.#problemOf(node, demand, newShares, limits)).find(Boolean)
    );
  }

  #problemOf(
    node: NodeRoom,
    demand: Demand,
    newShares: NewShares,
    databaseLimits: ReadonlyMap<number, DatabaseLimit>,
  ): string | undefined {
    const { number, limits, databases } = node;
    const { nodes } = this.topology;
    const uuid = nodes.find((one) => one.number === number)?.uuid ?? '';
    const { owners, replicas } = this.topology.pending ?? this.topology;
    const heldOf = (byPartition: Float64Array): number =>
      owners.reduce((sum, owner, at) => (owner === number ? sum + byPartition[Math.floor(at / replicas)] : sum), 0);
    const isCache = (database: number): boolean => evicts(databaseLimits.get(database) ?? NO_DATABASE_LIMIT);
    const growth = { bytes: 0, keys: 0, ofCaches: 0, ofOthers: 0 };
    for (const store of demand.stores) {
      const { database, memoryBytes, keys, liveBytes } = store;
      const [share, held] = [newShares.get(store) ?? 1, heldOf(memoryBytes)];
      growth.bytes += share * held;
      growth.keys += share * heldOf(keys);
      if (!isCache(database)) growth.ofOthers += share * held;
      else if (held > 0) growth.ofCaches += share * liveBytes;
    }
    for (const limit of limits.filter(({ name }) => Object.hasOwn(LIMIT_NAMES, name))) {
      const isKeys = limit.unit === 'keys';
      const needed = Math.round(isKeys ? growth.keys : growth.bytes);
      const share = isKeys ? 1 : limit.evicts ? EVICTING_SHARE_MAX : FILLED_SHARE_MAX;
      const sharers = limit.name === 'machine' ? siblingsOf(nodes, uuid).length : 1;
      const free = Math.max(0, Math.floor((share * limit.max - limit.used) / sharers));
      const shown = (amount: number): string => (isKeys ? `${amount} keys` : showBytes(amount));
      if (needed > free)
        return `node ${number} would get about ${shown(needed)}, and has room for ${shown(free)}, since ${LIMIT_NAMES[limit.name]} is ${shown(limit.max)}`;
    }
    const memory = limits.find(({ name }) => name === 'max_memory');
    if (memory === undefined || growth.bytes <= 0) return undefined;
    const cached = databases.reduce(
      (sum, { database, memoryBytes }) => sum + (isCache(database) ? (memoryBytes ?? 0) : 0),
      0,
    );
    const budget = Math.round(
      cacheBytesWithin(memory.max, Math.max(0, memory.used - cached) + growth.ofOthers, memory.evicts),
    );
    const needed = Math.round(cached + growth.ofCaches);
    if (needed <= budget) return undefined;
    return `the atomic databases that evict would hold about ${showBytes(needed)} on node ${number}, and its storage.max_memory leaves them ${showBytes(budget)}`;
  }
}

function evicts({ policy }: DatabaseLimit): boolean {
  return policy !== 'noeviction';
}
