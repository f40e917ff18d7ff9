import type { DatabaseReport, WireTopology } from '@memdb/protocol';
import { ownerOfDatabase } from '@memdb/protocol';
import { NO_FACTS } from '../collections/collection.js';
import { factsOf } from '../collections/open.js';
import { storedDatabaseRoot } from '../collections/stored-database.js';
import { databaseName } from '../model/database-names.js';
import { DATABASES, isAtomicDatabase, PARTITIONED_DATABASES } from '../model/database-prefix.js';
import { liveBytesOf, NO_DATABASE_LIMIT } from '../model/eviction-policy.js';
import { LIMIT_STATES, NEAR_LIMIT_WARNING_FRACTION } from '../model/limit-states.js';
import { rootKeyOf } from '../model/root-keys.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { EvictionBudgets } from '../serial/collections/eviction-budgets.js';
import type { ReplicationComponents } from '../server/replication-components.js';
import type { Store } from '../storage/store.js';
import type { KeyCounts } from './key-counts.js';
import type { NodeConfig } from './options.js';

/** The components are undefined until they are opened. */
interface NodeParts {
  readonly config: NodeConfig;
  readonly topology: WireTopology | undefined;
  readonly store: Store | undefined;
  readonly replication: ReplicationComponents | undefined;
  readonly keyspace: KeyCounts | undefined;
}

/** What this node knows of each Redis database that has keys, commands or a limit. Of the atomic ones it reports those that it holds. */
export function reportDatabases(node: NodeParts): DatabaseReport[] {
  const { eviction } = node.config.storage;
  const reports = (node.keyspace?.databases ?? []).flatMap(({ keys }, database): DatabaseReport[] =>
    keys === 0 ? [] : [{ ...PARTITIONED, database, keys, eviction: eviction === 'reject' ? 'noeviction' : eviction }],
  );
  for (let database = PARTITIONED_DATABASES; database < DATABASES; database++) {
    const report = reportAtomicDatabase(node, database);
    if (report !== undefined) reports.push(report);
  }
  return reports;
}

const PARTITIONED = {
  memoryBytes: null,
  limitBytes: null,
  budgetBytes: null,
  proposer: null,
  replicas: [],
  commandsPerSecond: null,
  isRestoring: false,
  version: 0,
};

function reportAtomicDatabase(
  { store, replication, topology }: NodeParts,
  database: number,
): DatabaseReport | undefined {
  if (store === undefined || replication === undefined) return undefined;
  const { budgets, sets, serial, hashSeed } = replication;
  const limit = budgets.settingOf(database);
  const commandsPerSecond = serial.coordinator.databaseUse.commandsPerSecond(database);
  const isOfNoteIfEmpty = limit !== NO_DATABASE_LIMIT || commandsPerSecond !== 0;
  if (!isOfNoteIfEmpty && store.census.atomicDatabases === 0) return undefined;
  const rootKey = rootKeyOf(database, hashSeed);
  const { key, hash } = rootKey;
  const root = sets.ofHash(hash).coordinates ? storedDatabaseRoot(store, key, hash) : 'incomplete';
  if (root === 'incomplete') return undefined;
  const { keys, isRestoring } = root ? factsOf(root.collection, serial.coordinator.options.commands.pages) : NO_FACTS;
  if (keys === 0 && !isOfNoteIfEmpty) return undefined;
  const memoryBytes = liveBytesOf(root?.collection.bytes ?? 0, keys);
  const limitState = limitStateOf(budgets, database, memoryBytes);
  const owner = ownerOfDatabase(topology?.applications?.all ?? [], database);
  return {
    database,
    ...(owner && { name: databaseName([owner], database) }),
    keys: keys - Number(isRestoring),
    memoryBytes,
    ...(limitState && { limitState }),
    limitBytes: Number.isFinite(limit.bytesMax) ? limit.bytesMax : null,
    budgetBytes: budgets.budgetOf(database) ?? null,
    eviction: budgets.limitOf(database).policy,
    proposer: serial.spreader.caretakerOf(rootKey) || null,
    replicas: [...sets.preferenceListOfHash(hash)],
    commandsPerSecond,
    isRestoring,
    version: root?.version ?? 0,
  };
}

/** A database that evicts is meant to be full. Only its proposer knows when it has nothing left to evict. */
function limitStateOf(budgets: EvictionBudgets, database: number, memoryBytes: number): DatabaseReport['limitState'] {
  const share = memoryBytes / (budgets.budgetOf(database) ?? Number.POSITIVE_INFINITY);
  const evictor = budgets.evictorOf(database);
  if (share > 1 && (evictor?.refuses(0) ?? true)) return 'reached';
  return evictor === undefined && share >= NEAR_LIMIT_WARNING_FRACTION ? 'near' : undefined;
}

/** A database has its series only while it has keys, commands or a limit, so there are at most 256 of each. */
export function registerDatabaseGauges(node: NodeParts, telemetry: Telemetry, wallMs: () => number): void {
  for (let database = 0; database < DATABASES; database++) {
    const gauge = (name: string, help: string, read: () => number | null | undefined): void =>
      telemetry.gauge(name, help, () => read() ?? undefined, { database });
    const report = (): DatabaseReport | undefined => reportAtomicDatabase(node, database);
    gauge(
      'database_keys',
      'Keys of a Redis database that this node holds. For an atomic one, take the largest of all nodes.',
      () =>
        isAtomicDatabase(database)
          ? report()?.keys
          : node.store?.census.countsByDatabase(wallMs())[database].keys || null,
    );
    if (!isAtomicDatabase(database)) continue;
    gauge(
      'database_memory_bytes',
      'Memory of an atomic database that counts against its limit.',
      () => report()?.memoryBytes,
    );
    gauge(
      'database_limit_bytes',
      'Memory at which an atomic database evicts, or refuses writes.',
      () => report()?.budgetBytes,
    );
    gauge('database_limit_state', '1: an atomic database will soon refuse writes at its limit; 2: it does.', () => {
      const known = report();
      return known && LIMIT_STATES.indexOf(known.limitState ?? 'ok');
    });
  }
}
