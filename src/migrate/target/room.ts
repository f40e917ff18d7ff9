import type { ApplicationsReport, WireApplication } from '@memdb/protocol';
import {
  type DatabaseReport,
  type DatabaseSummary,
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
import { bytesOfEntry } from '../entry.js';
import type { KeyAddress } from '../key-address.js';
import { withRetries } from './attempt.js';
import type { DatabaseDemand, Demand } from './demand.js';
import type { ReadOptions } from './read-key.js';
import { openKeys } from './whole-keys.js';

export interface RoomOptions extends ReadOptions {
  readonly pause: (milliseconds: number) => Promise<void>;
}

/** The fields of a node's status that concern its room. Older releases lack some. */
interface NodeRoom {
  readonly number: number;
  readonly limits?: readonly LimitReport[];
  readonly databases?: readonly DatabaseReport[];
  readonly evictions?: Readonly<Record<number, number>>;
  readonly sizeLimits?: SizeLimits;
  readonly applications?: ApplicationRoom;
  readonly ownApplication?: ApplicationRoom;
}

type ApplicationRoom = Pick<ApplicationsReport, 'all' | 'usedBytes'>;

/** A node that evicts begins with that earlier. */
const EVICTING_SHARE_MAX = 0.8;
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
      summarizeDatabases(nodes.flatMap(({ databases = [] }) => databases)).map((one) => [one.database, one]),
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
    const names = this.#nodes.flatMap(({ limits = [] }) => limits.map(({ name }) => name));
    return (
      names.some((name) => /^(max_memory|max_entries|container)$/.test(name)) ||
      databaseLimitsOf(this.topology.settings).size + this.#applications.all.length > 0
    );
  }

  /** Whether the demand fits even if the cluster has none of its keys yet. */
  fits(demand: Demand): boolean {
    return this.#problem(demand, new Map(), []) === undefined;
  }

  /** Throws `CliError`, whose message begins with `outcome`, unless the demand fits. `settings` are about to be set. */
  async require(
    demand: Demand,
    outcome: string,
    { keepsExisting, settings = [] }: { readonly keepsExisting: boolean; readonly settings?: readonly WireSetting[] },
  ): Promise<void> {
    const newShares = new Map<number, number>();
    if (this.#problem(demand, newShares, settings) === undefined) return;
    for (const [database, wanted] of demand.databases) {
      const isReplaced = demand.replaced.has(database);
      newShares.set(
        database,
        1 -
          (isReplaced
            ? this.liveBytesOf(database) / Math.max(1, wanted.liveBytes)
            : await this.#presentShare(wanted, keepsExisting)),
      );
    }
    const problem = this.#problem(demand, newShares, settings);
    if (problem === undefined) return;
    const message = `${outcome}, because the data does not fit: ${problem}. Raise that limit, or make room. --skip-size-check writes the data anyway; the cluster may then evict keys, or refuse the writes of its clients`;
    throw new CliError('does-not-fit', ExitCode.failed, message);
  }

  /**
   * Says which of these databases have evicted keys since this room was read. `replaced` has the live bytes of the
   * atomic databases that were written behind a marker, where nothing is evicted until they open.
   */
  async losses(databases: readonly number[], replaced: ReadonlyMap<number, number> = new Map()): Promise<string[]> {
    const limits = [...databaseLimitsOf((await readTopology(this.#options)).settings).values()];
    const hasCache = limits.some(evicts) || this.#applications.all.some(({ eviction }) => eviction !== 'noeviction');
    if (!hasCache && !this.#nodes.some((node) => node.limits?.some((limit) => limit.evicts))) return [];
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

  /** The share of the demand that the cluster holds already, as after an interrupted run. */
  async #presentShare({ samples }: DatabaseDemand, keepsExisting: boolean): Promise<number> {
    const storedBytes = new Map<KeyAddress, number>();
    const readable = new Set(samples.filter(({ key }) => key.length > 0 && key.length <= this.#keyBytesMax));
    for await (const [sample, stored] of openKeys(this.#options, readable)) {
      if (stored === undefined || stored instanceof Error) continue;
      storedBytes.set(
        sample,
        stored.kind === 'key' && !keepsExisting ? bytesOfEntry(stored) : Number.POSITIVE_INFINITY,
      );
    }
    const shares = samples.map((sample) => Math.min(1, (storedBytes.get(sample) ?? 0) / Math.max(1, sample.bytes)));
    return shares.reduce((sum, share) => sum + share, 0) / Math.max(1, shares.length);
  }

  get #applications(): ApplicationRoom {
    return (
      this.#nodes.map((node) => node.applications ?? node.ownApplication).find(Boolean) ?? { all: [], usedBytes: {} }
    );
  }

  #problemOfApplication(
    application: WireApplication,
    demand: Demand,
    newShares: ReadonlyMap<number, number>,
  ): string | undefined {
    const { name, eviction, limitBytes } = application;
    // With the application's own access key, all that is not for an atomic database is for its main store.
    const isOwnKey = this.#nodes.some(({ ownApplication }) => ownApplication !== undefined);
    const own = [...demand.databases].filter(([database]) =>
      database === 0 ? isOwnKey : ownerOfDatabase([application], database),
    );
    let growth = 0;
    for (const [database, { liveBytes, memoryBytes }] of own)
      growth +=
        (database === 0 ? memoryBytes.reduce((sum, bytes) => sum + bytes, 0) : liveBytes) *
        (newShares.get(database) ?? 1);
    const needed = Math.round(this.#applications.usedBytes[name] + growth);
    const isBound = eviction !== 'noeviction' || own.some(([database]) => !demand.replaced.has(database));
    if (!isBound || growth <= 0 || needed <= limitBytes) return undefined;
    return `the application ${name} would hold about ${showBytes(needed)}, and its limit is ${showBytes(limitBytes)}`;
  }

  get #keyBytesMax(): number {
    return Math.min(...this.#nodes.map(({ sizeLimits }) => sizeLimits?.keyBytes ?? Number.POSITIVE_INFINITY));
  }

  /** Names the first limit that the demand exceeds. `newShares` says by database how much of it is new; all, by default. */
  #problem(
    demand: Demand,
    newShares: ReadonlyMap<number, number>,
    settings: readonly WireSetting[],
  ): string | undefined {
    const staying = this.topology.settings.filter(({ name }) => !settings.some((one) => one.name === name));
    const limits = databaseLimitsOf([...staying, ...settings]);
    for (const [database, { liveBytes }] of demand.databases) {
      const limit = limits.get(database) ?? NO_DATABASE_LIMIT;
      const growth = liveBytes * (newShares.get(database) ?? 1);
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
    newShares: ReadonlyMap<number, number>,
    databaseLimits: ReadonlyMap<number, DatabaseLimit>,
  ): string | undefined {
    const { number, limits = [], databases = [] } = node;
    const { nodes } = this.topology;
    const uuid = nodes.find((one) => one.number === number)?.uuid ?? '';
    const { owners, replicas } = this.topology.pending ?? this.topology;
    const heldOf = (byPartition: Float64Array): number =>
      owners.reduce((sum, owner, at) => (owner === number ? sum + byPartition[Math.floor(at / replicas)] : sum), 0);
    const isCache = (database: number): boolean => evicts(databaseLimits.get(database) ?? NO_DATABASE_LIMIT);
    const growth = { bytes: 0, keys: 0, ofCaches: 0, ofOthers: 0 };
    for (const [database, { memoryBytes, keys, liveBytes }] of demand.databases) {
      const [share, held] = [newShares.get(database) ?? 1, heldOf(memoryBytes)];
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
